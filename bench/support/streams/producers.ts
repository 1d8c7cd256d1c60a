import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../tests/support/processes/cluster.ts';
import type { Site } from './site.ts';

const RETRY_MS = 10;
/** Records are cut from this text, so that the storage cannot compress them. */
const NOISE = randomBytes(3 * 2 ** 20).toString('base64');

export interface Traffic {
  readonly producers: number;
  readonly recordsPerAppend: number;
  readonly recordBytes: number;
}

export function recordOf(serial: number, bytes: number): string {
  const from = (serial * 104_729) % (NOISE.length - bytes);
  const head = `${serial} `;
  return head + NOISE.slice(from, from + bytes - head.length);
}

/** Producers that append again as soon as they have their answer. They take the shards in turn. */
export class Producers {
  /** How many records are acknowledged. */
  count = 0;
  /** From an append's first attempt to its acknowledgement, ms. The reader resets it. */
  longestMs = 0;
  readonly #site: Site;
  readonly #traffic: Traffic;
  /** By shard and offset: the serial number of the record that was acknowledged there. */
  readonly #serials: ReadonlyMap<string, number[]>;
  #running: Promise<void>[] = [];
  #isOn = false;
  #serial = 0;

  constructor(site: Site, shards: readonly string[], traffic: Traffic) {
    this.#site = site;
    this.#traffic = traffic;
    this.#serials = new Map(shards.map((shard) => [shard, []]));
  }

  start(): void {
    const shards = [...this.#serials.keys()];
    this.#isOn = true;
    this.#running = Array.from({ length: this.#traffic.producers }, (_, n) =>
      this.#produce(shards[n % shards.length]!),
    );
  }

  async stop(): Promise<void> {
    this.#isOn = false;
    await Promise.all(this.#running);
  }

  /** Returns the records a second of the coming time. */
  async rateOver(ms: number): Promise<number> {
    const [before, atMs] = [this.count, performance.now()];
    await sleep(ms);
    return (1_000 * (this.count - before)) / (performance.now() - atMs);
  }

  /** Reads every shard from its leader. Returns how many acknowledged records are not at their offsets. */
  async lost(): Promise<number> {
    const found = await Promise.all(
      Array.from(this.#serials, ([shard, serials]) => this.#foundIn(shard, serials)),
    );
    return found.reduce((left, count) => left - count, this.count);
  }

  async #foundIn(shard: string, serials: readonly number[]): Promise<number> {
    let found = 0;
    for (let from = 0; from < serials.length;) {
      const { records } = await until(`a read of ${shard}`, () =>
        this.#site.request('read', shard, { from }),
      );
      if (records.length === 0) break;
      for (const { offset, value } of records) {
        const serial = serials[offset];
        if (serial !== undefined && value === recordOf(serial, this.#traffic.recordBytes)) found++;
      }
      from += records.length;
    }
    return found;
  }

  async #produce(shard: string): Promise<void> {
    const { recordsPerAppend, recordBytes } = this.#traffic;
    const serials = this.#serials.get(shard)!;
    while (this.#isOn) {
      const [first, atMs] = [this.#serial, performance.now()];
      const records = Array.from({ length: recordsPerAppend }, () => recordOf(this.#serial++, recordBytes));
      const offset = await this.#append(shard, records);
      this.longestMs = Math.max(this.longestMs, performance.now() - atMs);
      if (offset === null) return;
      for (const n of records.keys()) serials[offset + n] = first + n;
      this.count += records.length;
    }
  }

  async #append(shard: string, records: readonly string[]): Promise<number | null> {
    for (; this.#isOn; await sleep(RETRY_MS)) {
      const answer = await this.#site.request('append', shard, { records });
      if (answer !== null) return answer.offset;
    }
    return null;
  }
}
