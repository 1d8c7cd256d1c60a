import type { Fact } from './fact.ts';

type Words = Pick<Fact, 'detail' | 'because'>;

/** Words the start of a mode or pause. */
export function lasting({ untilMs, reason }: { untilMs: number; reason: string }, nowMs: number): Words {
  const seconds = Math.max(0, untilMs - nowMs) / 1_000;
  return {
    detail: seconds % 60 === 0 ? `for ${seconds / 60} min` : `for ${seconds} s`,
    ...(reason !== '' && { because: reason }),
  };
}

/** Words its end. */
export function ending({ untilMs }: { untilMs: number | null }, nowMs: number): Words {
  return { detail: untilMs !== null && untilMs <= nowMs ? 'its time is over' : '' };
}
