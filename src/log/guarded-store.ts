import type { KeyRange, KeyValueStore, StoreOperation } from '../platform/disk/disk.ts';
import { asError } from '../platform/thrown.ts';
import type { LossWatch } from './loss-watch.ts';

/**
 * A store that writes nothing after its first failure. LevelDB may confirm a write that follows a failed one and lose
 * it, so a write under way at that moment fails too.
 *
 * Once the store's files are lost, writes neither succeed nor fail: `LossWatch` says why.
 */
export class GuardedStore implements KeyValueStore {
  readonly #store: KeyValueStore;
  readonly #loss: LossWatch | undefined;
  #failure: Error | null = null;

  constructor(store: KeyValueStore, loss?: LossWatch) {
    this.#store = store;
    this.#loss = loss;
  }

  get(key: Uint8Array): Promise<Uint8Array | null> {
    return this.#store.get(key);
  }

  range(options: Parameters<KeyValueStore['range']>[0]): Promise<[Uint8Array, Uint8Array][]> {
    return this.#store.range(options);
  }

  async write(operations: readonly StoreOperation[]): Promise<void> {
    this.check();
    try {
      if (this.#loss?.isLost !== true) await this.#store.write(operations);
    } catch (error) {
      this.fail(error);
      // A write that needs a new file may be the first sign that the directory is gone.
      if (this.#loss !== undefined) await this.#loss.check();
    }
    if (this.#loss?.isLost === true) await this.#loss.hold();
    this.check();
  }

  reclaim(range: KeyRange): void {
    this.#store.reclaim?.(range);
  }

  /** Throws the first failure, if there was one. */
  check(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  /** Refuses all writes from now on. */
  fail(error: unknown): void {
    this.#failure ??= asError(error);
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}
