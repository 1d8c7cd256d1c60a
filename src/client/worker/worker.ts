import { MAX_STOPPING_MS } from '../../../placement/model/broker/shutdown.ts';
import { checkOptions, wholeNumber } from '../connecting/option-checks.ts';
import type { OwnedShard, WorkerOptions } from './options.ts';
import { WorkerSession } from './session.ts';

/** A process that owns some shards of its resources. `joinCluster` returns it. */
export interface Worker<Name extends string = string> {
  readonly id: string;
  /**
   * Returns the shard of a key if this worker owns it now, else `null`. It does no I/O, and never returns a shard on two
   * workers at once. The answer holds for this moment: ask again after an `await`, or fence the write with `epoch`.
   */
  owns(resource: Name, key: string): OwnedShard<Name> | null;
  /**
   * Counts work for the shard of a key, so that the cluster can level workers by load. It does no I/O, and ignores a key
   * that this worker does not own. From the first call on, the worker reports each of its shards' work a second.
   *
   * @param amount 0 or more, in a unit that all workers share; 1 by default.
   * @throws {EvenkeelError} `invalid_argument`
   */
  addLoad(resource: Name, key: string, amount?: number): void;
  /** Returns all shards that this worker owns now. */
  shards(): OwnedShard<Name>[];
  /**
   * Hands the shards over to the other workers, waits for the handlers, and leaves the cluster. Keep answering requests
   * until it resolves, which it does even if the cluster is out of reach.
   *
   * @param options `timeoutMs`: how long the hand-overs may take, 20,000 ms by default.
   */
  close(options?: { readonly timeoutMs?: number | undefined }): Promise<void>;
}

/**
 * Makes this process a worker, which shares the shards of its resources with the other workers that name them. It
 * resolves once the worker is a member; shards arrive afterwards.
 *
 * @throws {EvenkeelError} `invalid_argument` for a wrong option; `conflict` if a resource exists in another form;
 *   `broker_connected` if the id is in use; `unreachable` after `timeoutMs`; or the cluster's refusal.
 * @example
 * const worker = await joinCluster({
 *   id: 'w1',
 *   resources: { jobs: { shards: 64 } },
 *   async onShard({ shard, signal }) {
 *     while (!signal.aborted) await runNextJob(shard, signal);
 *   },
 * });
 * process.once('SIGTERM', () => worker.close());
 */
export async function joinCluster<Name extends string>(options: WorkerOptions<Name>): Promise<Worker<Name>> {
  const session = new WorkerSession(options);
  await session.join();
  let closing: Promise<void> | undefined;
  return {
    id: options.id,
    owns: (resource, key) => session.owns(resource, key),
    addLoad: (resource, key, amount = 1) => session.addLoad(resource, key, amount),
    shards: () => session.shards(),
    async close(how = {}) {
      checkOptions('close', how, { timeoutMs: wholeNumber(0, MAX_STOPPING_MS) });
      await (closing ??= session.close(how.timeoutMs));
    },
  };
}
