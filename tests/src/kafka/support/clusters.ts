// Kafka clusters for tests, and what Kafka's tools print about them. Nothing here uses the adapter.

export interface TestPartition {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly number[];
  readonly leader: number | null;
  readonly isr: readonly number[];
}

/** By live broker: its rack. */
export type TestBrokers = ReadonlyMap<number, string | null>;

/** `topic('t', '1,2 2,1')`: two partitions that are in sync and led by their first replica. */
export function topic(name: string, lists: string): TestPartition[] {
  return lists
    .trim()
    .split(/\s+/)
    .map((list, partition) => {
      const replicas = list.split(',').map(Number);
      return { topic: name, partition, replicas, leader: replicas[0]!, isr: replicas };
    });
}

/** `onRacks('aab')`: brokers 1 and 2 on rack a, and 3 on b. `-` means none. */
export function onRacks(letters: string): TestBrokers {
  return new Map(letters.split('').map((rack, i) => [i + 1, rack === '-' ? null : rack]));
}

/** The output of `kafka-topics --describe`. */
export function describeText(partitions: readonly TestPartition[], configs = ''): string {
  const byTopic = new Map<string, TestPartition[]>();
  for (const each of partitions) {
    if (!byTopic.has(each.topic)) byTopic.set(each.topic, []);
    byTopic.get(each.topic)!.push(each);
  }
  return [...byTopic]
    .flatMap(([name, own]) => [
      `Topic: ${name}\tTopicId: 5mJ0cV3xQkqY1d8rT2bLwA\tPartitionCount: ${own.length}\tReplicationFactor: ${own[0]!.replicas.length}\tConfigs: ${configs}\n`,
      ...own.map(
        ({ partition, leader, replicas, isr }) =>
          `\tTopic: ${name}\tPartition: ${partition}\tLeader: ${leader ?? 'none'}\tReplicas: ${replicas.join()}\tIsr: ${isr.join()}\tElr: \tLastKnownElr: \n`,
      ),
    ])
    .join('');
}

/** The output of `kafka-broker-api-versions`. */
export function brokersText(brokers: TestBrokers): string {
  return [...brokers]
    .map(([id, rack]) => `k${id}:9092 (id: ${id} rack: ${rack}) -> (\n\tProduce(0): 0 to 9 [usable: 9]\n)\n`)
    .join('');
}
