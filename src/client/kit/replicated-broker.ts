import { EvenkeelError } from '../../errors.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import type { Listener, Route } from '../../platform/net/net.ts';
import { Semaphore } from '../../platform/semaphore.ts';
import { asError } from '../../platform/thrown.ts';
import type { CloseOptions } from '../session/shutdown.ts';
import type { LocalCopy, ReplicatedBrokerOptions } from './broker-options.ts';
import { BrokerParts } from './broker-parts.ts';
import { COPY_PATH, COPY_SUBPROTOCOL, MAX_COPY_FRAME_BYTES } from './copy/protocol.ts';
import { CopySource } from './copy/source.ts';
import {
  append,
  checkedPayloads,
  DATA_PATH,
  DATA_SUBPROTOCOL,
  MAX_DATA_FRAME_BYTES,
  read,
  serveData,
  type Appended,
  type AppendOptions,
  type ReadResult,
} from './data-api.ts';
import type { BrokerMetric } from '../metrics.ts';
import { dataHostFor } from './port/data-access.ts';
import { BrokerPort } from './port/port.ts';
import { MAX_RUNNING_READS } from './read-turns.ts';
import { ServedShards } from './served-shards.ts';
import { openStore, type Store } from './storage/store.ts';

interface Running {
  readonly store: Store;
  readonly listener: Listener;
  readonly parts: BrokerParts;
}

/**
 * A replicated broker. It keeps its copies in a storage, leads shards under a lease at the newest epoch it has
 * seen, and follows the assignments of the control plane.
 */
export class ReplicatedBroker {
  readonly #options: ReplicatedBrokerOptions;
  readonly #sources = new Set<CopySource>();
  readonly #served: ServedShards;
  readonly #port: BrokerPort;
  /** The running parts of the broker. It is `null` before `start`, and from the beginning of `stop`. */
  #running: Running | null = null;
  #stopping: Promise<void> | undefined;
  #hasFailed = false;
  #gaveUp: readonly EvenkeelError[] = [];

  constructor(options: ReplicatedBrokerOptions) {
    this.#options = options;
    this.#port = new BrokerPort(options);
    this.#served = new ServedShards(options.id, () => this.#parts);
  }

  /**
   * Opens the storage, listens, and starts connecting to the control plane. It does not wait for the
   * registration.
   *
   * @returns The address on which the broker listens, with the actual port.
   * @throws What the storage throws, `wrong_directory`, `corrupt` or `address_in_use`.
   */
  async start(): Promise<{ readonly address: string }> {
    const { storage, listen, dataApi } = this.#options;
    await this.#port.checkKeys();
    let failure: Error | undefined;
    const store = await openStore(storage, this.#options, (error) => this.#fail((failure ??= error)));
    let listener: Listener;
    try {
      listener = await this.#port.listen(listen, {
        [COPY_PATH]: this.#copies(),
        ...(dataApi && { [DATA_PATH]: this.#data() }),
      });
    } catch (error) {
      await store.close();
      throw error;
    }
    // A storage that has failed since it was opened must not register its copies.
    if (failure !== undefined) {
      await Promise.allSettled([listener.close(), store.close()]);
      throw failure;
    }
    const parts = new BrokerParts(this.#options, {
      store,
      address: listener.address,
      port: this.#port,
      served: this.#served,
      fail: (error) => this.#fail(error),
    });
    this.#running = { store, listener, parts };
    parts.client.start();
    return { address: listener.address };
  }

  /**
   * Hands the broker's leaderships over, ends its lease and stops. Its copies stay assigned to it until it
   * returns.
   */
  async close(options: Pick<CloseOptions, 'timeoutMs'> = {}): Promise<void> {
    const parts = this.#parts;
    if (parts === null) return;
    this.#gaveUp = await parts.member.close(options.timeoutMs);
    await this.stop();
  }

  /** An error for each wait that `close` has given up, which says what was left undone. */
  get gaveUp(): readonly EvenkeelError[] {
    return this.#gaveUp;
  }

  /** Stops without telling the cluster, which moves its leaderships away once its lease ends. */
  async stop(): Promise<void> {
    const running = this.#running;
    this.#running = null;
    if (running !== null) this.#stopping = this.#stop(running);
    await this.#stopping;
  }

