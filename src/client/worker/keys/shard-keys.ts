import { EvenkeelError } from '../../../errors.ts';
import { describeThrown } from '../../../platform/thrown.ts';
import type { OwnedShard } from '../options.ts';
import { Changes } from './changes.ts';
import type { KeyScope, PendingSaves } from './key-scope.ts';
import { keyText } from './key-text.ts';
import { Key, type KeyHome } from './key.ts';
import { PATIENCE_MS, type KeyTools } from './key-tools.ts';
import type { Call } from './open-calls.ts';
import type { KeyCall, StateByKeyOptions } from './options.ts';
import { OwedSaves } from './owed-saves.ts';

/** What stands for `handOverMs` and `saveMs` if a shard belongs to no worker, as in a program's tests, ms. */
const UNSCOPED_RELEASE_MS = 10_000;

/** What all shards of one `stateByKey` share. */
export interface KeysHost<Value>
  extends KeyTools, Pick<StateByKeyOptions<Value>, 'load' | 'save' | 'unload'> {
  readonly onError: (error: EvenkeelError) => void;
}

/** The ownership that has the keys. A shard that belongs to no worker, as in a test, has no `scope`. */
export interface Holder {
  readonly shard: OwnedShard;
  readonly scope: KeyScope | undefined;
}

/**
 * The keys of one shard on one worker. They outlast an ownership, and so do their open calls.
 *
 * When the shard has to leave, `close` saves every value. If the store does not take them, the cluster calls
 * the move off, and the next ownership opens the values that are left. It serves them, and the saves go on
 * between the requests. Their success is how the cluster learns that the move can begin again.
 */
export class ShardKeys<Value> implements KeyHome<Value> {
  readonly tools: KeysHost<Value>;
  holder: Holder;
  isPaused = false;
  readonly #keys = new Map<string, Key<Value>>();
  readonly #owed: OwedSaves<Value>;
  readonly #releaseMs: number;
  /** The keys that a request for another key has used. A `reload()` of any key may mean them. */
  readonly #shared = new WeakSet<Key<Value>>();
  /** The keys that `reload()` has named. They are dropped even if they cannot be unloaded. */
  readonly #distrusted = new WeakSet<Key<Value>>();
  /** The keys that an operator has last given up, and when. */
  #discarded = { names: new Set<string>(), atMs: 0 };
  #isOpen = false;
  #isHurried = false;
  /** Resolves or rejects the promise that `close` has returned. */
  #closing: { resolve(): void; reject(cause: unknown): void } | null = null;

