import { EvenkeelError } from '../../../errors.ts';
import { checkWork, type OwnedShard } from '../options.ts';
import type { KeyScope, PendingSaves, ShardValues } from './key-scope.ts';
import type { KeyValue } from './key-value.ts';
import type { KeyedState } from './options.ts';
import { ShardKeys, type Holder, type KeysHost } from './shard-keys.ts';

export interface KeyedHost<Value> extends KeysHost<Value> {
  /** The values that an earlier ownership is still saving, keyed by the shard's `place`. */
  readonly closing: WeakMap<object, ShardKeys<Value>>;
}

/** Gives one ownership access to its shard's values. */
export class KeyedShard<Value> implements ShardValues {
  readonly state: KeyedState<Value> = { use: (key, work) => this.#use(key, work) };
  readonly #host: KeyedHost<Value>;
  readonly #scope: KeyScope | undefined;
  readonly #holder: Holder;
  #opened: ShardKeys<Value> | null = null;
  #isClosed = false;
  saved = Promise.resolve();
  stopWaiting = (): void => {};

  constructor(host: KeyedHost<Value>, shard: OwnedShard, scope: KeyScope | undefined) {
    this.#host = host;
    this.#scope = scope;
    this.#holder = { shard, scope: scope?.host };
    scope?.values.push(this);
    scope?.host.saveSignal.addEventListener('abort', () => this.#drop());
  }

  get unsavedKeys(): number {
    return this.#ownKeys?.unsavedKeys ?? 0;
  }

  get pendingSaves(): PendingSaves | null {
    return this.#ownKeys?.pendingSaves ?? null;
  }

  activated(): void {
    if (!this.#isClosed) this.#open();
  }

  failLoads(): void {
    this.#ownKeys?.failLoads();
  }

  hurry(): void {
    this.#ownKeys?.hurry();
  }

  reload(key: string): void {
    if (!this.#isClosed) this.#ownKeys?.reload(key);
  }

  isInUse(key: string): boolean {
    const value = this.#ownKeys?.get(key);
    return value !== undefined && (value.users > 0 || !value.isLoaded);
  }

  /** Saves all values. Resolves once they are saved, `signal` has aborted, or `stopWaiting` is called. */
  async close(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return this.#drop();
    signal.addEventListener('abort', () => this.#drop());
    this.#isClosed = true;
    const [keys, place, { closing }] = [this.#ownKeys, this.#scope?.host.place, this.#host];
    if (keys === null) return;
    if (place !== undefined) closing.set(place, keys);
    this.saved = keys.close();
    await Promise.race([this.saved, new Promise<void>((resolve) => (this.stopWaiting = resolve))]);
  }

  /** The shard's values, or `null` if a later ownership has taken them over. */
  get #ownKeys(): ShardKeys<Value> | null {
    return this.#opened?.holder === this.#holder ? this.#opened : null;
  }

  /**
   * Returns the shard's values, and takes over those that an earlier ownership is still saving. It is called
   * lazily, so that they stay with that ownership if `onActivate` fails.
   */
  #open(): ShardKeys<Value> {
    if (this.#opened !== null) return this.#opened;
    const place = this.#scope?.host.place;
    const left = place && this.#host.closing.get(place);
    if (place !== undefined) this.#host.closing.delete(place);
    left?.reopen(this.#holder);
    return (this.#opened = left ?? new ShardKeys(this.#host, this.#holder));
  }

  #drop(): void {
    this.#isClosed = true;
    this.#ownKeys?.drop();
  }

  async #use<T>(key: string, work: (value: Value) => T | Promise<T>): Promise<T> {
    this.#checkKey(key);
    checkWork('use', work);
    this.#checkOpen();
    const keys = this.#open();
    const isShared = this.#scope?.isUsedForOtherKey(key) === true;
    const value = await this.#acquire(keys, key);
    value.isShared ||= isShared;
    try {
      this.#checkOpen();
      return await work(value.value);
    } finally {
      // After the shard has closed, the value is not given back, since the close has already reset its count
      // of users.
      if (!this.#isClosed) keys.giveBack(value);
    }
  }

  /** Returns the value of a key once it can be used, and counts the caller among its users. */
  async #acquire(keys: ShardKeys<Value>, key: string): Promise<KeyValue<Value>> {
    const { clock, room } = this.#host;
    let endMs: number | undefined;
    for (let value = keys.get(key); ; value = keys.get(key)) {
      this.#checkOpen();
      if (value?.isUsable === true) {
        keys.take(value);
        return value;
      }
      endMs ??= clock.now() + keys.waitMs;
      if (value === undefined && room.isFull) await room.makeRoom(endMs);
      else if (value === undefined) keys.load(key);
      else if (!value.isLoaded) await value.loading;
      else if (!(await value.untilChanged(endMs - clock.now()))) {
        const message = `this key of ${this.#name} cannot be used, because its unload does not end`;
        throw new EvenkeelError('deadline_exceeded', message, { reason: 'unloading' });
      }
    }
  }

  #checkKey(key: string): void {
    if (typeof key !== 'string')
      throw new EvenkeelError('invalid_argument', `use: the key must be a string, not ${typeof key}`);
    if (this.#ownKeys?.get(key) === undefined && this.#scope?.host.hasKey(key) === false) {
      const message = 'use: this key belongs to another shard: pass the key of the request';
      throw new EvenkeelError('invalid_argument', message);
    }
  }

  #checkOpen(): void {
    if (this.#isClosed)
      throw new EvenkeelError('unavailable', `${this.#name} has left this worker`, { reason: 'shard_left' });
  }

  get #name(): string {
    const { resource, shard } = this.#holder.shard;
    return `${resource}/${shard}`;
  }
}
