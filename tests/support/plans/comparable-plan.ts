import { isOptional, type ClusterFile, type Plan } from '../../../placement/model/index.ts';

/**
 * The parts of a plan that a cluster and its export agree on: all but the time of its steps. An export without a
 * layout gets one with a history of its own, and lacks the time at which the `live` one expires.
 */
export function comparable(plan: Plan, file: ClusterFile, live = plan): unknown {
  const ignored = [
    'startedAtMs',
    'progressAtMs',
    'totals',
    'objectiveParts',
    'paused',
    'later',
    ...(file.layout === undefined ? ['layout'] : []),
  ];
  const nextDeadlineMs = Math.min(plan.nextDeadlineMs ?? Infinity, live.layout?.expiresAtMs ?? Infinity);
  return JSON.parse(JSON.stringify({ ...plan, nextDeadlineMs }), (key, value: unknown) =>
    ignored.includes(key) ? undefined : value,
  );
}

/**
 * Whether a new layout improves on a finished one that could not reach balance (`docs/concepts/guarantees.md`). The cluster
 * waits for an event then, while its export gets that layout at once. With the finished layout added, they agree.
 */
export function improvesOn(live: Plan, offline: Plan, file: ClusterFile): boolean {
  const isShort = live.moves.length === 0 && live.layout?.objective.after.some((part) => part > 0) === true;
  const onlyBalances = offline.moves.length > 0 && offline.moves.every(({ reason }) => isOptional(reason));
  return file.layout === undefined && isShort && onlyBalances;
}
