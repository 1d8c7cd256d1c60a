import { splitShard } from '../../placement/model/index.ts';
import { withRecords, type RecordStore } from '../../src/broker/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { shardIdOf, type ResourceRow } from '../../src/state/index.ts';
import { BROKERS, type Site } from './site.ts';

const APPEND_MS = 500;

interface Written {
  /** The id of its shard. */
  readonly shard: string;
  readonly createdRevision: number;
}

/**
 * Writes records, and checks the one invariant of recoveries: every acknowledged record is readable in its stream, or is kept
 * aside and named by health. Only the deletion of its stream releases a record.
 */
export class Ledger {
  readonly #site: Site;
  /** By the text of the record. */
  readonly #acknowledged = new Map<string, Written>();
  #serial = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  get count(): number {
    return this.#acknowledged.size;
  }

  /** Tries to append one record to each durable shard. */
  async append(): Promise<void> {
    const { node, brokers, world } = this.#site;
    const appends = node.state.assignments.list().map(async (row) => {
      const resource = node.state.resources.get(splitShard(row.shard).resource);
      const leader = brokers.get(row.leader);
      // A broker that still serves on a lease of a lost cluster may mean another stream by the name.
      const isCurrent = leader
        ?.shards()
        .some(({ shard, epoch }) => shard === row.shard && epoch === row.epoch);
      if (resource === undefined || isCurrent !== true) return;
      const text = `record ${++this.#serial} of ${row.shard}`;
      await leader?.append(row.shard, [Buffer.from(text)]).then(
        () =>
          this.#acknowledged.set(text, {
            shard: shardIdOf(row),
            createdRevision: resource.createdRevision,
          }),
        ignoreRefusal,
      );
    });
    await Promise.race([Promise.all(appends), world.pause(APPEND_MS)]);
  }

  /** An operator has asked to delete this creation of a resource. */
  release({ kind, name, id = `${kind}:${name}`, createdRevision }: ResourceRow): void {
    for (const [text, written] of this.#acknowledged) {
      if (splitShard(written.shard).resource === id && written.createdRevision === createdRevision)
        this.#acknowledged.delete(text);
    }
  }

  /** Stops the brokers to read their disks, so this ends the run. */
  async check(): Promise<void> {
    const missing = new Map(this.#acknowledged);
    const found = (shard: string, records: readonly { readonly payload: Uint8Array }[]): void => {
      for (const text of records.map(({ payload }) => Buffer.from(payload).toString()))
        if (missing.get(text)?.shard === shard) missing.delete(text);
    };
    const { node, brokers, admin } = this.#site;
    for (const row of node.state.assignments.list()) {
      const leader = brokers.get(row.leader);
      if (leader !== undefined) found(shardIdOf(row), (await leader.read(row.shard)).records);
    }
    const { checks } = await admin.call('cluster.health');
    const names = (check: string, broker: string): boolean =>
      checks.some(({ name, ok, detail }) => name === check && !ok && detail.includes(`${broker} `));
    for (const id of BROKERS) {
      const named = node.state.brokers.get(id)?.kept;
      await this.#onDisk(id, async (store) => {
        const isRefused = names('history', id);
        const kept = store.dropped.filter((log) => log.kept);
        if (isRefused || (names('kept', id) && named?.copies === kept.length))
          for (const log of kept) found(log.shard, await store.readDropped(log, 0, log.end));
        // A broker that the cluster refuses has touched nothing.
        for (const { shard, log, end } of isRefused ? store.found : [])
          if (end > 0) found(shard, await log.read(0, end));
      });
    }
    const [first] = missing.keys();
    if (first === undefined) return;
    throw new Error(
      `unsafe: ${missing.size} acknowledged records, such as "${first}", are neither readable nor kept aside and named by health`,
    );
  }

  #onDisk(id: string, task: (store: RecordStore) => Promise<void>): Promise<void> {
    this.#site.killBroker(id);
    const { disk, random, directory: path } = this.#site.directoryOf(id);
    return withRecords({ disk, path, random }, task);
  }
}

/** The cluster may refuse any step of a run. Any other error is a fault. */
export function ignoreRefusal(error: unknown): void {
  if (!(error instanceof EvenkeelError) || error.code === 'internal') throw error;
}
