import { EvenkeelError } from '../../../errors.ts';
import type { HistoryPosition } from '../../../protocol/index.ts';
import type { BrokerStorage } from './storage.ts';
import { SerialQueue } from './serial-queue.ts';

/** The note `seen`: the newest position in the cluster's history under which the store was written. */
export interface StoredPosition {
  readonly lineage: number;
  readonly position: HistoryPosition;
}

/** Keeps the last position seen, so that no record on disk is newer than the position beside it. */
export class Seen {
  readonly #storage: BrokerStorage;
  readonly #queue = new SerialQueue();
  #newest: StoredPosition | null;
  #saved: StoredPosition | null;

  /** @throws `corrupt` */
  constructor(storage: BrokerStorage, text: string | null) {
    this.#storage = storage;
    try {
      this.#saved = JSON.parse(text ?? 'null') as StoredPosition | null;
    } catch {
      throw new EvenkeelError('corrupt', 'the note "seen" of the storage cannot be read: restore it');
    }
    this.#newest = this.#saved;
  }

  /** A position counts only in the lineage that it came from. */
  in(lineage: number | null): HistoryPosition | null {
    return this.#newest?.lineage === lineage ? this.#newest.position : null;
  }

  see(position: StoredPosition): void {
    this.#newest = position;
    this.#storage.stage?.('seen', JSON.stringify(position));
  }

  /** Returns a promise if the next change of a log must wait until the position is saved. */
  beforeChange(): Promise<void> | null {
    return this.#storage.stage === undefined ? this.flush() : null;
  }

  /** Saves the position; returns `null` if that is done already. */
  flush(): Promise<void> | null {
    if (this.#saved === this.#newest) return null;
    return this.#queue.run(async () => {
      const newest = this.#newest;
      if (this.#saved !== newest) await this.#storage.save('seen', JSON.stringify(newest));
      this.#saved = newest;
    });
  }
}
