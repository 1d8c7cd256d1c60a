import { MAX_FAILURES, type Assignment, type Failure } from './assignment.ts';
import type { Broker } from '../broker/broker.ts';

/**
 * After this many failed moves of a shard to one destination, the shard is not sent there until the failures
 * expire.
 */
export const MOST_TRIES = 2;
/** A broker gets no new copies once moves of this many shards to it have failed. */
const SHUNNED_AFTER = 3;
/** How long a failure counts, ms. */
export const COUNTS_FOR_MS = 3_600_000;

/** Returns a shard's failures with `count` more for the destination `to`. The latest failure is last. */
export function withFailure(
  failures: readonly Failure[],
  to: string,
  atMs: number,
  count = 1,
): readonly Failure[] {
  const times = (failures.find((failure) => failure.to === to)?.times ?? 0) + count;
  const others = failures.filter((failure) => failure.to !== to);
  return [...others, { to, times, atMs }].slice(-MAX_FAILURES);
}

/** Whether a failed move to a broker still counts at a given cluster time, ms. */
export function failureCounts(
  atMs: number,
  broker: Pick<Broker, 'registeredAtMs'> | undefined,
  nowMs: number,
): boolean {
  return broker !== undefined && broker.registeredAtMs <= atMs && nowMs < atMs + COUNTS_FOR_MS;
}

/** A shard whose move failed: its leader, which sends the records, and the destination. */
export type FailedMove = Readonly<Record<'from' | 'to', string>>;

/**
 * Whether a failure counts against a whole broker. A single one does not if the broker has the shard in sync, as after a
 * late confirmation, since nothing is wrong with its copying.
 */
export function countsForBlame(
  { inSync }: Pick<Assignment, 'inSync'>,
  { to, times }: Omit<Failure, 'atMs'>,
): boolean {
  return times >= MOST_TRIES || !inSync.includes(to);
}

/**
 * Decides which end of each failed move is at fault. The leader is at fault if it has failed with more
 * different brokers than the destination has. Otherwise the destination is.
 *
 * @returns The leaders at fault, and the destinations that get no copies for now.
 */
export function blame(failed: readonly FailedMove[]): Record<'sources' | 'shunned', Set<string>> {
  const takers = new Map<string, Set<string>>();
  const givers = new Map<string, Set<string>>();
  for (const { from, to } of failed) {
    takers.set(from, (takers.get(from) ?? new Set<string>()).add(to));
    givers.set(to, (givers.get(to) ?? new Set<string>()).add(from));
  }
  const sources = new Set<string>();
  const shards = new Map<string, number>();
  for (const { from, to } of failed) {
    if ((takers.get(from)?.size ?? 0) > (givers.get(to)?.size ?? 0)) sources.add(from);
    else shards.set(to, (shards.get(to) ?? 0) + 1);
  }
  return { sources, shunned: new Set([...shards].flatMap(([id, n]) => (n < SHUNNED_AFTER ? [] : id))) };
}
