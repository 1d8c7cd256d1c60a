import { worksOn } from '../model/broker/workers.ts';
import {
  hasFailed,
  hasWorkerLabel,
  inSyncOnPromotion,
  needsEligible,
  splitShard,
  successorsOf,
  withFailure,
  writeStep,
  type AimRow,
  type Assignment,
  type Reports,
  type Step,
  type Why,
} from '../model/index.ts';
import { canCutOver } from './fence.ts';
import type { Pass } from './pass.ts';

/** Returns the rows whose leader can no longer serve and may be replaced now, by shard key. */
export function vacancies(pass: Pass): Map<string, Assignment> {
  const { cluster, reports } = pass;
  const vacant = new Map<string, Assignment>();
  for (const shard of [...cluster.unserved.keys(), ...reports.unconfirmed.keys()]) {
    const row = cluster.assignments.get(shard);
    // A shard whose leader has drained is not vacant, even if that broker is gone, because its move finishes
    // in this pass.
    if (row === undefined || row.parked !== undefined || canCutOver(pass, row)) continue;
    if (cluster.leaderServes(row) && !mayReplace(pass, row)) continue;
    if (backsOff(pass, row)) continue;
    const hasDrained = row.move?.step === 'fenced' && pass.report(row)?.drained === true;
    const mayGoOn = hasDrained || isFencedByCopies(pass, row);
    if (mayGoOn || !(mayStillBeServed(pass, row) || isAwaited(pass, row))) vacant.set(shard, row);
  }
  return vacant;
}

/**
 * Whether an old lease holds the failover up. An eligible copy fences nobody, so it also waits for the other copies in
 * sync: one of them may be an earlier leader whose successor never opened the shard.
 */
function mayStillBeServed(pass: Pass, row: Assignment): boolean {
  if (isLeased(pass, row, row.leader)) return true;
  return needsEligible(row, (id) => pass.serves(id)) && row.inSync.some((id) => isLeased(pass, row, id));
}

/**
 * Whether a leader that is down can do no harm on its lease once a copy in sync has taken over. It needs that copy for every
 * append and every read (docs/internals/failover.md).
 */
function isFencedByCopies(pass: Pass, row: Assignment): boolean {
  const { cluster, reports } = pass;
  const confirms = (id: string): boolean => reports.confirmsReads?.has(id) === true;
  if (!confirms(row.leader) || cluster.brokers.get(row.leader)?.lifecycle !== 'down') return false;
  if (needsEligible(row, (id) => pass.serves(id))) return false;
  const heirs = row.inSync.filter((id) => pass.serves(id));
  return cluster.resourceOf(row.shard).durable && heirs.length > 0 && heirs.every(confirms);
}

export function isAwaited(pass: Pass, row: Assignment, broker = row.leader): boolean {
  const untilMs = pass.reports.awaitedUntilMs?.get(broker) ?? 0;
  if (untilMs <= pass.nowMs) return false;
  pass.wakeAt(untilMs);
  pass.wait(row, 'leased', `${broker} may return until ${untilMs} ms of cluster time`);
  return true;
}

/**
 * Whether the shard must wait before it gets another owner, because its last owners have died. Without this
 * wait, a shard that crashes its workers could end them all within a second.
 */
function backsOff(pass: Pass, row: Assignment): boolean {
  const waitsUntilMs = pass.reports.backsOffUntilMs?.get(row.shard) ?? 0;
  if (waitsUntilMs <= pass.nowMs) return false;
  pass.wakeAt(waitsUntilMs);
  pass.wait(
    row,
    'backing_off',
    `its last two owners have died, so it waits until ${waitsUntilMs} ms of cluster time`,
  );
  return true;
}

/**
 * Whether to replace a leader that is up but has not confirmed the shard in time, for example because its
 * disk hangs. If that process never served the shard, another in-sync copy may lead at once. Otherwise the
 * process may still serve at an earlier epoch while it has a lease, so the shard waits.
 */
function mayReplace(pass: Pass, row: Assignment): boolean {
  const hasServed = pass.reports.unconfirmed.get(row.shard) === 'leader';
  const until = hasServed
    ? 'until it confirms or stops: it may still serve the shard at an earlier epoch'
    : 'for an in-sync copy that can lead';
  const detail = `${row.leader} leads it but has not confirmed it within fenceTimeoutMs; it waits ${until}`;
  pass.wait(row, 'leader_unconfirmed', detail);
  return !hasServed && pass.cluster.resourceOf(row.shard).durable;
}

/**
 * Whether a departed broker may still serve the shard, because its lease, expiry and margin have not passed
 * yet. If so, the shard is listed as waiting.
 */
