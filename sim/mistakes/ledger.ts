import { splitShard } from '../../placement/model/index.ts';
import type { ReferenceBroker } from '../../src/broker/index.ts';
import { shardIdOf, type AssignmentRow, type ResourceRow } from '../../src/state/index.ts';
import type { SimDiskCopy } from '../world/disk.ts';
import { ignoreRefusal } from './refusal.ts';
import { BROKERS, type Site, type StoredCopy } from './site.ts';

const APPEND_MS = 500;

/** A shard of one creation of a stream. */
export interface Origin {
  /** The id of the shard. */
  readonly shard: string;
  readonly createdRevision: number;
}

/** A shard that a client can reach. */
export interface Served extends Origin {
  readonly name: string;
  readonly epoch: number;
  readonly isExclusive: boolean;
  readonly brokerId: string;
  readonly broker: ReferenceBroker;
}

/**
 * Writes records, and checks that every acknowledged record is readable in its stream, or is kept aside and named by health.
 * Only a trim or the deletion of its stream releases a record, or the loss of its last copy in sync.
 */
export class Ledger {
  readonly #site: Site;
  /**
   * The written records, by their text. A record is entered before its append, so that a trim or deletion
   * during the append releases it too.
   */
  readonly #written = new Map<string, Origin & { isAcknowledged: boolean }>();
  /** The leaders of streams that are not exclusive, as clients last learned them. */
  readonly #known = new Map<string, Served>();
  /** By shard: the epoch at which an operator has last adopted a copy of it, or abandoned it. */
  readonly #givenUp = new Map<string, number>();
  #serial = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  get count(): number {
    return [...this.#written.values()].filter(({ isAcknowledged }) => isAcknowledged).length;
  }

  isReleased(text: string): boolean {
    return !this.#written.has(text);
  }

  /**
   * Notes that an operator has adopted a copy of this shard, or abandoned it. Its records must still be kept
   * aside.
   */
  giveUp(row: AssignmentRow): void {
    this.#givenUp.set(shardIdOf(row), Math.max(row.epoch, this.#givenUp.get(shardIdOf(row)) ?? 0));
  }

