import { EvenkeelError } from '../../errors.ts';
import { createSystemClock, type Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { describeThrown } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import {
  checkOptions,
  FUNCTION,
  OBJECT,
  required,
  wholeNumber,
  type Rules,
} from '../connecting/option-checks.ts';
import { LazySignal } from './lazy-signal.ts';
import { checkWork, type ActiveShard, type OwnedShard } from './options.ts';
import { scopeOf, type ShardScope } from './scopes.ts';

/** The shard of a key, as `load` and `unload` get it. Its `signal` aborts when the value is unloaded, or the shard is lost. */
export type KeyShard = Pick<OwnedShard, 'resource' | 'shard' | 'epoch' | 'signal'>;

/** What `stateByKey` takes. */
export interface StateByKeyOptions<Value> {
  /** Loads a key at its first use. Claim it with the `epoch`, so that the store can refuse the writes of earlier owners. */
  readonly load: (key: string, shard: KeyShard) => Value | Promise<Value>;
  /**
   * Saves or frees a value that is idle, or whose shard leaves. If it throws for an idle value, that stays loaded. It is not
   * called once the worker has lost the shard, because it could overwrite what the next owner has saved.
   */
  readonly unload?: ((key: string, value: NoInfer<Value>, shard: KeyShard) => unknown) | undefined;
  /** How long a value stays loaded after its last use, ms; 60,000 by default. */
  readonly idleMs?: number | undefined;
  /** The most values in the worker; 10,000 by default. The one that has been idle longest makes room. */
  readonly maxKeys?: number | undefined;
  /** Gets the failures of `unload` for idle values. By default they are written to standard error. */
  readonly onError?: ((error: EvenkeelError) => void) | undefined;
  /** Replaces the system's clock. */
  readonly clock?: Clock | undefined;
}

/** The state of a shard under `stateByKey`. */
export interface KeyedState<Value> {
  /**
   * Calls `work` with the value of a key, which stays loaded until the work has returned. Calls run concurrently.
   *
   * @throws what `load` or `work` throws; `overloaded` if `maxKeys` values are in use; `unavailable` if the shard has left;
   *   `invalid_argument` for a key of another shard
   */
  use<T>(key: string, work: (value: Value) => T | Promise<T>): Promise<T>;
}

const RULES: Rules<StateByKeyOptions<unknown>> = {
  load: required(FUNCTION),
  unload: FUNCTION,
  idleMs: wholeNumber(1, 7 * 86_400_000),
  maxKeys: wholeNumber(1),
  onError: FUNCTION,
  clock: OBJECT,
};

/**
 * Returns the handlers for a service that loads each key at its first use: `onActivate`, and with `unload` also `onDeactivate`.
 *
 * @example
 * const worker = await joinCluster({ id, resources, ...stateByKey({ load: (key, { epoch }) => claimCart(key, epoch) }) });
 * await worker.run('carts', key, ({ state }) => state.use(key, (cart) => cart.add(item)));
 */
export function stateByKey<Value>(options: StateByKeyOptions<Value>): {
  /** Gives a shard its state, in which no key is loaded yet. */
  readonly onActivate: (shard: OwnedShard) => KeyedState<Value>;
  /** Unloads the keys of a shard that leaves. */
  readonly onDeactivate?: (shard: ActiveShard<string, KeyedState<Value>>) => Promise<void>;
} {
  checkOptions('stateByKey', options, RULES);
  const values = new Values(options);
  return {
    onActivate: (shard) => values.open(shard),
    ...(options.unload && {
      onDeactivate: ({ state, signal }) => values.close(state as Shard<Value>, signal),
    }),
  };
}

interface Shard<Value> extends KeyedState<Value> {
  readonly scope: ShardScope | undefined;
  readonly owned: OwnedShard;
  readonly entries: Map<string, Entry<Value>>;
  isClosed: boolean;
}

interface Entry<Value> {
  readonly key: string;
  readonly shard: Shard<Value>;
  readonly value: Promise<Value>;
  readonly done: LazySignal;
  isLoaded: boolean;
  users: number;
}

/** The values of all shards. Invariant: a key is not loaded again, or used, before its `unload` has returned. */
class Values<Value> {
  readonly #options: StateByKeyOptions<Value>;
  readonly #clock: Clock;
  readonly #timer: ResettableTimer;
  /** When each is to be unloaded, ms; the earliest first. */
  readonly #idle = new Map<Entry<Value>, number>();
  /** Each resolves with whether the value is gone. */
  readonly #evictions = new Map<Entry<Value>, Promise<boolean>>();
  #count = 0;

  constructor(options: StateByKeyOptions<Value>) {
    this.#options = options;
    this.#clock = options.clock ?? createSystemClock();
    this.#timer = new ResettableTimer(this.#clock);
  }

  open(owned: OwnedShard): Shard<Value> {
    const scope = scopeOf(owned);
    const shard: Shard<Value> = {
      scope,
      owned,
      entries: new Map(),
      isClosed: false,
      use: (key, work) => this.#use(shard, key, work),
    };
    scope?.saveSignal.addEventListener('abort', () => this.#drop(shard));
    return shard;
  }

  /** One key that fails keeps no other from being saved. A value that is still loading has no changes, and is dropped. */
  async close(shard: Shard<Value>, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return this.#drop(shard);
    signal.addEventListener('abort', () => this.#drop(shard));
    this.#retire(shard);
    const unloads = [...shard.entries.values()]
      .filter(({ isLoaded }) => isLoaded)
      .map(async (entry) => (await this.#evictions.get(entry)) === true || this.#unload(entry));
    for (const result of await Promise.allSettled(unloads))
      if (result.status === 'rejected') throw result.reason;
  }

  /** Ends the use of a shard. Its values no longer count, and are left to `close`. */
  #retire(shard: Shard<Value>): void {
    if (shard.isClosed) return;
    shard.isClosed = true;
    this.#count -= shard.entries.size;
    for (const entry of shard.entries.values()) this.#idle.delete(entry);
    if (this.#idle.size === 0) this.#timer.clear();
  }

  /** Another worker may own the shard. */
  #drop(shard: Shard<Value>): void {
    this.#retire(shard);
    for (const entry of shard.entries.values()) this.#forget(entry);
  }

  async #use<T>(shard: Shard<Value>, key: string, work: (value: Value) => T | Promise<T>): Promise<T> {
    if (typeof key !== 'string')
      throw new EvenkeelError('invalid_argument', `use: the key must be a string, not ${typeof key}`);
    checkWork('use', work);
    if (!shard.entries.has(key) && shard.scope?.hasKey(key) === false)
      throw new EvenkeelError(
        'invalid_argument',
        'use: this key belongs to another shard: pass the key of the request',
      );
    for (let wait = this.#waitFor(shard, key); wait !== undefined; wait = this.#waitFor(shard, key))
      await wait;
    const entry = shard.entries.get(key) ?? this.#load(shard, key);
    this.#idle.delete(entry);
    entry.users++;
    try {
      const value = await entry.value;
      entry.isLoaded = true;
      checkOpen(shard);
      return await work(value);
    } finally {
      if (!entry.isLoaded) this.#forget(entry);
      else if (--entry.users === 0) this.#markIdle(entry);
    }
  }

  /** Returns what must end before a key can be used: its own eviction, or one that makes room. */
  #waitFor(shard: Shard<Value>, key: string): Promise<unknown> | undefined {
    checkOpen(shard);
    const { maxKeys = 10_000 } = this.#options;
    const entry = shard.entries.get(key);
    if (entry !== undefined) return this.#evictions.get(entry);
    return this.#count < maxKeys ? undefined : this.#makeRoom(maxKeys);
  }

  async #makeRoom(maxKeys: number): Promise<void> {
    const [oldest] = this.#idle.keys();
    const [underWay] = this.#evictions.values();
    if ((await (oldest === undefined ? underWay : this.#evict(oldest))) === true) return;
    const message = `${maxKeys} keys are loaded (maxKeys), and they are in use or fail to unload`;
    throw new EvenkeelError('overloaded', message, { reason: 'too_many_keys' });
  }

  #load(shard: Shard<Value>, key: string): Entry<Value> {
    const done = new LazySignal();
    const value = Promise.resolve().then(() => this.#options.load(key, keyShard(shard, done)));
    const entry = { key, shard, value, done, isLoaded: false, users: 0 };
    shard.entries.set(key, entry);
    this.#count++;
    return entry;
  }

  async #unload({ key, value, shard, done }: Entry<Value>): Promise<void> {
    const loaded = await value;
    shard.scope?.checkLease();
    if (!done.isAborted) await this.#options.unload?.(key, loaded, keyShard(shard, done));
  }

  #forget(entry: Entry<Value>): void {
    const { entries, isClosed } = entry.shard;
    if (entries.get(entry.key) === entry && entries.delete(entry.key) && !isClosed) this.#count--;
    entry.done.abort();
  }

  #markIdle(entry: Entry<Value>): void {
    const { idleMs = 60_000 } = this.#options;
    if (entry.shard.isClosed) return;
    this.#idle.set(entry, this.#clock.now() + idleMs);
    if (!this.#timer.isSet) this.#timer.set(() => this.#evictDue(), idleMs);
  }

  #evictDue(): void {
    const nowMs = this.#clock.now();
    for (const [entry, dueMs] of this.#idle) {
      if (dueMs > nowMs) return this.#timer.set(() => this.#evictDue(), dueMs - nowMs);
      unawaited(this.#evict(entry));
    }
  }

  #evict(entry: Entry<Value>): Promise<boolean> {
    const eviction = this.#tryUnload(entry);
    this.#idle.delete(entry);
    this.#evictions.set(entry, eviction);
    return eviction;
  }

  async #tryUnload(entry: Entry<Value>): Promise<boolean> {
    const { onError = print } = this.#options;
    try {
      await this.#unload(entry);
      this.#forget(entry);
      return true;
    } catch (cause) {
      const { resource, shard } = entry.shard.owned;
      const message = `unload has failed for a key of ${resource}/${shard}, which stays loaded: ${describeThrown(cause)}`;
      queueMicrotask(() =>
        onError(Object.assign(new EvenkeelError('internal', message, { resource, shard }), { cause })),
      );
      this.#markIdle(entry);
      return false;
    } finally {
      this.#evictions.delete(entry);
    }
  }
}

function keyShard({ owned: { resource, shard, epoch } }: Shard<unknown>, done: LazySignal): KeyShard {
  return {
    resource,
    shard,
    epoch,
    get signal() {
      return done.signal;
    },
  };
}

function checkOpen({ isClosed, owned: { resource, shard } }: Shard<unknown>): void {
  if (isClosed)
    throw new EvenkeelError('unavailable', `${resource}/${shard} has left this worker`, {
      reason: 'shard_left',
    });
}

function print({ message }: EvenkeelError): void {
  process.stderr.write(`evenkeel: ${message}\n`);
}
