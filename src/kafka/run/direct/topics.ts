import { API } from 'kafka-ts';
import type { NewTopic } from '../../assign.ts';
import type { Brokers } from './brokers.ts';
import { TIMEOUT_MS } from './connections.ts';
import { check } from './outcomes.ts';

/** Implements `KafkaClient.writeTopic`. The controller answers once it has stored the change. */
export async function writeTopic(
  brokers: Brokers,
  name: string,
  { replicas, existing }: NewTopic,
  settings: readonly string[],
): Promise<void> {
  const assignments = replicas.map((ids, partitionIndex) => ({ partitionIndex, brokerIds: [...ids] }));
  const how = { timeoutMs: TIMEOUT_MS, validateOnly: false };
  if (existing > 0) {
    const topics = [{ name, count: replicas.length, assignments: assignments.slice(existing) }];
    const { results } = await brokers.toController(API.CREATE_PARTITIONS, { topics, ...how });
    return check(`growing ${name}`, 'Alter on the topic', results);
  }
  // A repeated setting takes its last value, as it does with Kafka's tool.
  const values = new Map(settings.map((text) => [text.split('=', 1)[0]!, text.slice(text.indexOf('=') + 1)]));
  const configs = Array.from(values, ([key, value]) => ({ name: key, value }));
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
  const response = await brokers.toController(API.CREATE_TOPICS, { topics, ...how });
  check(`creating ${name}`, 'Create on the topic', response.topics);
}
