import type { Clock } from '../../clock.ts';

/**
 * Returns a clock that runs one deferred callback per turn, in the order of the calls. Otherwise the slices
 * of many clients' work would all run in the same turn and block the thread as if the work had not been
 * sliced.
 */
export function onePerTurn(clock: Clock): Clock {
  let waiting: (() => void)[] = [];
  let next = 0;
  const run = (): void => {
    const callback = waiting[next];
    next += 1;
    // Dropping the finished half costs amortized O(1), even if the list never becomes empty.
    if (next * 2 >= waiting.length) {
      waiting = waiting.slice(next);
      next = 0;
    }
    if (waiting.length > 0) clock.defer(run);
    callback?.();
  };
  return {
    now: () => clock.now(),
    wallNow: () => clock.wallNow(),
    setTimeout: (callback, delayMs) => clock.setTimeout(callback, delayMs),
    clearTimeout: (timer) => clock.clearTimeout(timer),
    defer(callback) {
      waiting.push(callback);
      if (waiting.length === 1) clock.defer(run);
    },
  };
}
