import { EvenkeelError } from '../../../errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { describeThrown } from '../../../platform/thrown.ts';
import type { LazySignal } from '../lazy-signal.ts';
import type { OwnedShard } from '../options.ts';
import type { KeyScopeHost, PendingSaves } from './key-scope.ts';
import { KeyValue } from './key-value.ts';
import type { KeyShard, StateByKeyOptions } from './options.ts';
import { OwedSaves } from './owed-saves.ts';
import type { Room } from './room.ts';
import type { SaveQueue } from './save-queue.ts';
import { Unloading } from './unloading.ts';

/**
 * How long a call of `unload` may take for a shard that belongs to no worker, as in a program's tests, ms.
 */
const UNSCOPED_UNLOAD_MS = 10_000;

/** What all shards of one `stateByKey` share. */
export interface KeysHost<Value> extends Pick<StateByKeyOptions<Value>, 'load' | 'unload'> {
  readonly clock: Clock;
  readonly loadMs: number;
  readonly onError: (error: EvenkeelError) => void;
  readonly room: Room<Value>;
  readonly queue: SaveQueue;
}

/**
 * The ownership that currently has the values. A shard that belongs to no worker, as in a test, has no
 * `scope`.
 */
export interface Holder {
  readonly shard: OwnedShard;
  readonly scope: KeyScopeHost | undefined;
}

/**
 * Loads and unloads the values of one shard.
 *
 * When the shard has to leave, `close` saves every value. If the store does not take them, the cluster calls the move off, and
 * the worker owns the shard again at a higher epoch. That ownership reopens the values that are left. It serves them, and the
 * saves go on between the requests. Their success is how the cluster learns that the move can begin again.
 *
 * Invariants: a key has one value at a time; a value is not used while a call of `unload` for it runs.
 */
export class ShardKeys<Value> {
  readonly #host: KeysHost<Value>;
  readonly #values = new Map<string, KeyValue<Value>>();
  readonly #owed: OwedSaves<KeyValue<Value>>;
  readonly #unloadMs: number;
  #holder: Holder;
  #isOpen = true;
  #isHurried = false;
  /** Resolves or rejects the promise that `close` has returned. */
  #closing: { resolve(): void; reject(cause: unknown): void } | null = null;

  constructor(host: KeysHost<Value>, holder: Holder) {
    this.#host = host;
    this.#holder = holder;
    this.#unloadMs = holder.scope?.releaseMs ?? UNSCOPED_UNLOAD_MS;
    this.#owed = new OwedSaves(host.clock, host.queue, this.#unloadMs);
  }

  get holder(): Holder {
    return this.#holder;
  }

  get unsavedKeys(): number {
    return this.#host.unload === undefined ? 0 : this.#loaded.length;
  }

  get pendingSaves(): PendingSaves | null {
    return this.#owed.pending;
  }

