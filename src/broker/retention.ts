import type { ReplicatedBroker } from '../client/kit/index.ts';
import type { DirectoryStorage } from './store/directory-storage.ts';
import { DELETES_PER_WRITE } from './store/stored-log.ts';

/** Keeps each copy of a broker to a size, by trimming its oldest records. */
export class Retention {
  readonly #storage: DirectoryStorage;
  readonly #maxBytes: number;
  /** The ids of the shards that are being trimmed. */
  readonly #busy = new Set<string>();

  constructor(storage: DirectoryStorage, maxBytes: number) {
    this.#storage = storage;
    this.#maxBytes = maxBytes;
  }

  enforce(broker: ReplicatedBroker): void {
    for (const { shardId, start } of broker.copies()) {
      if (this.#busy.has(shardId)) continue;
      const until = this.#storage.offsetOfLast(shardId, this.#maxBytes);
      if (until <= start) continue;
      this.#busy.add(shardId);
      // A failed trim needs no handling here, since the store stops the broker after a disk failure.
      const end = (): boolean => this.#busy.delete(shardId);
      this.#trim(broker, shardId, start, until).then(end, end);
    }
  }

  /** Trims a copy in small steps, so that appends can run in between. */
  async #trim(broker: ReplicatedBroker, shardId: string, start: number, until: number): Promise<void> {
    for (let at = start; at < until;) {
      at = Math.min(until, at + DELETES_PER_WRITE);
      if ((await broker.trimById(shardId, at)) !== at) return;
    }
  }
}
