import { MAX_STOPPING_MS } from '../../../placement/model/broker/shutdown.ts';
import { lazyNet } from '../../platform/net/lazy-net.ts';
import { createSystemRandom } from '../../platform/random.ts';
import { resolveConnecting } from '../connecting/connection-options.ts';
import { checkOptions, FLAG, wholeNumber } from '../connecting/option-checks.ts';
import type { Appended, AppendOptions, ReadResult } from './data-api.ts';
import { checkAppendOptions, checkBrokerOptions, type BrokerOptions } from './options.ts';
import type { BrokerMetric } from '../metrics.ts';
import { createWarningLog } from '../replica/log.ts';
import { Joining } from '../replica/membership.ts';
import type { LocalCopy } from './broker-options.ts';
import { ReplicatedBroker } from './replicated-broker.ts';

/** A running replicated broker. `startBroker` returns it. Shards go by their present names, such as `stream:orders/3`. */
export interface Broker {
  readonly id: string;
  /** Where the broker listens for other brokers, `host:port`. */
  readonly address: string;
  /** Resolves once the broker has stopped: with the cause if it stopped by itself, else with `null`. */
  readonly stopped: Promise<Error | null>;
  /** Returns the shards that the broker serves as leader at this moment. */
  shards(): { readonly shard: string; readonly epoch: number }[];
  /**
   * Returns why the broker is not ready, or `null` if it has a lease and its copies are in sync. Copies that
   * are still moving to it do not count. It does no I/O, so it suits a readiness probe.
   */
  whyNotReady(): string | null;
  /** Returns the broker's figures for Prometheus, such as how long appends wait for each follower. */
  metrics(): BrokerMetric[];
  /**
   * Appends 1 to 1,000 records of at most 1 MiB each. It resolves once every copy in sync has synced them. Appends to one
   * shard are stored in the order of the calls, and wait in memory while the shard is busy.
   *
   * @throws {EvenkeelError} `unavailable` (ask the leader), `too_few_in_sync`, `no_space`, or with `whenFull: 'refuse'` also `overloaded`, if
   *   nothing was stored; `outcome_unknown` if the records may or may not survive; `invalid_argument`; `limit_exceeded`.
   */
  append(shard: string, payloads: readonly Uint8Array[], options?: AppendOptions): Promise<Appended>;
  /**
   * Returns acknowledged records from an offset on, at most 1,000 or 8 MiB. By default it begins with the oldest.
   *
   * @throws {EvenkeelError} `unavailable` (ask the leader), `too_few_in_sync` or `invalid_argument`; `not_found` with
   *   `data.start` if the offset is trimmed.
   */
  read(shard: string, from?: number, limit?: number): Promise<ReadResult>;
  /**
   * Hands the broker's leaderships over and stops, for a restart. Its copies stay assigned to it until it
   * returns.
   *
   * @param options `timeoutMs`: how long the hand-overs may take, 20,000 ms by default.
   */
  close(options?: { readonly timeoutMs?: number | undefined }): Promise<void>;
  /**
   * Leaves the cluster for good, and stops.
   *
   * @param options `drain`, true by default: first waits until other brokers have taken all its copies.
   */
  leave(options?: { readonly drain?: boolean | undefined }): Promise<void>;
  /** Returns the broker's copies, whether it leads or follows them. */
  copies(): LocalCopy[];
  /**
   * Gives up the records of this broker's copy below an offset. Call it on every broker. The copy keeps the last 16 acknowledged
   * records and all later ones, and those that a copy needs while it catches up. Nothing is trimmed without a lease, or before a
   * copy that is out of sync has been compared with the leader's.
   *
   * @returns the offset at which the copy now begins; `null` if the broker has none, as just after a move.
   * @throws {EvenkeelError} `invalid_argument`, also if the storage's log has no `trim`.
   */
  trim(shard: string, before: number): Promise<number | null>;
}

/**
 * Runs a replicated broker on a storage of yours. The kit keeps the in-sync set, copies records, acknowledges them, and
 * follows fences and drains. It resolves once the broker has a lease; shards arrive afterwards.
 *
 * @throws {EvenkeelError} `invalid_argument` for a wrong option; `wrong_directory` if the storage is another broker's;
 *   `insecure_listen`; `address_in_use`; `unreachable` after `timeoutMs`; or the cluster's refusal. Also what `storage.open` throws.
 * @example
 * const broker = await startBroker({ id: 'b1', clusterId: 'dev', storage });
 * const { offset } = await broker.append('stream:orders/0', [Buffer.from('hello')]);
 */
export async function startBroker(options: BrokerOptions): Promise<Broker> {
  checkBrokerOptions(options);
  const { id, timeoutMs, log = createWarningLog(id) } = options;
  const { net: controlNet, ...connecting } = resolveConnecting(options);
  const joining = new Joining();
  const broker = new ReplicatedBroker({
    ...options,
    ...connecting,
    controlNet,
    net: options.net ?? lazyNet(),
    random: options.random ?? createSystemRandom(),
    listen: options.listen ?? '127.0.0.1:0',
    copyRate: options.copyRate ?? Infinity,
    dataApi: options.dataApi ?? false,
    log,
    onLease: joining.onLease,
    onTrouble: joining.onTrouble,
    onStopped: joining.onStopped,
  });
  const { address } = await broker.start();
  const failure = await joining.failure(id, connecting.clock, timeoutMs);
  if (failure !== null) {
    await broker.stop();
    throw failure;
  }
  let closing: Promise<void> | undefined;
  return {
    id,
    address,
    stopped: joining.stopped.then(async (reason) => {
      if (reason === null) return null;
      log.warn({}, `the broker has stopped: ${reason.message}`);
      // The same failure may keep the storage from closing, so that error is ignored.
      await broker.stop().catch(() => {});
      return reason;
    }),
    shards: () => broker.shards(),
    whyNotReady: () => broker.whyNotReady(),
    metrics: () => broker.metrics(),
    async append(shard, payloads, how) {
      if (how !== undefined) checkAppendOptions(how);
      return broker.append(shard, payloads, how);
    },
    read: (shard, from, limit) => broker.read(shard, from, limit),
    copies: () => broker.copies(),
    trim: (shard, before) => broker.trim(shard, before),
    async close(how = {}) {
      checkOptions('close', how, { timeoutMs: wholeNumber(0, MAX_STOPPING_MS) });
      await (closing ??= broker.close(how));
      joining.onStopped(null);
    },
    async leave(how = {}) {
      checkOptions('leave', how, { drain: FLAG });
      await broker.leave({ drain: how.drain ?? true });
      joining.onStopped(null);
    },
  };
}
