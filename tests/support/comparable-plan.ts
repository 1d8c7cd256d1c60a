import type { ClusterFile, Plan } from '../../placement/index.ts';

/**
 * The parts of a plan that a cluster and its export agree on: all but the time of its steps. An export without a
 * layout gets one with a history of its own.
 */
export function comparable(plan: Plan, file: ClusterFile): unknown {
  const ignored = [
    'startedAtMs',
    'progressAtMs',
    'totals',
    'paused',
    ...(file.layout === undefined ? ['layout'] : []),
  ];
  return JSON.parse(JSON.stringify(plan), (key, value: unknown) =>
    ignored.includes(key) ? undefined : value,
  );
}
