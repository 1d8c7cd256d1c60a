import type { KeyValueStore, StoreOperation } from '../platform/disk/disk.ts';
import { asError } from '../platform/thrown.ts';

/**
 * A store that writes nothing after its first failure. LevelDB may confirm a write that follows a failed one and lose
 * it, so a write under way at that moment fails too.
 */
export class GuardedStore implements KeyValueStore {
  readonly #store: KeyValueStore;
  #failure: Error | null = null;

  constructor(store: KeyValueStore) {
    this.#store = store;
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
      await this.#store.write(operations);
    } catch (error) {
      this.fail(error);
    }
    this.check();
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
