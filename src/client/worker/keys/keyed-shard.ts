import { EvenkeelError } from '../../../errors.ts';
import { checkWork, type OwnedShard } from '../options.ts';
import type { KeyScope, ShardValues } from './key-scope.ts';
import type { KeyedState } from './options.ts';
import { ShardKeys, type Holder, type KeysHost } from './shard-keys.ts';

export interface KeyedHost<Value> extends KeysHost<Value> {
  /** The keys of each shard that the worker has owned, by the shard's `place`. */
  readonly shards: WeakMap<object, ShardKeys<Value>>;
}

/** Gives one ownership access to its shard's keys. */
export class KeyedShard<Value> implements ShardValues {
  readonly state: KeyedState<Value> = { use: (key, work) => this.#use(key, work) };
  readonly #host: KeyedHost<Value>;
  readonly #holder: Holder;
  #opened: ShardKeys<Value> | null = null;
  #isClosed: boolean;
  #isKept = false;
  saved = Promise.resolve();
  stopWaiting = (): void => {};

  constructor(host: KeyedHost<Value>, shard: OwnedShard, scope: KeyScope | undefined) {
    this.#host = host;
    this.#holder = { shard, scope };
    // An `onActivate` that outlasts its ownership must not take the values that are kept for the next one.
    this.#isClosed = scope?.host.saveSignal.aborted === true;
    scope?.values.push(this);
    scope?.host.saveSignal.addEventListener('abort', () => this.#drop());
  }

  get keys(): ShardKeys<Value> | null {
    return this.#opened?.holder === this.#holder ? this.#opened : null;
  }

  activated(): void {
    if (!this.#isClosed) this.#open();
  }

  reload(key: string): void {
    if (!this.#isClosed) this.keys?.reload(key);
  }

  keepUnsaved(): void {
    if (!this.keys?.unsaved.length) return;
    this.#isClosed = this.#isKept = true;
    this.keys.pause();
  }

  /** Saves all values. Resolves once they are saved, `signal` has aborted, or `stopWaiting` is called. */
  async close(signal: AbortSignal): Promise<void> {
    if (signal.aborted || this.#isKept) return this.#drop();
    signal.addEventListener('abort', () => this.#drop());
    this.#isClosed = true;
    if (this.keys === null) return;
    this.saved = this.keys.close();
    await Promise.race([this.saved, new Promise<void>((resolve) => (this.stopWaiting = resolve))]);
  }

  /**
   * Returns the shard's keys, and takes over those that an earlier ownership is still saving. It is called
   * lazily, so that they stay with that ownership if `onActivate` fails.
   */
  #open(): ShardKeys<Value> {
    if (this.#opened !== null) return this.#opened;
    const place = this.#holder.scope?.host.place ?? this;
    const keys = this.#host.shards.getOrInsertComputed(place, () => new ShardKeys(this.#host, this.#holder));
    keys.open(this.#holder);
    return (this.#opened = keys);
  }

  #drop(): void {
    this.#isClosed = true;
    if (!this.#isKept) this.keys?.drop();
  }

  async #use<T>(name: string, work: (value: Value) => T | Promise<T>): Promise<T> {
    this.#checkKey(name);
    checkWork('use', work);
    this.#checkOpen();
    const keys = this.#open();
    const { scope } = this.#holder;
    const isShared = scope?.isUsedForOtherKey(name) === true;
    let key = keys.get(name) ?? null;
    if (key?.take() !== true) key = null;
    // The work never begins in the caller's own turn, whether or not the key is loaded.
    else await Promise.resolve();
    while (key === null) {
      key = await keys.acquire(name);
      this.#checkOpen();
    }
    this.#checkOpen();
    if (isShared) keys.markShared(key);
    const { changes, value } = key;
    const letGo = changes && scope?.host.holdSave();
    try {
      if (changes === null) return await work(value);
      const admitted = changes.admit();
      if (admitted !== null) await admitted;
      this.#checkOpen();
      return await changes.use(() => work(value));
    } catch (thrown) {
      key.noteFailedWork(thrown);
      throw thrown;
    } finally {
      // A close has already stopped counting the users.
      if (!this.#isClosed) key.release();
      letGo?.();
    }
  }

  #checkKey(key: string): void {
    if (typeof key !== 'string')
      throw new EvenkeelError('invalid_argument', `use: the key must be a string, not ${typeof key}`);
    if (this.keys?.get(key) === undefined && this.#holder.scope?.host.hasKey(key) === false) {
      const message = 'use: this key belongs to another shard: pass the key of the request';
      throw new EvenkeelError('invalid_argument', message);
    }
  }

  #checkOpen(): void {
    if (!this.#isClosed) return;
    const { resource, shard } = this.#holder.shard;
    throw new EvenkeelError('unavailable', `${resource}/${shard} has left this worker`, {
      reason: 'shard_left',
    });
  }
}
