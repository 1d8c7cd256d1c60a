import { layout, type ComputedLayout } from './layout/index.ts';
import {
  afterMove,
  compareStrings,
  COPY_CAUSES,
  copyCauseOf,
  emptyPrice,
  EVENTS,
  hasWorkerLabel,
  decideHome,
  isCutOff,
  LASTING_PARTS,
  lostAtMs,
  MAX_COUNTER,
  namedObjective,
  objectiveList,
  splitShard,
  storedBytes,
  withAim,
  type AimRow,
  type Assignment,
  type Broker,
  type Cause,
  type CopyCause,
  type Cost,
  type DecidedLayout,
  type LayoutHeader,
  type Objective,
  type PlacementSnapshot,
} from './model/index.ts';
import { deployAmong } from './service/index.ts';
import { MoveQueue, type Pass } from './walk/index.ts';

/** The outcome of planning again: the layout to write, and the moves that are left under that layout. */
export interface Replanned {
  readonly decided: DecidedLayout;
  readonly queue: MoveQueue;
}

/**
 * Returns the causes of a new layout: the events that the state has noted, and the events that the passing of
 * time has brought.
 */
export function collectCauses(pass: Pass): Cause[] {
  const { cluster, nowMs, policy } = pass;
  const { layout: current, events } = cluster.facts;
  const noted = [...new Map(events.map(({ cause }) => [JSON.stringify(cause), cause])).values()];
  const expiresAtMs = current?.expiresAtMs ?? Infinity;
  if (nowMs < expiresAtMs && !overlooksLate(pass)) return noted;
  const lost = [...cluster.brokers.values()].flatMap((row) => {
    // A worker's shards have failed over long ago, so its loss must not replace the layout.
    if (hasWorkerLabel(row.labels) && cluster.copiesOn(row.id) === 0) return [];
    const atMs = lostAtMs(row, policy);
    return row.lifecycle === 'down' && expiresAtMs <= atMs && atMs <= nowMs ? [row.id] : [];
  });
  const [broker] = lost.sort(compareStrings);
  return [...noted, broker === undefined ? { event: 'time_passed' } : { event: 'broker_lost', broker }];
}

/** Turns a layout into a header and aims to write. If the current layout is still as good, that layout stays. */
export function replan(pass: Pass, made: ComputedLayout, because: readonly Cause[]): Replanned {
  const { cluster } = pass;
  const { layout: current, events } = cluster.facts;
  const answers = events.at(-1)?.serial ?? 0;
  const expiresAtMs = expiryMs(pass, made);
  const rows = aimedRows(pass, made);
  const queue = new MoveQueue(cluster, rows);
  const aims = selectAimsToWrite(pass, made, rows);
  const mustReplace = because.some(({ event }) => EVENTS[event].replaces);
  if (current !== null && !mustReplace && mayStay(pass, current, { made, queue, aims, rows }))
    return { decided: { header: { ...current, expiresAtMs }, aims: [], answers }, queue: cluster.queue };
  const header = createHeader(pass, made, queue, { because, expiresAtMs });
  return { decided: { header, aims, answers }, queue };
}

/** Like `replan`, for a layout of only the shards that `has` accepts. It also returns their rows with the new aims. */
export function replanSome(
  pass: Pass,
  made: ComputedLayout,
  because: readonly Cause[],
  has: (shard: string) => boolean,
): DecidedLayout & { readonly rows: readonly Assignment[] } {
  const rows = aimedRows(pass, made).filter(({ shard }) => has(shard));
  const queue = new MoveQueue(pass.cluster, rows);
  return {
    rows,
    header: createHeader(pass, made, queue, { because, expiresAtMs: expiryMs(pass, made) }),
    aims: selectAimsToWrite(pass, made, rows),
    answers: pass.cluster.facts.events.at(-1)?.serial ?? 0,
  };
}

