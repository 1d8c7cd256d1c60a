import { isServing, MODES, type Broker } from '../../placement/model/broker/broker.ts';
import { MODE_WORDS } from '../../placement/model/broker/modes.ts';
import { hasWorkerLabel } from '../../placement/model/broker/workers.ts';
import { counted } from '../platform/text/counted.ts';
import { firstOf } from '../platform/text/lists.ts';
import { deployWaitText, type DeployRow } from './deploys.ts';
import { durationText } from './duration.ts';
import type { Load } from './loads.ts';

const EFFECTS = {
  maintenance: 'it hands its leaderships over and keeps its copies',
  cordon: 'it gets nothing new',
  damping: 'it gets no leaderships back until then',
} as const;
const OF_WORKERS = {
  maintenance: 'it hands its shards over',
  cordon: 'it gets no new shards',
  damping: 'until then it gets only the shards that no other worker can take',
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
    const ofWorker = mode.reason || `it follows ${downs === 1 ? 'a crash' : `${downs} crashes`}`;
    const why = downs === 0 ? mode.reason : hasWorkerLabel(broker.labels) ? ofWorker : downsText(downs);
    const reason = why === '' ? '' : ` (${why})`;
    return [
      `${broker.id} is ${MODE_WORDS[name]}${left}${reason}: ${(hasWorkerLabel(broker.labels) ? OF_WORKERS : EFFECTS)[name]}`,
    ];
  });
}

/** Returns a sentence for a drain that has not finished. */
export function drainLines(broker: Broker, copies: number): string[] {
  if (!broker.drain || copies === 0) return [];
  const { id, labels } = broker;
  const left = hasWorkerLabel(labels) ? counted(copies, 'shard') : counted(copies, 'copy', 'copies');
  if (isServing(broker)) return [`${id} is draining, with ${left} left`];
  return hasWorkerLabel(labels) ? [] : [deadDrainText(id)];
}

export function deadDrainText(id: string): string {
  return `${id} does not run, so it hands nothing over: start it. If its shards have other copies in sync, you can also wait until its own are replaced, or evict it`;
}

/** Says why a broker is damped. A time in which it was unreachable counts as a down. */
export function downsText(count: number): string {
  return `it went down ${count === 1 ? 'once' : `${count} times`}`;
}

/** Names the shards that nobody serves if the broker stops. */
export function ledAloneText(id: string, { count, shards }: Load['ledAlone']): string {
  const more = count > shards.length ? ` and ${count - shards.length} more` : '';
  return `${id} still leads ${shards.join(', ')}${more}, because no other copy is in sync: wait for one, or drain ${id}, before you stop it`;
}

/**
 * Whether a broker is down or has left, and is missed. A worker never is, since any other can take its
 * shards.
 */
export function isMissing(broker: Broker): boolean {
  return !isServing(broker) && !hasWorkerLabel(broker.labels);
}

/** What `broker.list` says about a broker beyond its row. */
interface Noted {
  readonly untried?: boolean | undefined;
  readonly keptRecords?: number | undefined;
  readonly keptShards?: readonly string[] | undefined;
  readonly waitsFor?: readonly DeployRow[] | undefined;
}

/** Returns a sentence for the records that a broker keeps aside, and for each deploy that keeps shards from a worker. */
export function findingLines({ keptRecords, keptShards = [], waitsFor = [], untried }: Noted): string[] {
  const of = keptShards.length === 0 ? '' : `, of ${firstOf(keptShards)}`;
  return [
    ...(keptRecords === undefined ? [] : [`it keeps ${counted(keptRecords, 'record')} aside${of}`]),
    ...waitsFor.map(deployWaitText),
    ...(untried === true ? ['it is not ready, because its release has not served a shard yet'] : []),
  ];
}

/**
 * Returns the end of a sentence about an absent broker, which names its planned maintenance if it has one.
 */
export function maintenanceText(row: Broker | undefined): string {
  if (row?.maintenance === undefined) return '';
  const { reason } = row.maintenance;
  return ` during planned maintenance${reason === '' ? '' : ` (${reason})`}`;
}