  constructor(host: KeysHost<Value>, holder: Holder) {
    this.tools = host;
    this.holder = holder;
    this.#releaseMs = holder.scope?.host.releaseMs ?? UNSCOPED_RELEASE_MS;
    this.#owed = new OwedSaves({
      clock: host.clock,
      patienceMs: this.#releaseMs,
      lastSavedAtMs: () => host.queue?.lastSavedAtMs ?? 0,
      isStopping: () => this.holder.scope?.host.saves.isStopping === true,
      isUnproven: () => this.#isUnproven,
      onStuck: (saves) => this.holder.scope?.host.onStuck(saves),
    });
  }

  /** The keys whose changes would be lost if the shard were lost now. */
  get unsaved(): Key<Value>[] {
    return this.#loaded.filter(({ changes }) => changes?.isUnsaved === true);
  }

  get hasValues(): boolean {
    for (const { hasValue } of this.#keys.values()) if (hasValue) return true;
    return false;
  }

  get isTroubled(): boolean {
    return this.tools.queue?.isTroubled === true;
  }

  get pendingSaves(): PendingSaves | null {
    return this.#owed.pending;
  }

  get lastChanceMs(): number | null {
    return !this.#isOpen && this.holder.scope?.host.saves.isLastCall === true ? this.#releaseMs : null;
  }

  get longestSaveMs(): number {
    return this.holder.scope?.host.saves.longestInStopMs ?? 0;
  }

  get(name: string): Key<Value> | undefined {
    return this.#keys.get(name);
  }

  /** Takes one step towards the use of a key. Resolves with the key once the caller is among its users. */
  async acquire(name: string): Promise<Key<Value> | null> {
    const { room, loadMs } = this.tools;
    const unloadMs = loadMs && Math.max(loadMs, this.#releaseMs);
    if (!this.#keys.has(name) && room.isFull) {
      await room.makeRoom(unloadMs ?? PATIENCE_MS);
      return null;
    }
    const key = this.#keys.get(name) ?? this.#add(name);
    const granted = key.wait(key.hasValue ? unloadMs : loadMs);
    // A value that only waits for its turn to be saved is now in demand.
    if (key.isIdle) key.advance();
    return (await granted) ? key : null;
  }

  markShared(key: Key<Value>): void {
    this.#shared.add(key);
  }

  /** Unloads the value of a key once its work has returned, so that the next use loads it again. */
  reload(name: string): void {
    const own = this.#keys.get(name);
    if (own !== undefined) this.#distrusted.add(own);
    // A load under way is stale too, since it may have read the store before the change that prompted the reload.
    const stale = [...this.#keys.values()].filter((key) => key === own || this.#shared.has(key));
    for (const key of stale) {
      key.isStale = true;
      if (key.hasValue) this.tools.room.markLeaving(key);
      key.advance();
    }
    // Work that keeps its value, such as an open socket, ends only with its shard.
    const isHeld = (): boolean => stale.some((key) => key.isStale && key.users > 0);
    if (isHeld()) this.holder.scope?.host.reloadShardIf(isHeld);
  }

  failKeyLoads(): void {
    const message = 'the load was given up, because this worker cannot load keys and the shard is leaving';
    const error = new EvenkeelError('unavailable', message, { reason: 'shard_left' });
    for (const key of this.#keys.values()) key.failLoad(error);
  }

  saveChanges(): void {
    if (this.#isOpen) for (const { changes } of this.#loaded) changes?.saveSoon();
  }

  saveInDanger(): void {
    if (this.#isOpen) for (const { changes } of this.#loaded) changes?.saveInDanger();
  }

  saveAtOnce(): void {
    if (this.#isOpen) for (const { changes } of this.#loaded) changes?.saveAtOnce();
  }

  hurry(): void {
    if (this.#isHurried) return;
    this.#isHurried = true;
    for (const key of this.#owed.keys) {
      key.changes?.hurry();
      key.evict('now');
    }
  }

  /**
   * Gives up the values that fail to be saved, as an operator has asked. The order holds for a while, because
   * a key that is in demand is loaded again before its shard has moved.
   */
  discard(): void {
    const isFailing = (key: Key<Value>): boolean => key.failure !== null || key.stalledMs >= this.#releaseMs;
    const failing = this.#owed.keys.filter(isFailing);
    this.#discarded = { names: new Set(failing.map(({ name }) => name)), atMs: this.tools.clock.now() };
    // A key that is in use is dropped in the next hand-over, which it must no longer hold up.
    for (const key of failing) {
      if (key.users === 0) this.#discard(key);
      else this.#owed.delete(key);
    }
  }

  get isDiscarding(): boolean {
    const { names, atMs } = this.#discarded;
    return names.size > 0 && this.tools.clock.now() - atMs < PATIENCE_MS;
  }

  open(holder: Holder): void {
    this.holder = holder;
    this.#isOpen = true;
    this.isPaused = false;
    this.#isHurried = false;
    for (const key of this.#loaded) this.tools.room.add(key);
    this.#closing?.resolve();
  }

  /** Saves all values. Resolves once all are saved, or another ownership has opened them. */
  close(): Promise<void> {
    this.#stopUse();
    if (this.isPaused) for (const key of this.#loaded) key.close();
    this.isPaused = false;
    this.#owed.awaitHandOver(this.#loaded);
    if (this.#owed.isEmpty) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#closing = { resolve, reject };
      for (const key of this.#owed.keys) key.advance();
    });
  }

  /** Keeps the values, but saves none until the next `close`, because another worker may own the shard. */
  pause(): void {
    if (this.isPaused) return;
    this.isPaused = true;
    this.#isHurried = false;
    this.#stopUse();
    for (const key of this.#owed.keys) this.#owed.delete(key);
    for (const key of this.#loaded) key.pause();
    this.#closing?.resolve();
  }

  /** Forgets all values without a save. */
  drop(): void {
    this.#stopUse();
    for (const key of this.unsaved) this.holder.scope?.host.saves.noteLost(key);
    for (const key of this.#keys.values()) key.drop();
  }

  changesOf(key: Key<Value>): Changes | null {
    const { tools } = this;
    if (tools.queue === null) return null;
    return new Changes(key, {
      tools,
      save: (call, sequence) => this.#save(key, call, sequence),
      isUrgent: () => this.#isUnproven,
      isHurried: () => this.#isHurried,
      hasRequest: () => (this.holder.scope?.requestsFor(key.name) ?? 0) > 0,
      onSaved: () => this.#saved(key),
      onFailed: (call, cause) => {
        key.noteFailure(call, cause);
        this.onSaveFailed(key, cause);
      },
    });
  }

  async load(key: Key<Value>, call: Call, sequence: number): Promise<Value> {
    const { shard, scope } = this.holder;
    const { load, loadMs } = this.tools;
    const record = scope?.host.loads.begin({ key: key.name, shard: shard.shard, limitMs: loadMs });
    // This yields first, so that the program's code does not run in the middle of a step of the key.
    await Promise.resolve();
    try {
      const value = await load(key.name, this.#describe(key, call, sequence));
      record?.returned(!key.isGone);
      return value;
    } catch (cause) {
      record?.threw(cause, !key.isGone);
      throw cause;
    }
  }

  async unload(key: Key<Value>, call: Call, sequence: number): Promise<void> {
    await key.changes?.saveForUnload(call, sequence);
    if (this.tools.unload === undefined) return;
    this.#checkRight(call);
    await this.tools.unload(key.name, key.value, this.#describe(key, call, sequence));
  }

  dueOf(key: Key<Value>): 'queued' | 'now' | null {
    const isOwed = this.#owed.has(key);
    if (key.isStale && this.#isOpen && (key.demand > 0 || !isOwed)) return 'now';
    if (!isOwed) return null;
    return this.#isHurried ? 'now' : 'queued';
  }

  onSaveFailed(key: Key<Value>, cause: unknown): void {
    if (this.isDiscarding && this.#discarded.names.has(key.name)) return this.#discard(key);
    const isDistrusted = this.#distrusted.has(key);
    const isOverdue = this.#isOpen && this.tools.clock.now() - key.failure!.sinceMs >= this.#releaseMs;
    // A value that was only reloaded as a precaution is served again, in preference to losing it.
    if (isOverdue && !isDistrusted) key.isStale = key.mayBeFreed;
    if (isOverdue && key.mayBeFreed) key.failWaiters();
    if (!this.#isOpen && this.holder.scope === undefined) {
      // Without a worker nothing would ever end the retries, so `close` rejects.
      this.#closing?.reject(cause);
      key.drop();
    } else if (isOverdue && isDistrusted) {
      this.#report(key, 'which is loaded again all the same, so state may be lost', cause);
      key.drop();
    } else if (this.#owed.has(key) || !key.isStale) {
      const isFirst = !this.#owed.has(key);
      if (isFirst && this.tools.queue?.takeReport() === true) this.#report(key, 'which stays loaded', cause);
      // A value that cannot be saved would also block a move, so the cluster hears of it now.
      this.#owed.add(key);
    }
  }

  onGone(key: Key<Value>): void {
    if (key.isGone && this.#keys.get(key.name) === key) this.#keys.delete(key.name);
    if (key.isGone) this.holder.scope?.host.saves.noteGone(key);
    this.#owed.delete(key);
    if (this.#owed.isEmpty) this.#closing?.resolve();
  }

  get #loaded(): Key<Value>[] {
    return [...this.#keys.values()].filter(({ hasValue }) => hasValue);
  }

  get #isUnproven(): boolean {
    return this.holder.scope?.host.saves.isUnproven === true;
  }

  async #save(key: Key<Value>, call: Call, sequence: number): Promise<void> {
    const { clock, queue, save } = this.tools;
    const saves = this.holder.scope?.host.saves;
    this.#checkRight(call);
    await save?.(key.name, key.value, this.#describe(key, call, sequence));
    queue?.noteSuccess(call.beganAtMs, saves?.leftMs);
    saves?.succeeded(clock.now() - call.beganAtMs);
  }

  #checkRight({ aborted }: Call): void {
    if (!aborted.isAborted) this.holder.scope?.host.confirmRight();
    if (aborted.isAborted) throw aborted.signal.reason;
  }

  /** A value that stays loaded owes nothing more once `save` has succeeded. */
  #saved(key: Key<Value>): void {
    if (!this.#isOpen || key.isStale || key.isUnloading) return;
    key.failure = null;
    this.#owed.delete(key);
  }

  #add(name: string): Key<Value> {
    const key = new Key(name, this.holder.shard.epoch, this);
    this.#keys.set(name, key);
    this.tools.room.add(key);
    return key;
  }

  #discard(key: Key<Value>): void {
    this.holder.scope?.host.onDiscarded(key.name);
    key.drop();
  }

  #stopUse(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    for (const key of this.#keys.values()) {
      this.tools.room.delete(key);
      key.close();
    }
    this.holder.scope?.host.loads.forgetShard(this.holder.shard.shard);
  }

  #report({ name: key }: Key<Value>, consequence: string, cause: unknown): void {
    const { resource, shard } = this.holder.shard;
    const message = `the save has failed for a key of ${resource}/${shard}, ${consequence}: ${describeThrown(cause)} (the key is ${keyText(key)})`;
    const error = Object.assign(new EvenkeelError('internal', message, { resource, shard, key }), { cause });
    queueMicrotask(() => this.tools.onError(error));
  }

  #describe({ epoch }: Key<Value>, { aborted }: Call, sequence: number): KeyCall {
    const { resource, shard } = this.holder.shard;
    return {
      resource,
      shard,
      epoch,
      sequence,
      get signal() {
        return aborted.signal;
      },
    };
  }
}
