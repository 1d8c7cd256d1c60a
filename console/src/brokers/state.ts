import { hasDeparted, releaseOf, type Broker } from '../../../placement/model/index.ts';
import { hasWorkerLabel, namedResources } from '../../../placement/model/broker/workers.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { diskState, stateWords, type Known } from '../../../src/views/broker-state.ts';
import { slownessLines } from '../../../src/views/slowness-text.ts';
import { concernsOf } from '../health/concerns.ts';
import type { Check } from '../health/verdict.ts';
import { compareNames, HARM, shortName, type Tone } from '../ui/text.ts';

export type BrokerItem = AdminResult<'broker.list'>['items'][number] & {
  /** The failing checks of health that name the broker. */
  readonly concerns?: readonly Check[];
};

export function withConcerns(broker: BrokerItem, checks: readonly Check[]): BrokerItem {
  const concerns = concernsOf(checks, { brokers: [broker.id] });
  return concerns.length === 0 ? broker : { ...broker, concerns };
}

/** What the page calls the members of a fleet. */
export interface Nouns {
  readonly one: string;
  readonly many: string;
}

export function isWorker({ labels }: Pick<Broker, 'labels'>): boolean {
  return hasWorkerLabel(labels);
}

/** Workers are called workers, unless there are other brokers among them. */
export function nounsOf(brokers: readonly Pick<Broker, 'labels'>[]): Nouns {
  const one = brokers.length > 0 && brokers.every(isWorker) ? 'worker' : 'broker';
  return { one, many: `${one}s` };
}

/** Returns the keys of the resources that a worker serves. */
export function servicesOf({ labels }: Pick<Broker, 'labels'>): string[] {
  return namedResources(labels).map(({ resource }) => resource);
}

/** Returns the labels that people have set, as `name=value`. Workers state their resources and release in the others. */
export function labelTexts(labels: Broker['labels'] = {}): string[] {
  return Object.entries(labels)
    .filter(([name]) => !name.startsWith('evenkeel/'))
    .map(([name, value]) => `${name}=${value}`);
}

export function isGone({ lifecycle }: Pick<Broker, 'lifecycle'>): boolean {
  return lifecycle === 'down' || lifecycle === 'left';
}

/** Whether it is gone, and shards still name it. Nobody misses a worker that has stopped cleanly. */
export function isMissed(broker: BrokerItem): boolean {
  return isGone(broker) && broker.copies > 0 && !(isWorker(broker) && hasDeparted(broker));
}

/** Whether it has lost its connection, and is not declared down yet. */
export function isSilent(broker: BrokerItem): boolean {
  return !isGone(broker) && broker.connected === false && broker.heardAgoMs !== null;
}

/** Returns everything that sets a broker apart from a live one. Its lifecycle comes first. */
export function modesOf(broker: Known): string[] {
  const isEmpty = broker.copies === 0;
  const drain = isEmpty ? 'drained' : isGone(broker) && !isWorker(broker) ? 'drain waits' : 'draining';
  return [
    ...(isGone(broker) ? [broker.lifecycle] : []),
    ...(broker.drain || broker.lifecycle === 'draining' ? [drain] : []),
    ...stateWords(broker),
  ];
}

/** Red if clients wait for the broker, amber if its shards are at risk, and neutral for planned work. */
export function stateOf(broker: BrokerItem): { readonly text: string; readonly tone: Tone } {
  const failsCheck = broker.checkError !== undefined;
  const cutFrom = (broker.brokenLinks ?? []).flatMap(({ from, to }) => (to === broker.id ? from : []));
  const isCut = cutFrom.length > 0 && broker.unreachable !== true;
  const modes = [
    ...(isSilent(broker) ? ['not connected'] : []),
    ...modesOf(broker),
    ...(isCut ? [`cannot be reached from ${cutFrom.join(', ')}`] : []),
    ...(broker.concerns?.some(({ name }) => name === 'modes') ? ['must not stop yet'] : []),
  ];
  if (modes.length === 0 && broker.concerns) modes.push('needs attention');
  const text = modes.join(', ');
  if (modes.length === 0) return { text: 'live', tone: 'good' };
  if (isMissed(broker) && broker.leaders > 0) return { text, tone: 'bad' };
  return {
    text,
    tone:
      isMissed(broker) ||
      isSilent(broker) ||
      failsCheck ||
      broker.concerns ||
      slownessLines(broker).length > 0 ||
      isCut ||
      broker.unreachable === true ||
      diskState(broker) ||
      broker.damping
        ? 'warn'
        : 'plain',
  };
}

/** Planned work does not count, so that a row stays in its place when an operator acts on it. */
export function troubledFirst(a: BrokerItem, b: BrokerItem): number {
  const harm = (broker: BrokerItem): number => Math.max(HARM.plain, HARM[stateOf(broker).tone]);
  return harm(b) - harm(a) || compareNames(a.id, b.id);
}

/** Returns the words by which a search finds the broker. */
export function searchTexts(broker: BrokerItem): string[] {
  return [
    broker.id,
    broker.zone ?? '',
    stateOf(broker).text,
    releaseOf(broker),
    ...labelTexts(broker.labels),
    ...servicesOf(broker).map(shortName),
  ];
}
