// Producers and replication quotas for a FakeKafka. The rules are those of KIP-73, as Apache Kafka's source has them:
// - A follower counts all that it fetches of a listed partition, in sync or not (ReplicaFetcherThread.processPartitionData).
// - A leader counts all that it sends of one, to every follower (KafkaApis.sizeOfThrottledPartitions).
// - Only a replica that is out of sync is slowed (ReplicaManager.shouldLeaderThrottle).
import { FOLLOWER_LIST, FOLLOWER_RATE, LEADER_LIST, LEADER_RATE, type FakeKafka } from './fake-kafka.ts';

/** What a replica fetches in a second without a throttle. */
const LINK_BYTES = 1e9;

/** Lets one second pass. Returns the most that one broker has sent to new replicas, or received for them. */
export function replicate(kafka: FakeKafka): number {
  const { live, partitions } = kafka;
  const quotas = new Map<string, { left: number; copies: number }>();
  const quotaOf = (id: number, key: string) =>
    quotas.get(key + id) ?? quotas.set(key + id, { left: kafka.rateOn(id, key), copies: 0 }).get(key + id)!;
  const fetches = partitions.flatMap((partition) => {
    const { leader, replicas, isr } = partition;
    if (leader === null) return [];
    partition.bytes += partition.written;
    return replicas
      .filter((id) => id !== leader && live.includes(id))
      .map((id) => {
        const counts = [
          ...(kafka.isListed(LEADER_LIST, partition, leader) ? [quotaOf(leader, LEADER_RATE)] : []),
          ...(kafka.isListed(FOLLOWER_LIST, partition, id) ? [quotaOf(id, FOLLOWER_RATE)] : []),
        ];
        for (const quota of counts) {
          if (isr.includes(id)) quota.left -= partition.written;
          else quota.copies++;
        }
        return { partition, id, counts };
      });
  });
  const copied = new Map<string, number>();
  kafka.tick((partition, id) => {
    const { counts } = fetches.find((each) => each.partition === partition && each.id === id)!;
    const bytes = Math.min(LINK_BYTES, ...counts.map(({ left, copies }) => Math.max(0, left) / copies));
    for (const end of partition.adding.includes(id) ? [`from ${partition.leader}`, `to ${id}`] : [])
      copied.set(end, (copied.get(end) ?? 0) + bytes);
    return bytes - partition.written;
  });
  return Math.round(Math.max(0, ...copied.values()));
}
