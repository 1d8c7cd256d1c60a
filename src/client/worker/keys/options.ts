import type { EvenkeelError } from '../../../errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { FUNCTION, OBJECT, required, wholeNumber, type Rules } from '../../connecting/option-checks.ts';
import type { OwnedShard } from '../options.ts';

/**
 * The shard of a key. The `epoch` is the one at which the value was loaded. The `signal` aborts when the call is given up or
 * has passed `loadMs`, when the value is unloaded, and when the shard is lost. A worker that must exit may repeat a save
 * without an abort.
 */
export type KeyShard = Pick<OwnedShard, 'resource' | 'shard' | 'epoch' | 'signal'>;

/** What a call of `load`, `save` or `unload` gets beside its key. */
export interface KeyCall extends KeyShard {
  /**
   * Orders the calls for a key within one epoch. A store that refuses any write below the highest `(epoch, sequence)` that it
   * has seen for the key is safe from every late write.
   */
  readonly sequence: number;
}

/** The options of `stateByKey`. */
export interface StateByKeyOptions<Value> {
  /** Loads a key at its first use. Claim it with the `epoch`, so that the store can refuse the writes of earlier owners. */
  readonly load: (key: string, shard: KeyCall) => Value | Promise<Value>;
  /**
   * How long `use` waits for `load`, ms. Then it rejects with `deadline_exceeded`, and the signal aborts. A value that comes
   * later is still used. By default `use` waits until the load has stalled for 45 s.
   */
  readonly loadMs?: number | undefined;
  /**
   * Saves a value that has been used: within about 30 s, when the worker loses the nodes, and before the value is unloaded. It is
   * called between the calls of `use`, except beside one that has lasted for 3 s, and when the lease is ending. The value stays in use,
   * so read it before the first `await`. If it throws, it is called again. A shard moves only once its values are saved. It is not called while another worker
   * may own the shard.
   */
  readonly save?: ((key: string, value: NoInfer<Value>, shard: KeyCall) => unknown) | undefined;
  /** Frees a saved value that is idle, or whose shard leaves. If it throws, the value stays loaded and it is called again. It needs `save`. */
  readonly unload?: ((key: string, value: NoInfer<Value>, shard: KeyCall) => unknown) | undefined;
  /** How long a value stays loaded after its last use, ms; 60,000 by default. */
  readonly idleMs?: number | undefined;
  /**
   * The most values that the worker keeps loaded; 10,000 by default. At the limit, the value that has been
   * idle longest is unloaded.
   */
  readonly maxKeys?: number | undefined;
  /** Gets the failures to save a value whose shard is not leaving. By default they are written to standard error. */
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
   *   `deadline_exceeded` if the key's `load` or `unload` takes too long; `invalid_argument` for a key of another shard
   */
  use<T>(key: string, work: (value: Value) => T | Promise<T>): Promise<T>;
}

export const STATE_BY_KEY_RULES: Rules<StateByKeyOptions<unknown>> = {
  load: required(FUNCTION),
  loadMs: wholeNumber(1, 3_600_000),
  save: FUNCTION,
  unload: FUNCTION,
  idleMs: wholeNumber(1, 7 * 86_400_000),
  maxKeys: wholeNumber(1),
  onError: FUNCTION,
  clock: OBJECT,
};
