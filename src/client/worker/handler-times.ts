import type { WorkerOptions } from './options.ts';

/**
 * Bounds for the default time of `close`, ms: the minimum, and the margin on top of the handlers' own time
 * limits.
 */
const CLOSE_MS = { least: 20_000, spare: 5_000 };

/** The time limits of a worker, ms. */
export interface WorkerTimes {
  readonly prepareMs: number;
  readonly activateMs: number;
  readonly handOverMs: number;
  readonly saveMs: number;
  /** The longest time from the start of a hand-over until the worker has given the shard up. */
  readonly releaseMs: number;
  /** The longest time that the hand-overs of a stop need, with the preparation of the next owners. */
  readonly departMs: number;
  readonly moveWaitMs: number;
  readonly stopWaitMs: number;
  /** The default time limit of `close`. */
  readonly closeMs: number;
}

export function timesOf<Name extends string, State>(options: WorkerOptions<Name, State>): WorkerTimes {
  const { prepareMs = 10_000, activateMs = 60_000, handOverMs = 5_000, saveMs = 5_000 } = options;
  const { moveWaitMs = 300_000, stopWaitMs = 0 } = options;
  const releaseMs = handOverMs + (options.onDeactivate ? saveMs : 0);
  const departMs = (options.onPrepare ? prepareMs : 0) + releaseMs;
  const closeMs = stopWaitMs + Math.max(CLOSE_MS.least, departMs + CLOSE_MS.spare);
  return { prepareMs, activateMs, handOverMs, saveMs, releaseMs, departMs, moveWaitMs, stopWaitMs, closeMs };
}