/** Returns the cluster time (ms) at which the layout must be computed again even without an event, or `null`. */
function expiryMs(pass: Pass, made: ComputedLayout): number | null {
  const { unheard, late } = pass.reports;
  // No event tells when a broker is heard again, or is no longer late. While there is such a broker, the
  // layout expires soon, so that it is checked again.
  const isInDoubt = unheard.size + (late?.size ?? 0) > 0;
  return isInDoubt ? Math.min(made.expiresAtMs ?? Infinity, recheckAtMs(pass)) : made.expiresAtMs;
}

/** A new layout that may replace the current one. */
interface Rival {
  readonly made: ComputedLayout;
  /** The assignments, each with the aim that the new layout gives it. */
  readonly rows: readonly Assignment[];
  readonly queue: MoveQueue;
  readonly aims: readonly AimRow[];
}

/** Whether the current layout can still be finished, and is worth as much as the new layout. */
function mayStay(pass: Pass, current: LayoutHeader, rival: Rival): boolean {
  const { made, queue, aims } = rival;
  const { assignments, queue: currentQueue } = pass.cluster;
  const lacksNeededMoves = queue.left.needed > currentQueue.left.needed;
  if (!isAsGood(made, current) || lacksNeededMoves || countsOnLaggard(currentQueue)) return false;
  if (lacksServiceMoves(pass, current, rival)) return false;
  if (movesToLate(pass, currentQueue) > movesToLate(pass, queue)) return false;
  // An operator has given up the optional moves, so a gain in load or homes must not bring them back.
  if (current.discarded) return true;
  if (made.load?.suitsCurrent === false) return false;
  if (aims.some((aim) => changesHome(assignments.get(aim.shard)!, aim))) return false;
  if (!currentQueue.isEmpty) return true;
  // The current layout is finished. It stays only if the new layout adds neither a move nor a proof.
  const isAsProven = (made.minimumLeaderMoves === null) === (current.minimumLeaderMoves === null);
  return queue.isEmpty && isAsProven;
}

/** Builds the header of a new layout. Its figures include the copies in flight, and the cut-overs of this pass. */
function createHeader(
  { cluster, nowMs, policy, steps }: Pass,
  made: ComputedLayout,
  queue: MoveQueue,
  { because, expiresAtMs }: Pick<LayoutHeader, 'because' | 'expiresAtMs'>,
): LayoutHeader {
  const current = cluster.facts.layout;
  const cutOvers = steps.filter(({ step }) => step === 'cutOver').length;
  const inFlight = queue.lanes.flying.filter(({ copied }) => copied).length;
  return {
    id: (current?.id ?? 0) + 1,
    revision: 0,
    madeAtMs: nowMs,
    expiresAtMs,
    because,
    approved: policy.approval === 'none',
    discarded: false,
    leaderMoves: queue.left.leaderMoves + cutOvers,
    copies: queue.left.copies,
    minimumLeaderMoves: made.minimumLeaderMoves === null ? null : made.minimumLeaderMoves + cutOvers,
    copiesLowerBound: made.copiesLowerBound + inFlight,
    minimumCopies: made.minimumCopies === null ? null : made.minimumCopies + inFlight,
    objective: { before: objectiveList(made.objective.before), after: objectiveList(made.objective.after) },
    ...(made.skipBalancingCopies && { sparesCopies: made.skipBalancingCopies }),
    ...(queue.bytesLeft > 0 && { copyBytes: queue.bytesLeft }),
    ...(queue.bytesLeft > 0 && queue.unsizedLeft > 0 && { unsizedCopies: queue.unsizedLeft }),
    ...(made.load && { load: { before: rounded(made.load.before), after: rounded(made.load.after) } }),
    ...(made.minimumLeaderMovesForCopies !== undefined && {
      minimumLeaderMovesForCopies: made.minimumLeaderMovesForCopies + cutOvers,
    }),
    ...priceWithCopiesInFlight(made, queue),
  };
}

