import type { BrokerStorage, FoundLog, LogId, LogStorage, StoredRecord } from '../../../src/client/index.ts';

interface Kept extends LogId {
  records: StoredRecord[];
  synced: StoredRecord[];
}

/** A storage with only the required methods and `sync`. When it is opened again, it has only what was synced. */
export class MemoryStorage implements BrokerStorage {
  readonly logs = new Map<string, Kept>();
  readonly notes = new Map<string, string>();
  /** What was called, in order. */
  readonly calls: string[] = [];
  failure: Error | null = null;

  open(): FoundLog[] {
    return Array.from(this.logs.values(), (kept) => {
      kept.records = [...kept.synced];
      const { shard, resourceRevision, records } = kept;
      return { shard, resourceRevision, end: records.length, log: this.#logOf(kept) };
    });
  }

  async create(id: LogId): Promise<LogStorage> {
    const kept = { ...id, records: [], synced: [] };
    this.logs.set(id.shard, kept);
    return this.#logOf(kept);
  }

  load(name: string): string | undefined {
    return this.notes.get(name);
  }

  save(name: string, text: string): void {
    this.calls.push(`save ${name}`);
    this.notes.set(name, text);
  }

  #logOf(kept: Kept): LogStorage {
    return {
      append: (records) => {
        this.calls.push('append');
        kept.records.push(...records);
      },
      read: (from, count) => kept.records.slice(from, from + count),
      truncate: (end) => kept.records.splice(end),
      sync: () => {
        if (this.failure !== null) throw this.failure;
        kept.synced = [...kept.records];
      },
      drop: () => this.logs.delete(kept.shard),
    };
  }
}
