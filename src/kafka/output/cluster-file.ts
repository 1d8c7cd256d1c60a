import {
  resourceSettings,
  shardKey,
  type Assignment,
  type Broker,
  type Resource,
} from '../../../placement/model/index.ts';
import { idProblem } from '../../command/names.ts';
import { ascending } from '../model.ts';
import { DEFAULT_LOAD_TOLERANCE, measuresOf } from '../plan/load.ts';
import type { Plan } from '../plan/plan.ts';
import { toBroker, cordonOf, policyOf, resourceOf, zonePolicyOf } from '../plan/planner.ts';

/**
 * The longest base of a generated name. It leaves room for a numeric suffix within the limit of 128
 * characters.
 */
const MAX_STEM_CHARS = 120;

/**
 * Converts the planned topics, as they are before the plan, to a cluster file. Labels keep Kafka's names. A
 * topic with several replication factors becomes one stream for each factor.
 */
export function toClusterFile(plan: Plan): object {
  const { brokers, scope, policy, loads, loadTolerance = DEFAULT_LOAD_TOLERANCE } = plan;
  const streamNames = validNames(scope.topics.map(({ name }) => name));
  const zoneNames = validNames([...new Set(brokers.racks.values())].sort());
  const resources: Resource[] = [];
  const assignments: Partial<Assignment>[] = [];
  const ids = new Set(brokers.live);
  const zoneCount = new Set(brokers.targets.map((id) => brokers.racks.get(id))).size;
  for (const topic of scope.topics) {
    const byFactor = Map.groupBy(topic.partitions, (each) => scope.movable.get(each) ?? each.replicas.length);
    for (const [factor, partitions] of byFactor) {
      const name = `${streamNames.get(topic.name)}${byFactor.size > 1 ? `/rf${factor}` : ''}`;
      const resource = resourceOf(
        name,
        partitions.length,
        Math.min(factor, resourceSettings.replicationFactor.max),
      );
      // With this many copies, the `zone` policy of a cluster file would allow more copies in one zone than
      // the even spread over racks does.
      const isCrowdable =
        policy === 'zone' && zoneCount > 2 && factor - zoneCount + 1 > Math.ceil(factor / zoneCount);
      const minInSync = Math.min(topic.minInSync ?? plan.minInsyncReplicas ?? 1, resource.replicationFactor);
      resources.push({
        ...resource,
        ...(minInSync > 1 && { minInSync }),
        ...(isCrowdable && { zonePolicy: 'majority' }),
        labels: { 'kafka.topic': topic.name },
      });
      partitions.forEach((partition, number) => {
        const { replicas, state } = partition;
        const names = replicas.map(String);
        const lags = state !== null && state.isr.length < replicas.length;
        assignments.push({
          shard: shardKey(resource, number),
          leader: names[0]!,
          replicas: names,
          ...(lags && { inSync: replicas.filter((id) => state.isr.includes(id)).map(String) }),
          ...measuresOf(partition, plan),
        });
        for (const id of replicas) ids.add(id);
      });
    }
  }
  const rowOf = (id: number): Broker => {
    const rack = brokers.racks.get(id);
    return {
      ...toBroker(id, rack === undefined ? null : zoneNames.get(rack)!, brokers.removed.has(id)),
      ...cordonOf(id, brokers),
      ...(rack !== undefined && { labels: { 'kafka.rack': rack } }),
      ...(!brokers.live.has(id) && { lifecycle: 'down', downSinceMs: 0 }),
    };
  };
  return {
    version: 1,
    policy: {
      zonePolicy: zonePolicyOf(policy, brokers),
      restoreAfterMs: 0,
      ...(loads && { loadTolerance }),
      ...policyOf(plan.spending),
    },
    brokers: ascending(ids).map(rowOf),
    resources,
    assignments,
  };
}

/**
 * Maps Kafka's names to names that are valid in a cluster file. A valid name stays, and any other gets a
 * similar name that is still free.
 */
function validNames(names: readonly string[]): Map<string, string> {
  const taken = new Set(names);
  const similar = (name: string): string => {
    const plain = name.replaceAll(/[^\w.-]/g, '-').replace(/^[_.-]+/, '');
    const stem = plain.slice(0, MAX_STEM_CHARS) || 'kafka';
    let free = stem;
    for (let number = 2; taken.has(free); number++) free = `${stem}-${number}`;
    taken.add(free);
    return free;
  };
  return new Map(names.map((name) => [name, idProblem('name', name) === null ? name : similar(name)]));
}