  /** How long a request may wait for its key to finish unloading, or for room, ms. */
  get waitMs(): number {
    return Math.max(this.#host.loadMs, this.#unloadMs);
  }

  get(key: string): KeyValue<Value> | undefined {
    return this.#values.get(key);
  }

  load(key: string): void {
    const { clock, room, load, loadMs } = this.#host;
    const { shard, scope } = this.#holder;
    const value = new KeyValue<Value>(key, shard.epoch, clock);
    const record = scope?.loads.begin({ key, shard: shard.shard, limitMs: loadMs });
    this.#values.set(key, value);
    room.count++;
    value.load({
      limitMs: loadMs,
      call: () => load(key, this.#keyShard(value, value.done)),
      onLoaded: () => {
        record?.succeeded();
        if (value.isStale) this.#unload(value, true);
      },
      onFailed: (cause, isOwnFault) => {
        if (isOwnFault) record?.failed(cause);
        this.#forget(value);
      },
    });
  }

  /** Records that work begins on a value, which keeps it loaded. */
  take(value: KeyValue<Value>): void {
    value.users++;
    this.#host.room.unmarkIdle(value);
    if (!this.#owed.has(value)) value.stopUnloading();
  }

  /** Records that work on a value has returned. The last user makes the value idle, or starts its unload. */
  giveBack(value: KeyValue<Value>): void {
    if (--value.users > 0 || value.done.isAborted) return;
    if (value.isStale || this.#owed.has(value)) this.#unload(value, value.isStale);
    else this.#host.room.markIdle(value, (isUrgent) => this.#unload(value, isUrgent));
  }

  /** Unloads the value of a key once its work has returned, so that the next use loads it again. */
  reload(key: string): void {
    const { scope } = this.#holder;
    const own = this.#values.get(key);
    if (own !== undefined) own.isDistrusted = true;
    // A load under way is marked stale too, since it may have read the store before the change that prompted
    // the reload.
    if (own?.isLoaded === false) own.isStale = true;
    for (const value of this.#loaded) {
      if (value.isStale || (value.key !== key && !value.isShared)) continue;
      value.isStale = true;
      this.#host.room.markLeaving(value);
      if (value.users === 0) this.#unload(value, true);
      // Work that keeps its value, such as an open socket, ends only with its shard. So the whole shard is
      // reloaded if the value is still in use after `handOverMs`.
      else value.timer.set(() => value.users > 0 && scope?.reloadShard(), scope?.handOverMs ?? 0);
    }
  }

  failLoads(): void {
    const message = 'the load was given up, because this worker cannot load keys and the shard is leaving';
    for (const value of this.#values.values())
      value.failLoad?.(new EvenkeelError('unavailable', message, { reason: 'shard_left' }));
  }

  hurry(): void {
    if (this.#isHurried) return;
    this.#isHurried = true;
    for (const { unloading } of this.#owed.values) unloading?.callNow();
  }

  /** Saves all values. Resolves once all are saved, or another ownership has reopened them. */
  close(): Promise<void> {
    this.#stopUse();
    this.#owed.begin(this.#values.values());
    if (this.#owed.isEmpty) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#closing = { resolve, reject };
      for (const value of this.#owed.values) this.#unload(value, this.#isHurried);
    });
  }

  reopen(holder: Holder): void {
    this.#holder = holder;
    this.#isOpen = true;
    this.#isHurried = false;
    this.#host.room.count += this.#values.size;
    this.#closing?.resolve();
  }

  /** Forgets all values without a save, because another worker may own the shard. */
  drop(): void {
    this.#stopUse();
    for (const value of this.#values.values()) this.#forget(value);
  }

  get #loaded(): KeyValue<Value>[] {
    return [...this.#values.values()].filter(({ isLoaded }) => isLoaded);
  }

  /**
   * Closes the values to further use, and stops counting their users. A value that is still loading has no
   * changes, and is dropped.
   */
  #stopUse(): void {
    const { room } = this.#host;
    if (!this.#isOpen) return;
    this.#isOpen = false;
    room.count -= this.#values.size;
    for (const value of this.#values.values()) {
      room.unmarkIdle(value);
      value.users = 0;
      if (value.isLoaded) value.wakeWaiters();
      else this.#forget(value);
    }
    room.stopTimerIfUnneeded();
    this.#holder.scope?.loads.forgetShard(this.#holder.shard.shard);
  }

  /**
   * Starts to unload a value.
   * @param isUrgent Whether a request waits for the unload, so that it skips the queue.
   */
  #unload(value: KeyValue<Value>, isUrgent: boolean): void {
    const { clock, queue, unload } = this.#host;
    if (unload === undefined) return this.#forget(value);
    value.unloading ??= new Unloading({
      clock,
      queue,
      limitMs: this.#unloadMs,
      mayCall: () => value.users === 0,
      call: async (aborted) => {
        // This yields first, so that the program's `unload` does not run inside the queue's loop.
        await Promise.resolve();
        this.#holder.scope?.checkLease();
        if (!value.done.isAborted) await unload(value.key, value.value, this.#keyShard(value, aborted));
      },
      onSaved: () => this.#forget(value),
      onFailed: (cause, forMs) => this.#unloadFailed(value, cause, forMs),
    });
    if (isUrgent) value.unloading.callNow();
    else value.unloading.enqueue();
  }

  /**
   * Decides what becomes of a value whose `unload` has failed.
   * @param forMs The time since the first call of `unload` for the value.
   */
  #unloadFailed(value: KeyValue<Value>, cause: unknown, forMs: number): void {
    const isOverdue = this.#isOpen && forMs >= this.#unloadMs;
    // A value that was only reloaded as a precaution is served again, in preference to losing it.
    if (isOverdue && !value.isDistrusted) value.isStale = false;
    if (!this.#isOpen && this.#holder.scope === undefined) {
      // Without a worker nothing would ever end the retries, so `close` rejects.
      this.#closing?.reject(cause);
      this.#forget(value);
    } else if (isOverdue && value.isDistrusted) {
      this.#report('which is loaded again all the same, so state may be lost', cause);
      this.#forget(value);
    } else if (this.#owed.has(value) || !value.isStale) {
      // An idle value that cannot be saved would also block a move, so it is reported to the cluster now.
      if (!this.#owed.has(value)) this.#report('which stays loaded', cause);
      this.#owed.failed(value, describeThrown(cause), forMs);
    }
    value.wakeWaiters();
  }

  #report(consequence: string, cause: unknown): void {
    const { resource, shard } = this.#holder.shard;
    const message = `unload has failed for a key of ${resource}/${shard}, ${consequence}: ${describeThrown(cause)}`;
    const error = Object.assign(new EvenkeelError('internal', message, { resource, shard }), { cause });
    queueMicrotask(() => this.#host.onError(error));
  }

  #forget(value: KeyValue<Value>): void {
    const { room } = this.#host;
    if (this.#values.get(value.key) !== value) return;
    this.#values.delete(value.key);
    if (this.#isOpen) room.count--;
    room.unmarkIdle(value);
    this.#owed.delete(value);
    value.forget();
    if (this.#owed.isEmpty) this.#closing?.resolve();
  }

  #keyShard({ epoch }: KeyValue<Value>, aborted: LazySignal): KeyShard {
    const { resource, shard } = this.#holder.shard;
    return {
      resource,
      shard,
      epoch,
      get signal() {
        return aborted.signal;
      },
    };
  }
}
