import { EvenkeelError } from '../../../errors.ts';
import { asError } from '../../../platform/thrown.ts';
import { epochsFrom, searchEpochs } from './epochs.ts';
import { readExactly, ShardLog, type ShardLogHost } from './shard-log.ts';
import type { Awaitable, BrokerStorage, DroppedLog, FoundLog, LogStorage } from './storage.ts';

type LogsStorage = Pick<BrokerStorage, 'create' | 'dropped' | 'restore'>;

export interface ShardLogsOptions extends Pick<ShardLogHost, 'call'> {
  /** Returns a promise if something must be stored before the next change of a log. */
  readonly beforeChange?: () => Promise<void> | null;
  /** Called once, at the first failure of the storage, before the failed call rejects. */
  readonly onFailure?: (error: Error) => void;
}

/**
 * The logs that a broker has in use, one for each shard. After the first failure or after `close`, no log is
 * changed any more. A storage that went on after a failed write could lose the later records.
 */
export class ShardLogs {
  readonly #storage: LogsStorage;
  readonly #host: ShardLogHost;
  readonly #logs = new Map<string, ShardLog>();
  /** For each shard, the last creation, drop or restore that is under way. The next one waits for it. */
  readonly #underWay = new Map<string, Promise<unknown>>();
  #ended: Error | null = null;

  constructor(storage: LogsStorage, found: readonly Required<FoundLog>[], options: ShardLogsOptions = {}) {
    this.#storage = storage;
    this.#host = {
      call: options.call,
      beforeChange: () => {
        if (this.#ended !== null) throw this.#ended;
        return options.beforeChange?.() ?? null;
      },
      fail: (error) => {
        if (this.#ended !== null) return this.#ended;
        this.#ended = asError(error);
        options.onFailure?.(this.#ended);
        return this.#ended;
      },
    };
    for (const log of found) this.#adopt(log);
  }

  /** The shards for which the broker has a log. */
  get shards(): readonly string[] {
    return [...this.#logs.keys()];
  }

  get all(): ShardLog[] {
    return [...this.#logs.values()];
  }

  get(shard: string): ShardLog | undefined {
    return this.#logs.get(shard);
  }

  /** Whether any log has a record, apart from those set aside. */
  get hasRecords(): boolean {
    return this.all.some(({ isEmpty }) => !isEmpty);
  }

  /** The logs that are set aside, the oldest first. */
  get dropped(): readonly DroppedLog[] {
    return this.#storage.dropped ?? [];
  }

  /**
   * Returns the shard's log, and creates it if needed. A log from an earlier creation of the resource is
   * dropped first.
   */
  async openShard(shard: string, resourceRevision: number): Promise<ShardLog> {
    const known = this.#logs.get(shard);
    if (known?.resourceRevision === resourceRevision) return known;
    if (known !== undefined) await this.removeShard(shard);
    while (this.#underWay.has(shard)) await this.#underWay.get(shard);
    const raced = this.#logs.get(shard);
    if (raced !== undefined) return raced;
    const adopt = (log: LogStorage): ShardLog =>
      this.#adopt({ shard, resourceRevision, log, start: 0, end: 0, epochs: [] });
    const create = (): Awaitable<LogStorage> => this.#storage.create({ shard, resourceRevision });
    const created = this.#host.call?.(create) ?? create();
    return 'then' in created ? this.#inTurn(shard, async () => adopt(await created)) : adopt(created);
  }

  /** Drops the shard's log, as `LogStorage.drop` describes. */
  async removeShard(shard: string, keep = false, isUnclaimed = false): Promise<void> {
    const log = this.#logs.get(shard);
    if (log === undefined) return;
    this.#logs.delete(shard);
    await this.#inTurn(shard, () => log.drop(keep, isUnclaimed));
  }

  /**
   * Restores the shard's log that was set aside last, unless the shard already has a log with records.
   *
   * @param resourceRevision If given, only a log from this creation of the resource is restored.
   * @returns Whether a log was restored.
   */
  async undrop(shard: string, resourceRevision?: number): Promise<boolean> {
    const id = this.dropped.findLast(
      (each) => each.shard === shard && each.resourceRevision === (resourceRevision ?? each.resourceRevision),
    );
    if (id === undefined || this.#logs.get(shard)?.isEmpty === false) return false;
    await this.removeShard(shard);
    return this.#inTurn(shard, async () => {
      const found = await this.#storage.restore?.(id);
      if (found) this.#adopt(await withEpochs(found));
      return Boolean(found);
    });
  }

  /** Refuses further changes, and resolves once those under way have ended. */
  async close(): Promise<void> {
    this.#ended ??= new EvenkeelError('outcome_unknown', 'the broker has stopped');
    await Promise.allSettled([
      ...this.#underWay.values(),
      ...Array.from(this.#logs.values(), (log) => log.idle()),
    ]);
  }

  #adopt(found: Required<FoundLog>): ShardLog {
    const log = new ShardLog(found, this.#host);
    this.#logs.set(found.shard, log);
    return log;
  }

  async #inTurn<T>(shard: string, task: () => Promise<T>): Promise<T> {
    const turn = this.#underWay.get(shard)?.then(task) ?? task();
    this.#underWay.set(shard, turn);
    try {
      return await turn;
    } finally {
      if (this.#underWay.get(shard) === turn) this.#underWay.delete(shard);
    }
  }
}

/**
 * Completes a found log with the offsets at which its epochs begin. They are searched for if the storage does
 * not report them.
 */
export async function withEpochs(found: FoundLog): Promise<Required<FoundLog>> {
  const { shard, resourceRevision, log, start = 0, end } = found;
  const epochAt = async (offset: number): Promise<number> =>
    (await readExactly(shard, log, offset, 1))[0]?.epoch ?? 0;
  const epochs = epochsFrom(found.epochs ?? (await searchEpochs(end, epochAt, start)), start, end);
  return { shard, resourceRevision, log, start, end, epochs };
}
