import type { Condition } from '../../../placement/model/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { causeText } from '../../../src/views/condition-text.ts';
import { durationText } from '../../../src/views/duration.ts';
import type { Tone } from '../ui/text.ts';

type Found = NonNullable<AdminResult<'shard.explain'>['condition']>;

export interface ShardState {
  readonly text: string;
  readonly tone: Tone;
  readonly why: string;
}

const LOOKS: Readonly<Record<Condition, Pick<ShardState, 'text' | 'tone'>>> = {
  served: { text: 'served', tone: 'good' },
  starting: { text: 'starting', tone: 'info' },
  handing_over: { text: 'handing over', tone: 'info' },
  refusing_appends: { text: 'refuses appends', tone: 'bad' },
  unserved: { text: 'not served', tone: 'bad' },
  unwanted: { text: 'scaled to zero', tone: 'plain' },
  unknown: { text: 'unknown', tone: 'warn' },
};

/**
 * Words the condition that the node has given.
 *
 * @param found absent for a shard that is served
 */
export function shardStateOf(
  found: Found | undefined,
  { lacksCopy = false, isStale = false } = {},
): ShardState {
  if (isStale && found?.condition !== 'unknown')
    return { ...LOOKS.unknown, why: 'this answer is out of date' };
  if (found === undefined || found.cause === null)
    return lacksCopy
      ? { text: 'lacks a copy', tone: 'warn', why: 'it is served, but a copy is down or behind' }
      : { ...LOOKS.served, why: 'its owner serves it' };
  const age = found.forMs === null ? '' : `for ${durationText(found.forMs)}: `;
  return { ...LOOKS[found.condition], why: age + causeText(found) };
}