export function isLeased(pass: Pass, row: Assignment, broker: string): boolean {
  const until = leasedUntilMs(pass.reports, row, broker);
  if (until <= pass.nowMs) return false;
  if (
    pass.cluster.resourceOf(row.shard).exclusive === false &&
    pass.reports.nonExclusive?.has(broker) === true
  )
    return false;
  pass.wakeAt(until);
  const role = broker === row.leader ? 'led it' : 'has a copy';
  pass.wait(row, 'leased', `${broker} ${role} and may serve on its lease until ${until} ms of cluster time`);
  return true;
}

/** The cluster time until which a broker may serve this shard on an old lease. */
export function leasedUntilMs(reports: Reports, { shard, leader }: Assignment, broker: string): number {
  const ofBroker = reports.leasedUntilMs.get(broker) ?? 0;
  return broker === leader
    ? Math.min(ofBroker, reports.leaderLeasedUntilMs?.get(shard) ?? Infinity)
    : ofBroker;
}

/**
 * Whether a broker may take over a vacant shard. A durable shard needs a complete copy. An ephemeral shard has
 * no log, so any suitable broker will do.
 */
export function mayLead(pass: Pass, row: Assignment, id: string): boolean {
  if (!pass.isHeard(id) || hasFailed(row, id)) return false;
  if (pass.cluster.resourceOf(row.shard).durable)
    return successorsOf(row, (each) => pass.serves(each)).includes(id);
  // A worker may have restarted without this resource.
  const { labels } = pass.cluster.brokers.get(id)!;
  if (hasWorkerLabel(labels) && !worksOn(labels, splitShard(row.shard).resource)) return false;
  return row.replicas.includes(id) || (pass.hasCapacity(id) && pass.brokenConstraint(row, id) === null);
}

interface Promotion {
  readonly to: string;
  /**
   * The copies that the layout keeps. A new copy of an ephemeral shard replaces the old leader's copy, unless
   * the old leader is in this list.
   */
  readonly keeps: readonly string[];
}

/**
 * Makes a broker the leader at once. A follower move in flight continues unless it involves the new leader. A
 * leader move ends, and its new copy is dropped if that copy is incomplete.
 */
export function promote(pass: Pass, row: Assignment, { to, keeps }: Promotion, why: Why): void {
  const { move, leader: from } = row;
  const isNew = !row.replicas.includes(to);
  const goesOn =
    move?.role === 'follower' && pass.mayHold(row, move.to) && ![move.to, move.from, move.drops].includes(to);
  const isIncomplete = move !== null && move.copied && move.to !== to && !row.inSync.includes(move.to);
  const drops = isNew && !keeps.includes(from) ? from : isIncomplete && !goesOn ? move.to : null;
  // Copies on brokers that do not serve leave the in-sync set when the new leader confirms. Until then, it may have to
  // compare its log with one of them.
  const { durable } = pass.cluster.resourceOf(row.shard);
  const inSync = inSyncOnPromotion(row, to).filter((id) => durable || pass.serves(id));
  // If the old leader is up but did not confirm, record a failure against it. Otherwise each layout would
  // hand that broker another shard that it does not open. A copy that loads is nobody's fault.
  const failed = pass.cluster.leaderServes(row) &&
    !pass.isLoading(row, from) && {
      failedMoves: row.failedMoves + 1,
      failures: withFailure(pass.failures(row), from, pass.nowMs),
    };
  const replicas = isNew ? [to, ...row.replicas] : row.replicas;
  pass.write(
    row,
    { role: 'leader', from, to, drops, reason: 'failover' },
    { leader: to, replicas, inSync, state: 'assigning', move: goesOn ? move : null, ...failed },
    {
      step: 'promote',
      opensEpoch: true,
      requires: [{ ...pass.needs(to), allowDraining: !pass.isLive(to) }],
      why,
    },
  );
}

/**
 * Gives a new shard its first row, with copies on `replicas`. The first replica leads. The shard is empty, so
 * all copies are in sync.
 */
export function place(pass: Pass, target: AimRow, replicas: readonly string[], why: Why): void {
  const { shard, reason } = target;
  const requires = replicas.map((id) => pass.needs(id));
  const step = placeStep(shard, replicas, requires, why);
  if (reason === 'new') return pass.add(step);
  const aimed = { ...step, aim: { leader: target.leader, replicas: target.replicas, reason } };
  pass.add(aimed);
  pass.written.set(shard, writeStep(undefined, aimed, { maxGeneration: 0 }));
}

/** Returns the step that gives a new shard these copies. The first replica leads. */
export function placeStep(
  shard: string,
  replicas: readonly string[],
  requires: Step['requires'],
  why: Why,
): Step {
  const leader = replicas[0] as string;
  return {
    step: 'place',
    shard,
    role: 'leader',
    from: null,
    to: leader,
    drops: null,
    reason: 'new',
    copies: false,
    expect: 0,
    requires,
    opensEpoch: true,
    next: { leader, replicas, inSync: replicas, state: 'assigning', failedMoves: 0, move: null },
    why,
  };
}