  async #stop({ store, listener, parts }: Running): Promise<void> {
    parts.close();
    for (const source of [...this.#sources]) source.close(CLOSE.draining, 'the broker stops');
    await listener.close();
    await store.close({ isClean: !this.#hasFailed && parts.member.uncompared.isEmpty });
  }

  /**
   * Hands the broker's leaderships over, leaves the cluster and stops. It retries the request for as long as
   * the broker is registered.
   *
   * @param options.drain Whether to wait until the cluster has moved every shard away.
   */
  async leave(options: { readonly drain: boolean }): Promise<void> {
    await this.#parts?.member.leave(options.drain);
    await this.stop();
  }

  metrics(): BrokerMetric[] {
    return this.#parts?.member.metrics() ?? [];
  }

  /** The number of the broker's current registration, or `null` before the first. */
  get incarnation(): number | null {
    return this.#parts?.client.incarnation ?? null;
  }

  /** Whether the broker has a lease. Without one, it serves only the shards of non-exclusive resources. */
  get hasLease(): boolean {
    return this.#parts?.client.hasLease() === true;
  }

  /**
   * Returns why the broker is not ready, or `null` if it has a lease and its copies are in sync. Copies that
   * are still moving to it do not count.
   */
  whyNotReady(): string | null {
    return this.#parts === null ? 'the broker has no lease' : this.#parts.member.whyNotReady();
  }

  /** The ids of the shards that `shards` lists. */
  get serving(): readonly string[] {
    return this.#served.listOwned().map(({ log }) => log.shard);
  }

  /**
   * Returns the shards that the broker serves, by their present names. No other broker lists an exclusive one at the same time. So
   * after a failover, a shard is listed only once the lease of its last leader has ended, although it takes requests before.
   */
  shards(): { readonly shard: string; readonly epoch: number }[] {
    if (this.#served.isClosing) return [];
    return this.#served.listOwned().map(({ row, epoch }) => ({ shard: row.name ?? row.shard, epoch }));
  }

  /** Appends to the shard with this name, and resolves once the records are acknowledged. */
  async append(name: string, payloads: readonly Uint8Array[], options?: AppendOptions): Promise<Appended> {
    const checked = checkedPayloads(payloads);
    return append(this.#served, this.#served.idOf(name), checked, options);
  }

  /** Reads acknowledged records of the shard with this name. */
  async read(name: string, from?: number, limit?: number): Promise<ReadResult> {
    return read(this.#served, this.#served.idOf(name), { from, limit });
  }

  copies(): LocalCopy[] {
    return (this.#running?.store.records.all ?? []).flatMap(({ shard: shardId, start, end }) => {
      const row = this.#parts?.client.view.assignments.get(shardId);
      return row === undefined ? [] : { shard: row.name ?? shardId, shardId, start, end };
    });
  }

  /**
   * Gives up old records of the broker's copy of the named shard. Returns the offset at which the copy now
   * begins, or `null` if there is no copy.
   */
  trim(name: string, before: number): Promise<number | null> {
    return this.trimById(this.#parts?.client.view.named(name)?.shard ?? '', before);
  }

  async trimById(shard: string, before: number): Promise<number | null> {
    if (!Number.isSafeInteger(before))
      throw new EvenkeelError('invalid_argument', 'trim: the offset must be a whole number');
    const log = this.#running?.store.records.get(shard);
    if (log === undefined) return null;
    if (!log.canTrim)
      throw new EvenkeelError('invalid_argument', "trim: the storage's log has no method trim");
    // Nothing is trimmed without a lease. The broker's rows may then be stale, and its log may hold the last
    // copy of some records.
    if (this.hasLease) await this.#parts?.keeper.trim(log, before);
    return log.start;
  }

  /** Whether the broker takes requests for the shard with this id. It may do so before `shards` lists it. */
  mayServe(shard: string): boolean {
    return this.#served.list().some(({ log }) => log.shard === shard);
  }

  /**
   * Whether the broker may acknowledge records that it has taken for the shard, because it serves or drains
   * the shard.
   */
  mayAcknowledge(shard: string): boolean {
    const led = this.#parts?.keeper.led.get(shard);
    return led !== undefined && this.#served.mayAcknowledge(led);
  }

  /**
   * The log offsets of this broker's copy of a shard, or `null` if it has none.
   *
   * @returns `end`, the offset after its last record; `acknowledged`, the same for acknowledged records, `null` unless
   * this broker leads the shard.
   */
  offsets(shard: string): { readonly end: number; readonly acknowledged: number | null } | null {
    const log = this.#running?.store.records.get(shard);
    if (log === undefined) return null;
    return { end: log.end, acknowledged: this.#parts?.keeper.led.get(shard)?.acknowledged ?? null };
  }

  get #parts(): BrokerParts | null {
    return this.#running?.parts ?? null;
  }

  #copies(): Route {
    const host = {
      self: this.#options.id,
      clusterId: this.#options.clusterId,
      clock: this.#options.clock,
      led: (shard: string) => this.#parts?.keeper.led.get(shard),
      incarnationOf: (id: string) => this.#parts?.client.view.countsFrom(id) ?? 0,
      whyNotFrom: this.#port.whyNotFrom.bind(this.#port),
      followers: () => this.#parts?.keeper.gone,
      ended: (source: CopySource) => this.#sources.delete(source),
    };
    return {
      subprotocols: [COPY_SUBPROTOCOL],
      maxPayloadBytes: MAX_COPY_FRAME_BYTES,
      onConnection: (connection) => this.#sources.add(new CopySource(host, connection)),
    };
  }

  #data(): Route {
    const reads = new Semaphore(MAX_RUNNING_READS.broker);
    return {
      subprotocols: [DATA_SUBPROTOCOL],
      maxPayloadBytes: MAX_DATA_FRAME_BYTES,
      onConnection: (connection) =>
        serveData(dataHostFor(connection, this.#served, this.#options.clusterId), connection, reads),
    };
  }

  /** Stops at once: from this call on the broker acknowledges nothing. */
  #fail(error: unknown): void {
    this.#hasFailed = true;
    if (this.#parts === null) return;
    // The same failure may keep the store from closing. That error is ignored, since the end of the process
    // closes the store.
    this.stop().catch(() => {});
    this.#options.onStopped?.(asError(error));
  }
}
