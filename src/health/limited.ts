// Health for credentials that are limited to some resources.
import { namedResources, workerLabel } from '../../placement/model/broker/workers.ts';
import { splitShard } from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { firstOf } from '../platform/text/lists.ts';
import type { BrokerRow } from '../state/index.ts';
import { WITHOUT_QUORUM } from '../views/condition-text.ts';
import { countCauses, countReplication, lackingCopies, type Conditions } from '../views/index.ts';
import type { Scope } from '../access/index.ts';
import { addressChecks } from './addresses.ts';
import { crashChecks } from './crashes.ts';
import { requestChecks, withHalts } from './requests.ts';
import { serviceChecks, type Observed } from './service.ts';
import { copiesCheck } from './shards.ts';
import { outlierChecks } from './slowness.ts';
import type { Finding } from './check.ts';
import { CHECKS } from './table.ts';

/**
 * Returns the health checks for the resources in a scope. `isCurrent` says whether this node has caught up
 * with the Raft leader.
 */
export async function limitedChecks(
  conditions: Conditions,
  scope: Scope,
  clock: Clock,
  isCurrent: boolean,
): Promise<Finding[]> {
  const { state, observed } = conditions;
  const note: Finding = {
    name: 'scope',
    ok: true,
    detail: `these checks cover only ${firstOf(scope.resources ?? [])}`,
  };
  if (observed === null || !isCurrent) {
    const detail = `unknown until this node follows a Raft leader: ${WITHOUT_QUORUM}`;
    return [note, { name: 'leaders', ok: false, unknown: true, detail }];
  }
  if (!state.resources.keys().some((key) => scope.hasResource(key)))
    return [
      {
        ...note,
        ok: false,
        unknown: true,
        title: CHECKS.scope.title,
        detail: `${note.detail}, and no such resource exists`,
      },
    ];
  const isOwn = ({ resource }: { readonly resource: string }): boolean => scope.hasResource(resource);
  const own = observedInScope(conditions, scope);
  const lacking = lackingCopies(state, await countReplication(state, clock)).filter(isOwn);
  return withHalts([
    note,
    ...serviceChecks(own, (await countCauses(conditions, clock)).filter(isOwn)),
    copiesCheck({ lacking, waiting: 0, isLosing: false }, state, new Map()),
    ...addressChecks(own),
    ...crashChecks(own),
    ...requestChecks(own),
    // A worker's peers are those with the same resources, which the narrowed labels would not show.
    ...outlierChecks(conditions, scope),
  ]);
}

/**
 * Returns a view of the state with only the workers in scope, from which the labels of other resources are
 * removed.
 */
function observedInScope({ state, observed }: Conditions, scope: Scope): Observed {
  const brokers = new Map<string, BrokerRow>();
  /**
   * The workers that serve only resources in scope. The last error of any other worker is hidden, because it
   * may come from another resource.
   */
  const unshared = new Set<string>();
  for (const row of state.brokers.values()) {
    if (!scope.hasBroker(row)) continue;
    const foreign = namedResources(row.labels)
      .filter(({ resource }) => !scope.hasResource(resource))
      .flatMap(({ resource }) => Object.keys(workerLabel(resource, 0)));
    const labels = Object.fromEntries(Object.entries(row.labels).filter(([key]) => !foreign.includes(key)));
    brokers.set(row.id, { ...row, labels });
    if (foreign.length === 0) unshared.add(row.id);
  }
  return {
    state: { brokers, assignments: state.assignments, timeMs: state.timeMs },
    observed: observed && {
      ...observed,
      reports: observed.reports.filter(({ broker }) => unshared.has(broker)),
      traffic: observed.traffic?.filter(({ broker }) => brokers.has(broker)) ?? [],
      keyLoads:
        observed.keyLoads?.filter(
          ({ broker, resource }) => brokers.has(broker) && scope.hasResource(resource),
        ) ?? [],
      stuckSaves: (observed.stuckSaves ?? [])
        .filter(({ shard }) => scope.hasResource(splitShard(shard).resource))
        .map((each) =>
          unshared.has(each.broker) ? each : { ...each, key: undefined, error: 'its log has the error' },
        ),
    },
  };
}
