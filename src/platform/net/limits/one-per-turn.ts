import type { Clock } from '../../clock.ts';
import { Queue } from '../../queue.ts';

/**
 * Returns a clock that runs one deferred callback per turn, in the order of the calls. Otherwise the slices
 * of many clients' work would all run in the same turn and block the thread as if the work had not been
 * sliced.
 */
export function onePerTurn(clock: Clock): Clock {
  const waiting = new Queue<() => void>();
  const run = (): void => {
    const callback = waiting.shift();
    if (waiting.size > 0) clock.defer(run);
    callback?.();
  };
  return {
    now: () => clock.now(),
    wallNow: () => clock.wallNow(),
    setTimeout: (callback, delayMs) => clock.setTimeout(callback, delayMs),
    clearTimeout: (timer) => clock.clearTimeout(timer),
    defer(callback) {
      waiting.push(callback);
      if (waiting.size === 1) clock.defer(run);
    },
  };
}
