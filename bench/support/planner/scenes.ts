import {
  DEFAULT_POLICY,
  type Assignment,
  type Resource,
  type PlacementSnapshot,
} from '../../../placement/model/index.ts';
import { brokersOf, NOW_MS, resourcesOf, skewed, withBroker, withDead, type Layout } from './layouts.ts';

/** A measured pass and the state before it. */
export interface Scene {
  readonly name: string;
  readonly snapshot: PlacementSnapshot;
}

export function emptyCluster(layout: Layout): PlacementSnapshot {
  return {
    nowMs: NOW_MS,
    brokers: brokersOf(layout.brokers),
    resources: resourcesOf(layout),
    assignments: [],
    policy: DEFAULT_POLICY,
    firstRegisteredAtMs: 0,
    layout: null,
    events: [],
  };
}

/** Everything that is measured after the first placement. */
export function* scenesOf(
  layout: Layout,
  base: PlacementSnapshot,
  rows: readonly Assignment[],
): Generator<Scene> {
  const settled = { ...base, assignments: rows };
  yield { name: 'a layout that moves nothing', snapshot: settled };

  yield* troubles(layout, settled, '');
  const uneven = { ...base, assignments: skewed(rows) };
  yield { name: '5 % skewed', snapshot: uneven };
  yield* troubles(layout, uneven, '5 % skewed, ');
}

function* troubles(layout: Layout, from: PlacementSnapshot, prefix: string): Generator<Scene> {
  yield { name: `${prefix}one broker joins`, snapshot: { ...from, brokers: brokersOf(layout.brokers + 1) } };
  yield { name: `${prefix}one drains`, snapshot: withBroker(from, 'b5', { drain: true }) };
  yield { name: `${prefix}one dies`, snapshot: withDead(from, 'b5') };
  const policy = { ...from.policy, zonePolicy: 'zone' as const };
  yield { name: `${prefix}zone policy changed`, snapshot: { ...from, policy } };
}

export function keyOf({ kind, name }: Resource): string {
  return `${kind}:${name}`;
}
