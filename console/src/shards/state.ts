import type { AdminResult } from '../../../src/client/index.ts';
import type { Tone } from '../ui/text.ts';

type Problem = NonNullable<AdminResult<'shard.list'>['problems']>[string];

export interface ShardState {
  readonly text: string;
  readonly tone: Tone;
  readonly why: string;
}

const STATES: Readonly<Record<Problem, ShardState>> = {
  leader_gone: { text: 'not served', tone: 'bad', why: 'its leader is gone' },
  leader_out_of_sync: { text: 'not served', tone: 'bad', why: 'its leader lacks records' },
  handler_failed: { text: 'not served', tone: 'bad', why: 'its handler fails' },
  opening: { text: 'opening', tone: 'info', why: 'its leader has not confirmed yet' },
  fenced: { text: 'handing over', tone: 'info', why: 'its leader has stopped for a hand-over' },
  too_few_in_sync: { text: 'lacks a copy', tone: 'warn', why: 'a copy is down or behind' },
};

/** Returns what a client of the shard sees. */
export function shardStateOf(problem: Problem | null | undefined, refusesAppends: boolean): ShardState {
  const state = problem ? STATES[problem] : null;
  if (refusesAppends && state?.tone !== 'bad')
    return { text: 'refuses appends', tone: 'bad', why: 'too few copies are in sync' };
  return state ?? { text: 'served', tone: 'good', why: 'its leader has confirmed' };
}