  /** Whether an operator has given up records of a shard at or after an epoch. */
  isGivenUp(shard: string, epoch: number): boolean {
    return (this.#givenUp.get(shard) ?? -1) >= epoch;
  }

  /** Returns the shards that are served by the leader that the nodes name. */
  served(): Served[] {
    const { node, brokers } = this.#site;
    return node.state.assignments.list().flatMap((row) => {
      const { shard: name, epoch, leader: brokerId } = row;
      const resource = node.state.resources.get(splitShard(name).resource);
      const broker = brokers.get(brokerId);
      // A broker that still serves on a lease of a lost cluster may mean another stream by the name.
      if (resource === undefined || broker === undefined || !serves({ broker, name, epoch })) return [];
      const { createdRevision, exclusive = true } = resource;
      return {
        shard: shardIdOf(row),
        createdRevision,
        name,
        epoch,
        isExclusive: exclusive,
        brokerId,
        broker,
      };
    });
  }

  /** Tries to append one record to each durable shard, and also at leaders that are cut off and need no lease. */
  async append(): Promise<void> {
    const { world, cutOff, brokers } = this.#site;
    const served = this.served();
    for (const each of served) if (!each.isExclusive) this.#known.set(`${each.brokerId} ${each.name}`, each);
    const stale = [...this.#known.values()].filter(
      (each) => cutOff.has(each.brokerId) && brokers.get(each.brokerId) === each.broker && serves(each),
    );
    const appends = [...new Set([...served, ...stale])].map(({ broker, name, shard, createdRevision }) => {
      const text = `record ${++this.#serial} of ${name}`;
      const written = { shard, createdRevision, isAcknowledged: false };
      this.#written.set(text, written);
      return broker
        .append(name, [Buffer.from(text)])
        .then(() => (written.isAcknowledged = true), ignoreRefusal);
    });
    await Promise.race([Promise.all(appends), world.pause(APPEND_MS)]);
  }

  /** Gives up the records that a client can read now, on some brokers. The records of another history must stay. */
  async trim(served: Served, brokers: readonly string[]): Promise<void> {
    const texts = await readAll(served);
    for (const text of texts.values()) this.#written.delete(text);
    const end = Math.max(-1, ...texts.keys()) + 1;
    await Promise.all(brokers.map(async (id) => this.#site.brokers.get(id)?.trimById(served.shard, end)));
  }

  /** Stops expecting the records of this creation of a resource, which an operator has asked to delete. */
  release({ kind, name, id = `${kind}:${name}`, createdRevision }: ResourceRow): void {
    for (const [text, written] of this.#written) {
      if (splitShard(written.shard).resource === id && written.createdRevision === createdRevision)
        this.#written.delete(text);
    }
  }

  /**
   * Stops expecting the records that a stopped broker loses by going back to a snapshot: those that no other
   * in-sync copy has.
   */
  async releaseLostWith(id: string, snapshot: SimDiskCopy): Promise<void> {
    const site = this.#site;
    const textsOf = (copies: readonly StoredCopy[]): string[] =>
      copies.flatMap(({ records }) => records.map(({ text }) => text));
    const rows = new Map(site.node.state.assignments.list().map((row) => [shardIdOf(row), row]));
    const volumes = BROKERS.map((broker) => ({ broker, volume: site.machines.snapshot(broker) }));
    const safe = new Set(textsOf(await site.copiesIn(snapshot)));
    let lost: string[] = [];
    for (const { broker, volume } of volumes) {
      const copies = await site.copiesIn(volume);
      const inSync = copies.filter(({ shard, isKept }) => isKept || rows.get(shard)?.inSync.includes(broker));
      if (broker === id) lost = textsOf(copies);
      else for (const text of textsOf(inSync)) safe.add(text);
    }
    for (const text of lost) if (!safe.has(text)) this.#written.delete(text);
  }

  async check(): Promise<void> {
    const site = this.#site;
    const missing = new Map([...this.#written].filter(([, { isAcknowledged }]) => isAcknowledged));
    const found = (shard: string, texts: readonly string[]): void => {
      for (const text of texts) if (missing.get(text)?.shard === shard) missing.delete(text);
    };
    for (const each of this.served()) found(each.shard, [...(await readAll(each)).values()]);
    const { checks } = await site.admin.call('cluster.health');
    const names = (check: string, broker: string): boolean =>
      checks.some(({ name, ok, detail }) => name === check && !ok && detail.includes(`${broker} `));
    for (const id of BROKERS) {
      const copies = await site.copiesIn(site.machines.snapshot(id));
      const kept = copies.filter(({ isKept }) => isKept);
      const isNamed = names('kept', id) && site.node.state.brokers.get(id)?.kept?.copies === kept.length;
      // A broker that the cluster refuses has touched nothing.
      for (const { shard, records } of names('history', id) ? copies : isNamed ? kept : [])
        found(
          shard,
          records.map(({ text }) => text),
        );
    }
    const [first] = missing.keys();
    if (first === undefined) return;
    throw new Error(
      `unsafe: ${missing.size} acknowledged records, such as "${first}", are neither readable nor kept aside and named by health`,
    );
  }
}

/** Returns the records of a shard by offset. */
export async function readAll({ broker, name }: Served): Promise<Map<number, string>> {
  const texts = new Map<number, string>();
  for (let from: number | undefined; ;) {
    const { records, end } = await broker.read(name, from);
    for (const { offset, payload } of records) texts.set(offset, Buffer.from(payload).toString());
    from = (records.at(-1)?.offset ?? end) + 1;
    if (from >= end) return texts;
  }
}

function serves({ broker, name, epoch }: Pick<Served, 'broker' | 'name' | 'epoch'>): boolean {
  return broker.shards().some((each) => each.shard === name && each.epoch === epoch);
}
