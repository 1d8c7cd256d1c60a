import type { AdminResult } from '../../../src/client/index.ts';
import { keyHasText } from '../../../src/views/key-search.ts';
import { labelTexts, servicesOf, type BrokerItem } from '../brokers/state.ts';
import { concernsOf, factsOf, isOfShards } from '../health/concerns.ts';
import type { Check, Finding } from '../health/verdict.ts';
import { counted, HARM, hasText, type Tone } from '../ui/text.ts';

export type Resource = AdminResult<'resource.show'>['resource'];
export type Replication = AdminResult<'placement.replication'>['items'][number];

export function keyOf({ kind, name }: Resource): string {
  return `${kind}:${name}`;
}

/** Returns `stream`, `cache` or `service`, as in `non-exclusive service`. */
export function kindOf(resource: Resource): string {
  return `${resource.exclusive === false ? 'non-exclusive ' : ''}${resource.isService ? 'service' : resource.kind}`;
}

/** Whether a search finds the resource: by its key, by a label, or as a service. */
export function isFound(resource: Resource, typed: string): boolean {
  const words = [...(resource.isService ? ['service'] : []), ...labelTexts(resource.labels)];
  return keyHasText(keyOf(resource), typed.trim()) || hasText(words, typed);
}

/** Returns the workers of a service, including those that are gone. */
export function workersOf(resource: string, brokers: readonly BrokerItem[]): BrokerItem[] {
  return brokers.filter((broker) => servicesOf(broker).includes(resource));
}

export interface ResourceState {
  readonly text: string;
  readonly tone: Tone;
}

/** Returns the failing checks that name the resource, or a worker of it. */
export function resourceConcerns(
  resource: string,
  checks: readonly Check[],
  brokers: readonly BrokerItem[],
): Finding[] {
  const named = brokers.filter(({ concerns }) => concerns !== undefined);
  return concernsOf(checks, { resource, brokers: workersOf(resource, named).map(({ id }) => id) });
}

/** Returns the worst that clients of a resource see, or that health says about it. */
export function resourceStateOf(
  row: Replication | undefined,
  concerns: readonly Finding[] = [],
): ResourceState {
  const own = stateOfShards(row);
  // The resource's own counts are newer than those of health.
  const worst = concerns.find((check) => !isOfShards(check));
  if (worst === undefined) return own;
  const isHalted = factsOf(concerns, 'rollout_halted').some((fact) => fact['resource'] === row?.resource);
  const tone = isHalted || worst.level === 'outage' ? 'bad' : 'warn';
  return HARM[own.tone] >= HARM[tone] ? own : { text: isHalted ? 'rollout halted' : 'needs attention', tone };
}

function stateOfShards(row: Replication | undefined): ResourceState {
  if (row?.conditions === undefined) return { text: 'unknown', tone: 'plain' };
  const {
    unserved,
    refusing_appends: refusing,
    unknown,
    unwanted,
    starting,
    handing_over: moving,
  } = row.conditions;
  if (unwanted > 0) return { text: 'scaled to zero', tone: 'plain' };
  if (unserved > 0 && row.copiesHeld === 0) return { text: 'not placed yet', tone: 'bad' };
  if (unserved > 0) return { text: `${counted(unserved, 'shard')} not served`, tone: 'bad' };
  if (refusing > 0)
    return { text: `${counted(refusing, 'shard refuses', 'shards refuse')} appends`, tone: 'bad' };
  if (unknown > 0) return { text: `unknown for ${counted(unknown, 'shard')}`, tone: 'warn' };
  if (row.short > 0)
    return { text: `${counted(row.short, 'shard lacks', 'shards lack')} a copy`, tone: 'warn' };
  return starting + moving > 0 && row.conditions.served === 0
    ? { text: 'starting', tone: 'info' }
    : { text: 'served', tone: 'good' };
}