/** Returns the header's fields about the cost of a layout's copies, including the copies in flight. */
function priceWithCopiesInFlight(
  made: ComputedLayout,
  queue: MoveQueue,
): Pick<LayoutHeader, 'price' | 'gain' | 'deferred'> {
  const price = emptyPrice();
  const add = (cause: CopyCause, { copies, bytes }: Cost): void => {
    price[cause] = { copies: price[cause].copies + copies, bytes: storedBytes(price[cause].bytes + bytes) };
  };
  for (const cause of COPY_CAUSES) add(cause, made.price[cause]);
  for (const { reason, row } of queue.lanes.flying.filter(({ copied }) => copied))
    add(copyCauseOf(reason), { copies: 1, bytes: row.sizeBytes ?? 0 });
  const { gain, deferred } = made;
  return { ...(queue.left.copies > 0 && { price }), ...(gain && { gain }), ...(deferred && { deferred }) };
}

/**
 * Rounds a ratio of load for the header. The ratio is also clamped, because a shard that breaks a constraint
 * can put a nearly idle broker further above its bound than the log can store.
 */
function rounded(ratio: number): number {
  return Math.min(Math.round(ratio * 1_000) / 1_000, MAX_COUNTER);
}

function recheckAtMs({ nowMs, policy }: Pass): number {
  return nowMs + Math.max(policy.settleMs, policy.passIntervalMs);
}

/**
 * Whether the current layout has moves to a broker that has become late since the layout was made. No event
 * reports that, so each pass checks.
 */
export function overlooksLate(pass: Pass): boolean {
  const { facts, queue } = pass.cluster;
  return movesToLate(pass, queue) > 0 && (facts.layout?.expiresAtMs ?? Infinity) > recheckAtMs(pass);
}

function movesToLate(pass: Pass, { lanes }: MoveQueue): number {
  if ((pass.reports.late?.size ?? 0) === 0) return 0;
  return [...lanes.handOvers, ...lanes.copies].filter(({ to }) => pass.isLate(to)).length;
}

/**
 * Returns the aims to write with the layout. New shards are left out, because they get their aim with their
 * first row. A row that only changes its home is aimed at where it is.
 */
function selectAimsToWrite(
  { cluster }: Pass,
  { absent }: ComputedLayout,
  rows: readonly Assignment[],
): AimRow[] {
  return rows.flatMap((row) => {
    const { shard, aim } = row;
    const home = decideHome(row, cluster.brokers, absent);
    if (!cluster.assignments.has(shard) || (aim === undefined && home === row.home)) return [];
    return { shard, ...(aim ?? { ...afterMove(row), reason: 'balance' }), ...(home && { home }) };
  });
}

function changesHome(row: Assignment, { home, leader }: AimRow): boolean {
  return home !== row.home || (leader === home && row.aim?.leader !== home);
}

/**
 * Whether the new layout moves more shards of services than the current one. The moves are counted, because the two
 * objectives may cover only the streams.
 *
 * If an operator has discarded the current moves, they must not come back this way. A service then counts only if its
 * deploy has ended since, because the deploy has put moves off that the operator never saw.
 */
function lacksServiceMoves({ cluster, nowMs }: Pass, current: LayoutHeader, { made, rows }: Rival): boolean {
  if (made.objectiveOfStreams === undefined) return false;
  const hasEndedDeploy = (workers: readonly Broker[]): boolean =>
    deployAmong(workers, current.madeAtMs) !== null && deployAmong(workers, nowMs) === null;
  const services = new Set(
    [...cluster.workersOf].flatMap(([key, workers]) =>
      !current.discarded || hasEndedDeploy(workers) ? key : [],
    ),
  );
  const count = (all: Iterable<Assignment>): number =>
    [...all].filter(({ shard, aim }) => aim !== undefined && services.has(splitShard(shard).resource)).length;
  return count(rows) > count(cluster.underWay.values());
}

