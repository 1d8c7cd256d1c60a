import type { Clock } from '../../clock.ts';
import { Queue } from '../../queue.ts';

/** A turn of the event loop that takes this long shows that the process is short of CPU, ms. */
export const LATE_TURN_MS = 50;
/**
 * After a late turn, deferred work pauses for as long as that turn took, but at most this long, in ms. The
 * limit matters if the process was suspended.
 */
export const LONGEST_REST_MS = 1_000;

/**
 * Returns the clock of bulk work, which gets the time that heartbeats, Raft and new connections leave.
 *
 * It runs one deferred callback per turn, in the order of the calls. Otherwise the slices of many clients' work would all
 * run in the same turn and block the thread as if the work had not been sliced. After a late turn it runs none for a
 * while, so that the turns of everything else are short.
 */
export function onePerTurn(clock: Clock): Clock {
  const waiting = new Queue<() => void>();
  const run = (): void => {
    const callback = waiting.shift();
    if (waiting.size > 0) runNextTurn();
    callback?.();
  };
  const runNextTurn = (): void => {
    const askedAtMs = clock.now();
    clock.defer(() => {
      const turnMs = clock.now() - askedAtMs;
      if (turnMs < LATE_TURN_MS) run();
      else clock.setTimeout(run, Math.min(turnMs, LONGEST_REST_MS));
    });
  };
  return {
    now: () => clock.now(),
    wallNow: () => clock.wallNow(),
    setTimeout: (callback, delayMs) => clock.setTimeout(callback, delayMs),
    clearTimeout: (timer) => clock.clearTimeout(timer),
    defer(callback) {
      waiting.push(callback);
      if (waiting.size === 1) runNextTurn();
    },
  };
}
