/** What the Raft leader knows about the links between brokers, beyond the `unreachable` of their rows. */
export interface LinkReports {
  /** The brokers whose address no other broker has checked yet. A planned hand-over to them waits for the check. */
  readonly unchecked: ReadonlySet<string>;
  /** For each broker, the brokers that cannot reach it. */
  readonly cutOff: ReadonlyMap<string, ReadonlySet<string>>;
}

/** Says that only an unreachable broker has all records of some shards, and names the way out. */
export function strandedText(broker: string, shards: string): string {
  return (
    `other brokers cannot reach ${broker}, and no other copy is known to have every acknowledged record of ${shards}: ` +
    `correct its --advertise or the firewall, and keep it running until the copies have caught up. ` +
    'If a shard has another copy, `evenkeel shard adopt` can let that one lead instead, without the records that it lacks'
  );
}
