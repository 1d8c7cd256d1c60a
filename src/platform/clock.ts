import { performance } from 'node:perf_hooks';
import type { Clock, Timer } from '../../raft/index.ts';

export type { Clock, Timer };

/** The longest delay of a timer, about 24 days. Node fires timers with a longer delay at once. */
const MAX_DELAY_MS = 2 ** 31 - 1;

class SystemTimer implements Timer {
  readonly timeout: NodeJS.Timeout;

  constructor(timeout: NodeJS.Timeout) {
    this.timeout = timeout;
  }
}

/**
 * The system's time. Its timers keep the process alive, because a broker that waits to reconnect has nothing
 * else that does. A component that stops must clear its timers.
 */
export function createSystemClock(): Clock {
  return {
    now: () => performance.now(),
    wallNow: () => Date.now(),
    setTimeout(callback, delayMs) {
      // The delay is rounded up, because Node rounds down, and a caller that is woken too early needs a
      // second timer.
      return new SystemTimer(setTimeout(callback, Math.min(Math.ceil(delayMs), MAX_DELAY_MS)));
    },
    clearTimeout(timer) {
      if (timer instanceof SystemTimer) clearTimeout(timer.timeout);
    },
    defer(callback) {
      setImmediate(callback);
    },
  };
}
