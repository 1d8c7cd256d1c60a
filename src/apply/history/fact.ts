import type { Cause, Versioned } from '../../../placement/model/index.ts';
import type { WhatIfChange } from '../../../placement/what-if/index.ts';
import type { Command, CommandOf } from '../../command/index.ts';
import type { Change, HistoryRow, Phrase, StateView } from '../../state/index.ts';

/** A command that has changed something, right after it was applied. */
export interface AppliedCommand<T extends Command['type']> {
  readonly command: CommandOf<T>;
  /** The value that the command has returned. */
  readonly value: unknown;
  readonly changes: readonly Change[];
  readonly state: StateView;
}

/** The changes that were written at one cluster time, in a live or a simulated cluster. */
export interface Written {
  readonly changes: readonly (Change | WhatIfChange)[];
  readonly state: Pick<StateView, 'timeMs'> & Versioned;
}

/** An event before it gets its id, times and principal. Facts that differ only in the shard become one event. */
export interface Fact extends Pick<HistoryRow, 'event'> {
  readonly brokers?: readonly string[];
  readonly resource?: string;
  /** The key of a shard. It implies the resource. */
  readonly shard?: string;
  readonly detail?: Phrase;
  readonly because?: Phrase;
}

/**
 * Returns the history's facts about one command. A recorder that may have many facts is a generator, so that
 * it can run in slices.
 */
export type Recorder<T extends Command['type']> = (applied: AppliedCommand<T>) => Iterable<Fact>;

export function causesPhrase(causes: readonly Cause[]): Phrase {
  return [
    'given',
    ...causes.map(({ event, broker, resource, shard }) =>
      `${event} ${broker ?? resource ?? shard ?? ''}`.trim(),
    ),
  ];
}

type Phrases = Pick<Fact, 'detail' | 'because'>;

/** Describes the start of a mode or pause. */
export function lasting({ untilMs, reason }: { untilMs: number; reason: string }, nowMs: number): Phrases {
  return { detail: ['lasts', Math.max(0, untilMs - nowMs)], because: ['given', reason] };
}

/** Describes the end of a mode or pause. */
export function ending({ untilMs }: { untilMs: number | null }, nowMs: number): Phrases {
  return untilMs !== null && untilMs <= nowMs ? { detail: ['expired'] } : {};
}
