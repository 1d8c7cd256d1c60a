import type { KeyRange, KeyValueStore, StoreOperation } from '../platform/disk/disk.ts';
import { asError } from '../platform/thrown.ts';
import type { LossWatch } from './loss-watch.ts';

/**
 * A store that writes nothing after its first failure. LevelDB may confirm a write that follows a failed one
 * and then lose it, so a write under way at that moment fails too.
 *
 * Once the store's files are lost, writes neither succeed nor fail. `LossWatch` explains why.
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
    if (!this.isWritable) return this.refuse();
    try {
      await this.#store.write(operations);
    } catch (error) {
      this.fail(error);
    }
    if (!this.isWritable) return this.refuse();
  }

  get isWritable(): boolean {
    return this.#failure === null && this.#loss?.isLost !== true;
  }

  /**
   * Refuses a write: it throws the first failure, or waits for ever if the files are lost. It checks the
   * files first, since a failed write may be the first sign of their loss.
   */
  async refuse(): Promise<never> {
    if (this.#loss !== undefined && (await this.#loss.check()) !== null) await this.#loss.hold();
    throw this.#failure ?? new Error('the store is writable');
  }

  reclaim(range: KeyRange): void {
    this.#store.reclaim?.(range);
  }

  /** Refuses all writes from now on. */
  fail(error: unknown): void {
    this.#failure ??= asError(error);
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}
