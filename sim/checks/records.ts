/** A record as a read returns it. */
export interface SeenRecord {
  readonly offset: number;
  readonly value: string;
}

/**
 * Checks the records of shards: an offset has one record for ever, no acknowledged or returned record is lost
 * or changed, and a read includes every record acknowledged before it began.
 */
export class RecordChecks {
  readonly #shards = new Map<string, Map<number, string>>();
  readonly #acknowledgedEnds = new Map<string, number>();
  readonly #lost = new Set<string>();

  /** Every record below this offset is acknowledged. */
  acknowledgedEnd(shard: string): number {
    return this.#lost.has(shard) ? 0 : (this.#acknowledgedEnds.get(shard) ?? 0);
  }

  /**
   * Notes that faults have destroyed the last copy of the shard, so its earlier records are no longer
   * expected.
   */
  lose(shard: string): void {
    this.#lost.add(shard);
  }

  acknowledged(shard: string, offset: number, value: string, broker: string): void {
    if (this.#lost.has(shard)) return;
    this.#see(shard, offset, value, broker);
    this.#acknowledgedEnds.set(shard, Math.max(this.acknowledgedEnd(shard), offset + 1));
  }

  /** Checks the answer to a read. `leastEnd` is the value that `acknowledgedEnd` had when the read began. */
  read(
    shard: string,
    answer: { readonly records: readonly SeenRecord[]; readonly end: number },
    leastEnd: number,
    broker: string,
  ): void {
    if (this.#lost.has(shard)) return;
    if (answer.end < leastEnd) {
      throw new Error(
        `unsafe: ${broker} reads ${shard} up to ${answer.end}, ${leastEnd} was acknowledged before`,
      );
    }
    for (const { offset, value } of answer.records) this.#see(shard, offset, value, broker);
    // A record that one client has read may not disappear for another: it counts as acknowledged.
    this.#acknowledgedEnds.set(shard, Math.max(this.acknowledgedEnd(shard), answer.end));
  }

  /** Checks an in-sync copy as read from its disk. It must have every acknowledged record at its offset. */
  copy(shard: string, values: readonly string[], broker: string): void {
    const least = this.acknowledgedEnd(shard);
    if (values.length < least) {
      throw new Error(
        `unsafe: ${broker} keeps ${values.length} records of ${shard}, ${least} were acknowledged`,
      );
    }
    for (let offset = 0; offset < least; offset++) this.#see(shard, offset, values[offset] as string, broker);
  }

  get count(): number {
    let count = 0;
    for (const end of this.#acknowledgedEnds.values()) count += end;
    return count;
  }

  #see(shard: string, offset: number, value: string, broker: string): void {
    let records = this.#shards.get(shard);
    if (records === undefined) this.#shards.set(shard, (records = new Map()));
    const known = records.get(offset);
    if (known !== undefined && known !== value) {
      throw new Error(`unsafe: ${shard} has ${value} at ${offset} on ${broker}, and had ${known}`);
    }
    records.set(offset, value);
  }
}
