import { MODES, type Broker } from '../../placement/model/broker/broker.ts';
import { hasFailingHandlers } from '../../placement/model/broker/damping.ts';
import { MODE_WORDS } from '../../placement/model/broker/modes.ts';
import { durationText } from './duration.ts';
import type { Load } from './loads.ts';

const EFFECTS = {
  maintenance: 'it hands its leaderships over and keeps its copies',
  cordon: 'it gets nothing new',
  damping: 'it gets no leaderships back until then',
} as const;

/**
 * Returns a sentence for each mode of the broker: how long it lasts, why, and what it does.
 *
 * @param nowMs - cluster time; null if no Raft leader has told it.
 */
export function modeLines(broker: Broker, nowMs: number | null): string[] {
  return MODES.flatMap((name) => {
    const mode = broker[name];
    if (mode === undefined) return [];
    const left = nowMs === null ? '' : ` for ${durationText(Math.max(0, mode.untilMs - nowMs))} more`;
    const downs = name === 'damping' ? (broker.downsAtMs?.length ?? 0) : 0;
    const why = downs === 0 || hasFailingHandlers(broker) ? mode.reason : downsText(downs);
    const reason = why === '' ? '' : ` (${why})`;
    return [`${broker.id} is ${MODE_WORDS[name]}${left}${reason}: ${EFFECTS[name]}`];
  });
}

/** Says why a broker is damped. */
export function downsText(count: number): string {
  return `it went down ${count === 1 ? 'once' : `${count} times`}`;
}

/** Names the shards that nobody serves if the broker stops. */
export function ledAloneText(id: string, { count, shards }: Load['ledAlone']): string {
  const more = count > shards.length ? ` and ${count - shards.length} more` : '';
  return `${id} still leads ${shards.join(', ')}${more}, because no other copy is in sync: wait for one, or drain ${id}, before you stop it`;
}
