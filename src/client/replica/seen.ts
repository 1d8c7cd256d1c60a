import { EvenkeelError } from '../../errors.ts';
import type { HistoryPosition } from '../../protocol/index.ts';
import type { Notes } from './notes.ts';
import { SerialQueue } from './serial-queue.ts';

/**
 * The content of the storage's note `seen`: the newest position in the cluster's history that the broker has
 * seen.
 */
export interface StoredPosition {
  readonly lineage: number;
  readonly position: HistoryPosition;
}

/**
 * Stores the last position that the broker has seen in the cluster's history. It is saved before the logs
 * change, so no record on disk is newer than the stored position.
 */
export class Seen {
  readonly #storage: Notes;
  readonly #queue = new SerialQueue();
  #newest: StoredPosition | null;
  #saved: StoredPosition | null;

  /** @throws `corrupt` */
  constructor(storage: Notes, text: string | null) {
    this.#storage = storage;
    try {
      this.#saved = JSON.parse(text ?? 'null') as StoredPosition | null;
    } catch {
      throw new EvenkeelError('corrupt', 'the note "seen" of the storage cannot be read: restore it');
    }
    this.#newest = this.#saved;
  }

  /** Returns the newest position, or `null` if that came from another lineage. */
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
