import { ignoreRefusal } from '../mistakes/refusal.ts';
import type { StreamSite } from './site.ts';

const RETRY_MS = 20;

/** The producers of one shard. Each appends again as soon as it has its answer. */
export class Producers {
  readonly shard: string;
  /** When an append was last acknowledged, ms. */
  acknowledgedAtMs: number;
  readonly #site: StreamSite;
  /** By offset: the serial number of the record that was acknowledged there. */
  readonly #acknowledged = new Map<number, number>();
  #serial = 0;
  #round = 0;

  constructor(site: StreamSite, shard: string) {
    this.#site = site;
    this.shard = shard;
    this.acknowledgedAtMs = site.world.nowMs;
  }

  get count(): number {
    return this.#acknowledged.size;
  }

  /** Replaces the producers by new ones. Those that wait for a killed broker never get an answer. */
  start(): void {
    const round = ++this.#round;
    for (let n = 0; n < this.#site.setting.producersPerShard; n++)
      this.#site.world.guard(this.#produce(round));
  }

  stop(): void {
    this.#round++;
  }

  /** Checks that the leader has every acknowledged record, apart from those beyond the limit on its size. */
  async verify(): Promise<void> {
    const { maxShardBytes = Infinity, recordBytes } = this.#site.setting;
    const leader = this.#site.leaderOf(this.shard)!;
    const found = new Map<number, number>();
    let page = await leader.read(this.shard);
    for (; page.records.length > 0; page = await leader.read(this.shard, page.records.at(-1)!.offset + 1))
      for (const { offset, payload } of page.records) found.set(offset, Buffer.from(payload).readUInt32BE());
    const keptFrom = page.end - Math.floor(maxShardBytes / recordBytes);
    for (const [offset, serial] of this.#acknowledged) {
      if (found.get(offset) !== serial && (found.has(offset) || offset >= keptFrom))
        throw new Error(`unsafe: ${this.shard} has lost the acknowledged record at offset ${offset}`);
    }
    if (found.size * recordBytes > 1.25 * maxShardBytes)
      throw new Error(`bound: ${this.shard} keeps ${found.size * recordBytes} bytes at rest`);
  }

  async #produce(round: number): Promise<void> {
    const { world, setting } = this.#site;
    while (round === this.#round) {
      const serials = Array.from({ length: setting.recordsPerAppend }, () => ++this.#serial);
      const payloads = serials.map((serial) => {
        const payload = Buffer.alloc(setting.recordBytes);
        payload.writeUInt32BE(serial);
        return payload;
      });
      const appended = await this.#site
        .leaderOf(this.shard)
        ?.append(this.shard, payloads)
        .catch(ignoreRefusal);
      if (appended === undefined) await world.pause(RETRY_MS);
      else this.#note(appended.offset, serials);
      if (appended !== undefined && setting.pauseMs !== undefined) await world.pause(setting.pauseMs);
    }
  }

  #note(first: number, serials: readonly number[]): void {
    this.acknowledgedAtMs = this.#site.world.nowMs;
    for (const [n, serial] of serials.entries()) {
      if (this.#acknowledged.has(first + n))
        throw new Error(`unsafe: ${this.shard} has acknowledged offset ${first + n} twice`);
      this.#acknowledged.set(first + n, serial);
    }
  }
}