/** Whether the new layout's objective equals the header's. After services were laid out alone, that is the streams' part. */
function isAsGood(
  { objective, objectiveOfStreams, conflicts, skipBalancingCopies }: ComputedLayout,
  current: LayoutHeader,
): boolean {
  const promised = namedObjective(current.objective.after);
  const reaches = (parts: readonly (keyof Objective)[]): boolean =>
    [objective, objectiveOfStreams].some((each) =>
      parts.every((name) => each?.after[name] === promised[name]),
    );
  // Under a budget, only `unmet` is compared. What is left of the budget may buy different copies than those
  // that the current layout has left, so the other parts would differ.
  if (current.deferred !== undefined) return reaches(['unmet']);
  // A search that is cut off balances the copies differently whenever it begins from other rows. That explains a
  // difference only if both layouts were allowed the same copies.
  if (conflicts.some(isCutOff) && skipBalancingCopies === current.sparesCopies)
    return reaches(['unmet', 'leadersPerResource', 'leaderTotals', 'zoneViolations']);
  return reaches(LASTING_PARTS);
}

/**
 * Places new resources as if every shard had reached its aim, so that the current layout can stay and keep
 * its approval.
 *
 * @returns `null` if anything else has happened, or if the new shards need other moves, or capacity that is
 * not free yet.
 */
export function besideCurrent(pass: Pass, snapshot: PlacementSnapshot): ComputedLayout | null {
  const { layout: current, policy } = snapshot;
  const { queue } = pass.cluster;
  const replacing = collectCauses(pass).filter(({ event }) => EVENTS[event].replaces);
  if (current === null || policy.approval === 'none' || queue.left.optional === 0) return null;
  if (replacing.length === 0 || replacing.some(({ event }) => event !== 'resource_created')) return null;
  if (pass.cluster.unserved.size > 0 || countsOnLaggard(queue)) return null;
  const made = layout({ ...snapshot, assignments: snapshot.assignments.map(arrived) }, pass.reports);
  const added = new Map<string, number>();
  for (const { replicas } of made.aims) for (const id of replicas) added.set(id, (added.get(id) ?? 0) + 1);
  const fits = [...added].every(([id, count]) => count <= pass.freeCapacity(id));
  return fits && isAsGood(made, current) && made.aims.every(({ reason }) => reason === 'new') ? made : null;
}

function arrived(row: Assignment): Assignment {
  if (row.aim === undefined) return row;
  const { leader, replicas } = row.aim;
  const inSync = replicas.filter((id) => !lags(row, id));
  return { ...row, leader, replicas, inSync, state: 'active', move: null };
}

function lags({ replicas, inSync, move }: Assignment, id: string | null): boolean {
  return id !== null && id !== move?.to && replicas.includes(id) && !inSync.includes(id);
}

/**
 * Whether the queue relies on a copy that is out of sync: either to lead, or to stay in place of a surplus
 * copy that is in sync.
 */
function countsOnLaggard({ lanes }: MoveQueue): boolean {
  return (
    lanes.handOvers.some(({ row, to }) => lags(row, to)) ||
    lanes.drops.some(({ row, drops }) => !lags(row, drops) && row.aim?.replicas.some((id) => lags(row, id)))
  );
}

/**
 * Returns the rows that have a move to make or a home to return to, each with its new aim. The rows include
 * the steps of this pass.
 */
function aimedRows({ cluster, written }: Pass, made: ComputedLayout): Assignment[] {
  const rows = new Map<string, Assignment>();
  for (const shard of made.awayFromHome) {
    const row = written.get(shard) ?? cluster.assignments.get(shard)!;
    if (cluster.leaderServes(row)) rows.set(shard, withAim(row, undefined));
  }
  for (const moving of cluster.moving) {
    const row = written.get(moving.shard) ?? moving;
    if (row.move === null) continue;
    const { reason } = row.move;
    const { leader, replicas } = afterMove(row);
    // A move in flight gets an aim, so that it is tried again if it fails. An operator's move gets none, and
    // is not repeated.
    rows.set(row.shard, withAim(row, reason === 'operator' ? undefined : { leader, replicas, reason }));
  }
  for (const { shard, leader, replicas, reason, forTotals } of made.aims) {
    const row = written.get(shard) ?? cluster.assignments.get(shard);
    // A shard that still waits for its old leader's lease is skipped. It gets its aim when it is promoted.
    if (row !== undefined && cluster.leaderServes(row))
      rows.set(shard, withAim(row, { leader, replicas, reason, ...(forTotals && { forTotals }) }));
  }
  return [...rows.values()];
}
