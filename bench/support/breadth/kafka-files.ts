// Writes a drawn cluster as Kafka's tools would describe it, for the commands that plan from files.
import { splitShard } from '../../../placement/model/index.ts';
import type { ClusterFile } from './shapes.ts';

/** Returns the texts by file name. A broker's number is its place in the file. */
export function kafkaFiles({ brokers, resources, assignments }: ClusterFile): Record<string, string> {
  const numbers = new Map(brokers.map(({ id }, number) => [id, number]));
  const sizes = new Map(resources.map(({ name, shards }) => [name, shards]));
  const topics = assignments.flatMap(({ shard, replicas }) => {
    const { resource, number: index } = splitShard(shard);
    const topic = resource.slice('stream:'.length);
    const list = replicas.map((id) => numbers.get(id));
    const head = `Topic: ${topic}\tPartitionCount: ${sizes.get(topic)}\tReplicationFactor: ${list.length}\tConfigs: `;
    const line = `\tTopic: ${topic}\tPartition: ${index}\tLeader: ${list[0]}\tReplicas: ${list.join()}\tIsr: ${list.join()}`;
    return index === 0 ? [head, line] : [line];
  });
  const heads = brokers.map(
    ({ id, zone }, number) => `${id}:9092 (id: ${number} rack: ${zone ?? 'z0'}) -> (\n)`,
  );
  return { 'topics.txt': `${topics.join('\n')}\n`, 'brokers.txt': `${heads.join('\n')}\n` };
}
