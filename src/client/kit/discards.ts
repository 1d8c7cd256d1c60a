import type { Clock } from '../../platform/clock.ts';
import { MAX_KEPT_SHARDS, type DiscardMessage, type KeptMessage } from '../../protocol/index.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { SHARDS_PER_REQUEST } from '../session/broker-connection.ts';
import { DiscardQuestions } from '../replica/discard-questions.ts';
import type { BrokerLog } from '../replica/log.ts';
import type { ShardLog } from './storage/shard-log.ts';
import type { ShardLogs } from './storage/shard-logs.ts';
import type { DroppedLog } from './storage/storage.ts';
import type { Store } from './storage/store.ts';

/**
 * The only way in which a broker gives up records. Before it cuts or drops a copy, it asks the cluster
 * whether the shard may lack acknowledged records of that copy. If so, the whole copy is set aside until an
 * operator deletes it, and that is logged and reported to health.
 */
export class Discards {
  readonly #client: BrokerClient;
  readonly #records: ShardLogs;
  readonly #catalog: Store['catalog'];
  readonly #log: BrokerLog;
  readonly #questions: DiscardQuestions;
  /** The copies that this process has set aside to keep, but that the storage does not list as kept. */
  readonly #unlisted: DroppedLog[] = [];

  constructor(
    client: BrokerClient,
    { records, catalog }: Pick<Store, 'records' | 'catalog'>,
    { clock, log }: { clock: Clock; log: BrokerLog },
  ) {
    this.#client = client;
    this.#records = records;
    this.#catalog = catalog;
    this.#log = log;
    this.#questions = new DiscardQuestions(client, clock);
  }

  /**
   * Asks the cluster whether the log must be set aside and kept. It retries until the cluster has answered.
   */
  async mustKeep(log: ShardLog, why: Pick<DiscardMessage, 'cut'> = {}): Promise<boolean> {
    await log.idle();
    const { isEmpty } = log;
    if (isEmpty || log.wasKept) return !isEmpty;
    return this.#questions.mustKeep({ ...this.#describe(log), ...why });
  }

  /** Takes the shard's log out of use. Unless `keep` is set, the storage deletes the log later. */
  async drop(shard: string, keep: boolean, isUnclaimed = false): Promise<void> {
    const { resourceRevision = 0, start = 0, end = 0 } = this.#records.get(shard) ?? {};
    await this.#records.removeShard(shard, keep, isUnclaimed);
    if (end === start) return;
    const fields = { shard, records: end - start };
    if (!keep)
      return this.#log.info(
        fields,
        'dropped a copy that the cluster has taken away, or that is too old to go on',
      );
    const why = 'the shard went on without records of this copy';
    if (this.#records.dropped.some((each) => each.kept === true && each.shard === shard))
      this.#log.warn(fields, `${why}: the copy is set aside until an operator deletes it`);
    else {
      this.#unlisted.push({ shard, resourceRevision, start, end });
      this.#log.warn(
        fields,
        `${why}, and the storage does not list the copy as kept: the records may be gone`,
      );
    }
    this.#report();
  }

  /** Sets aside and keeps the logs of shards that a restored cluster does not know. */
  async keepUnclaimed(shards: readonly string[]): Promise<void> {
    await Promise.all(shards.map((shard) => this.drop(shard, true, true)));
  }

  /**
   * Asks the cluster about every log after this process has lost its registration. It sets aside those whose
   * shards went on without their records.
   */
  async keepDisplaced(ask: (copies: readonly DiscardMessage[]) => Promise<readonly string[]>): Promise<void> {
    const copies = this.#records.all.filter(({ isEmpty }) => !isEmpty).map((log) => this.#describe(log));
    for (let at = 0; at < copies.length; at += SHARDS_PER_REQUEST)
      for (const shard of await ask(copies.slice(at, at + SHARDS_PER_REQUEST))) await this.drop(shard, true);
  }

  /** Called with every heartbeat that got a response. */
  beat(): void {
    this.#questions.beat();
    this.#report();
  }

  #describe(log: ShardLog): DiscardMessage {
    const { shard, resourceRevision, end } = log;
    const unleased = this.#catalog.isUnleased(log);
    return { shard, resourceRevision, lastEpoch: log.epochBefore(end), end, ...(unleased && { unleased }) };
  }

  #report(): void {
    const logs = [...this.#records.dropped.filter(({ kept }) => kept === true), ...this.#unlisted];
    const kept: KeptMessage = {
      copies: logs.length,
      records: logs.reduce((sum, { start = 0, end = 0 }) => sum + end - start, 0),
      shards: logs.slice(0, MAX_KEPT_SHARDS).map(({ shard }) => shard),
      ...(this.#unlisted.length > 0 && { unlisted: true }),
    };
    // A failure is ignored, since the next heartbeat sends the report again.
    this.#client.reportKept(kept).catch(() => {});
  }
}
