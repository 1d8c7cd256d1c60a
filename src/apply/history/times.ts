import type { Fact } from './fact.ts';

type Phrases = Pick<Fact, 'detail' | 'because'>;

/** Describes the start of a mode or pause. */
export function lasting({ untilMs, reason }: { untilMs: number; reason: string }, nowMs: number): Phrases {
  return { detail: ['lasts', Math.max(0, untilMs - nowMs)], because: ['given', reason] };
}

/** Describes its end. */
export function ending({ untilMs }: { untilMs: number | null }, nowMs: number): Phrases {
  return untilMs !== null && untilMs <= nowMs ? { detail: ['expired'] } : {};
}
