// Replaces the copies that their brokers have reported as failed for `restoreAfterMs`. A layout knows only lost brokers, and
// takes such a copy for one that is behind. So this rule starts the move, and the next layout counts on it.
import {
  compareShards,
  compareStrings,
  MOST_TRIES,
  splitShard,
  whyNoNewCopies,
  zonesOf,
  type Assignment,
  type FailedCopy,
  type Hold,
} from '../model/index.ts';
import { whyCutOff } from './links.ts';
import { startMove } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import type { QueuedMove } from './queue.ts';
import { lackOfSpace } from './space.ts';
import { obstacleTo } from './start.ts';

/** A wait names the problems of at most this many brokers. */
const MOST_NAMED = 3;

/** Starts the replacements that are due. Each drops the failed copy only once the new one is in sync. */
export function replaceFailedCopies(pass: Pass, hold: Hold | null): void {
  if (hold === 'paused') return;
  const rows = [...pass.cluster.withFailedCopies.values()];
  for (const row of rows.sort((a, b) => a.failedMoves - b.failedMoves || compareShards(a.shard, b.shard))) {
    if (pass.slots.copies >= pass.policy.maxConcurrentMoves) return;
    const failed = mayGetCopy(pass, row)
      ? row.failedCopies?.find((each) => isDue(pass, row, each))
      : undefined;
    if (failed !== undefined) replace(pass, row, failed.broker, hold);
  }
}

function mayGetCopy({ cluster, written }: Pass, row: Assignment): boolean {
  // The layout drops the surplus copies of a shard, and begins with those that are out of sync.
  const hasSurplus = row.replicas.length > cluster.resourceOf(row.shard).replicationFactor;
  return row.move === null && !written.has(row.shard) && !hasSurplus && cluster.leaderServes(row);
}

function isDue(pass: Pass, row: Assignment, { broker, atMs }: FailedCopy): boolean {
  // The layout already takes the copies off a broker that is lost, drains or breaks a constraint.
  if (row.inSync.includes(broker) || !pass.mayHold(row, broker)) return false;
  if (pass.cluster.brokers.get(broker)?.maintenance !== undefined) return false;
  const dueAtMs = atMs + pass.policy.restoreAfterMs;
  pass.wakeAt(dueAtMs);
  return dueAtMs <= pass.nowMs;
}

function replace(pass: Pass, row: Assignment, from: string, hold: Hold | null): void {
  const moveTo = (to: string): QueuedMove & { readonly to: string } => ({
    ...splitShard(row.shard),
    ...{ row, role: 'follower', from, to, drops: from, reason: 'restore' },
    ...{ adds: true, copied: true, isDurable: true, index: 0 },
  });
  const others = [...pass.cluster.brokers.keys()].filter(
    (id) => !row.replicas.includes(id) && pass.isLive(id),
  );
  const judged = others.sort(compareStrings).map((id) => ({ id, problem: whyUnfit(pass, moveTo(id)) }));
  const fit = judged.flatMap(({ id, problem }) => (problem === null ? id : []));
  if (fit.length === 0) {
    const why = judged.slice(0, MOST_NAMED).map(({ problem }) => `; ${problem}`);
    pass.wait(
      row,
      'no_destination',
      `the copy on ${from} has failed, and no other broker can take a copy${why.join('')}`,
    );
    // No row changes when a disk gets space, a link returns or a failure expires.
    return pass.wakeAt(pass.nowMs + pass.policy.passIntervalMs);
  }
  const move = bestOf(pass, row, from, fit)
    .map(moveTo)
    .find((each) => obstacleTo(pass, each, hold) === null);
  const detail = `the copy on ${from} has been failed for restoreAfterMs`;
  if (move !== undefined) startMove(pass, row, move, byRule('copy_failed', detail));
}

/** Returns why a live broker cannot take the new copy, or `null`. */
function whyUnfit(pass: Pass, move: QueuedMove & { readonly to: string }): string | null {
  const { row, to } = move;
  const bar = whyNoNewCopies(pass.cluster.brokers.get(to));
  if (bar !== null) return `${to} takes nothing new (${bar})`;
  const broken = pass.brokenConstraint(row, to);
  if (broken !== null) return `${to} ${broken}`;
  if (!pass.hasCapacity(to)) return `${to} is at maxShards`;
  if (failuresAt(pass, row, to) >= MOST_TRIES) return `moves to ${to} have failed`;
  return lackOfSpace(pass, row, to) ?? whyCutOff(pass, row, move);
}

function failuresAt(pass: Pass, row: Assignment, id: string): number {
  return pass.failures(row).find(({ to }) => to === id)?.times ?? 0;
}

/**
 * Returns the destinations that keep the shard's copies best spread over zones, the emptiest first. If those lack a slot, it
 * is cheaper to wait than to make a copy that must move again.
 */
function bestOf(pass: Pass, row: Assignment, from: string, fit: readonly string[]): string[] {
  const { cluster } = pass;
  const staying = row.replicas.filter((id) => id !== from);
  const neighbours = (id: string): number =>
    staying.filter((other) => zonesOf([id, other], cluster.brokers) === 1).length;
  const fewest = Math.min(...fit.map(neighbours));
  const fill = (id: string): number => (cluster.copiesOn(id) + 1) / cluster.brokers.get(id)!.weight;
  const doubts = (id: string): number => failuresAt(pass, row, id) + Number(pass.isLate(id));
  return fit
    .filter((id) => neighbours(id) === fewest)
    .sort((a, b) => doubts(a) - doubts(b) || fill(a) - fill(b));
}
