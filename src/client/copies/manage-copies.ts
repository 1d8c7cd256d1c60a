import { MAX_STOPPING_MS } from '../../../placement/model/broker/shutdown.ts';
import { createSystemRandom } from '../../platform/random.ts';
import { resolveConnecting } from '../connecting/connection-options.ts';
import { checkOptions, FLAG, required, TEXT, wholeNumber } from '../connecting/option-checks.ts';
import type { BrokerMetric } from '../metrics.ts';
import { createWarningLog } from '../replica/log.ts';
import { Joining } from '../replica/membership.ts';
import { checkWork } from '../worker/options.ts';
import { CopyBroker } from './copy-broker.ts';
import type { Copy, CopyWork, ShardRef } from './copy.ts';
import { CopyDirectory } from './directory.ts';
import { SYSTEM_FILES, type Files } from './files.ts';
import { checkGateOptions } from './gate.ts';
import { COPIES_RULES, type CopiesOptions } from './options.ts';

/** A running broker whose engine replicates by itself. Shards go by their present names, such as `stream:orders/3`. */
export interface ManagedCopies<C extends Copy> {
  /** Resolves once the broker has stopped and closed its copies: with the cause if it stopped by itself, else with `null`. */
  readonly stopped: Promise<Error | null>;
  /**
   * Runs a write or a read on the copy that leads the shard. It resolves once every copy in sync has all that the engine had when
   * the work returned, so a read never shows what a failover could undo. Calls run concurrently.
   *
   * @param shard The shard's present name, or `{ shardId }` with the id that `resolve` or a router gives.
   * @throws {EvenkeelError} `unavailable` (ask the leader) or `too_few_in_sync` if the work has not run; `outcome_unknown` if its
   *   write may or may not survive. Also what the work throws.
   */
  run<T>(shard: ShardRef, work: CopyWork<C, T>): Promise<T>;
  /** Returns the shards that the broker serves as leader at this moment. */
  shards(): { readonly shard: string; readonly epoch: number }[];
  /** Returns why the broker is not ready, or `null` if it has a lease and its copies are in sync. It suits a readiness probe. */
  whyNotReady(): string | null;
  /** Returns the broker's figures for Prometheus, such as how long appends wait for each follower. */
  metrics(): BrokerMetric[];
  /**
   * Hands the broker's leaderships over and closes its copies, for a restart. They stay assigned to it until it returns.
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
}

/**
 * Runs a broker on an engine that replicates by itself, such as Valkey. You say how to open, lead, follow, measure and close one
 * copy, and the library follows the cluster's rules. It resolves once the broker has a lease; copies may still be loading.
 *
 * @throws {EvenkeelError} `invalid_argument` for a wrong option; `directory_in_use`, `wrong_directory`, `newer_format` or `corrupt`
 *   for the directory; `unreachable` after `timeoutMs`; or the cluster's refusal.
 * @example
 * const host = await manageCopies({ id: 'h1', clusterId: 'dev', directory: 'data', open: startServer });
 * await host.run('stream:kv/0', (copy, epoch) => copy.set('a', '1', epoch));
 */
export function manageCopies<C extends Copy>(options: CopiesOptions<C>): Promise<ManagedCopies<C>> {
  return manageCopiesOn(SYSTEM_FILES, options);
}

/** Like `manageCopies`, on any file system. */
export async function manageCopiesOn<C extends Copy>(
  files: Files,
  options: CopiesOptions<C>,
): Promise<ManagedCopies<C>> {
  checkOptions('manageCopies', options, COPIES_RULES);
  if (options.gate !== undefined) checkGateOptions(options.gate);
  const { id, clusterId, timeoutMs, random = createSystemRandom(), log = createWarningLog(id) } = options;
  const connecting = resolveConnecting(options);
  const { clock } = connecting;
  const directory = await CopyDirectory.open(files, options.directory, { id, clusterId, random, clock });
  const joining = new Joining();
  const broker = new CopyBroker(options, { connecting, random, log, directory, joining });
  broker.start();
  const failure = await joining.failure(id, clock, timeoutMs);
  if (failure !== null) {
    await broker.stop();
    throw failure;
  }
  let closing: Promise<void> | undefined;
  return {
    stopped: joining.stopped.then((reason) => {
      if (reason !== null) log.warn({}, `the broker has stopped: ${reason.message}`);
      return reason;
    }),
    async run(shard, work) {
      if (typeof shard !== 'string') checkOptions('run', shard, { shardId: required(TEXT) });
      checkWork('run', work);
      return broker.run(shard, work);
    },
    shards: () => broker.shards(),
    whyNotReady: () => broker.member.whyNotReady(),
    metrics: () => broker.member.metrics(),
    async close(how = {}) {
      checkOptions('close', how, { timeoutMs: wholeNumber(0, MAX_STOPPING_MS) });
      await (closing ??= broker.close(how.timeoutMs));
    },
    async leave(how = {}) {
      checkOptions('leave', how, { drain: FLAG });
      await broker.leave(how.drain ?? true);
    },
  };
}
