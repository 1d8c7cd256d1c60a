import { createSystemClock, type Clock } from '../../../src/platform/clock.ts';

/** A clock for real sockets: its timers run, but a deadline comes nearer only through `advance`. */
export function createHeldClock(): Clock & { advance(ms: number): void } {
  let nowMs = 0;
  return { ...createSystemClock(), now: () => nowMs, advance: (ms) => void (nowMs += ms) };
}
