import { MAX_FAILURES, type Failure } from './assignment.ts';
import type { Broker } from './broker.ts';

/** After this many failed moves to one destination, the shard is not sent there while they count. */
export const MOST_TRIES = 2;
/** How long a failure counts, ms. */
export const COUNTS_FOR_MS = 3_600_000;

/** Returns the failures of a shard with `count` more, latest last. */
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
