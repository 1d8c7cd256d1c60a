import type { Clock } from '../../platform/clock.ts';
import type { SyncTimes } from '../../platform/disk/sync-times.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { REPLICA_LAG_MS } from '../replica/in-sync.ts';
import type { LedShard } from './led-shard.ts';
import type { BrokerStorage } from './storage/storage.ts';
import type { Store } from './storage/store.ts';

/** A broker that was full gets leaderships again after this long with room, ms. Each change moves its leaderships. */
const ROOM_MS = 30_000;

interface StoreUpkeepOptions {
  readonly clock: Clock;
  readonly id: string;
  readonly client: BrokerClient;
  readonly storage: BrokerStorage;
  readonly store: Store;
  readonly led: ReadonlyMap<string, LedShard>;
  /** Times the reads that followers wait for. */
  readonly reads: SyncTimes;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Maintains a running broker's store: it saves the notes, lets the storage delete old logs, and reports the
 * disk's health.
 */
export class StoreUpkeep {
  readonly #options: StoreUpkeepOptions;
  #isTidying = false;
  #fullAtMs = -Infinity;

  constructor(options: StoreUpkeepOptions) {
    this.#options = options;
  }

  /** Called with every heartbeat that got a response, so nothing is deleted while the cluster refuses the broker. */
  beat(): void {
    const { store, led } = this.#options;
    for (const { log, acknowledged } of led.values()) store.catalog.noteAcknowledged(log, acknowledged);
    for (const shard of led.values()) shard.shareAcknowledged();
    store.catalog.beat();
    this.#reportDisk();
    this.#tidy();
  }

  /**
   * Reports a full disk as slow. Every release answers that by giving the broker no new copies, and by moving its
   * leaderships to copies in sync on sound disks.
   */
  reportFull(): void {
    const { id, client, clock } = this.#options;
    this.#fullAtMs = clock.now();
    // A failure is ignored, since the next heartbeat sends the report again.
    if (client.view.brokers.get(id)?.disk === undefined) client.reportDisk('slow').catch(() => {});
  }

  /**
   * Reports the disk's health. A hanging read for a follower blocks appends, so it counts as a failed disk
   * whatever the storage says.
   */
  #reportDisk(): void {
    const { client, clock, storage, reads } = this.#options;
    const own = storage.health?.() ?? 'ok';
    const health = own === 'ok' && clock.now() - this.#fullAtMs < ROOM_MS ? 'slow' : own;
    const hangs = reads.takeLongestMs() > REPLICA_LAG_MS;
    // A failure is ignored, since the next heartbeat sends the report again.
    client.reportDisk(hangs ? 'failed' : health).catch(() => {});
  }

  #tidy(): void {
    const { client, storage, store, onFailure } = this.#options;
    if (this.#isTidying) return;
    this.#isTidying = true;
    const upkeep = async (): Promise<unknown> => storage.upkeep?.();
    Promise.all([upkeep(), store.seen.flush(), store.catalog.save(client.view)]).then(
      () => (this.#isTidying = false),
      onFailure,
    );
  }
}
