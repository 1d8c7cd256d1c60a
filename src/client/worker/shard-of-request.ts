import type { LazySignal } from './lazy-signal.ts';
import type { ActiveShard, ServedShard } from './options.ts';

interface Parts {
  readonly signal: AbortSignal;
  /** Aborts when an attempt to move the shard begins. */
  readonly attempt: LazySignal;
  readonly reload: () => void;
}

/** The shard as one request or call gets it. */
export class ShardOfRequest<Name extends string, State> implements ServedShard<Name, State> {
  // These are own properties, so that a program can copy the shard. Shared getters cost much less than closures.
  static readonly #SURE = {
    enumerable: true,
    get(this: ShardOfRequest<string, unknown>): boolean {
      return this.#shard.sure;
    },
  };
  // Signals are slow to create, and most requests never ask for this one.
  static readonly #LEAVING = {
    enumerable: true,
    get(this: ShardOfRequest<string, unknown>): AbortSignal {
      return (this.#leaving ??= AbortSignal.any([this.#attempt.signal, this.#shard.signal]));
    },
  };

  readonly resource: Name;
  readonly shard: number;
  readonly epoch: number;
  readonly state: State;
  readonly signal: AbortSignal;
  readonly reload: () => void;
  declare readonly sure: boolean;
  declare readonly leaving: AbortSignal;
  readonly #shard: ActiveShard<Name, State>;
  readonly #attempt: LazySignal;
  #leaving: AbortSignal | undefined;

  constructor(shard: ActiveShard<Name, State>, { signal, attempt, reload }: Parts) {
    this.resource = shard.resource;
    this.shard = shard.shard;
    this.epoch = shard.epoch;
    this.state = shard.state;
    this.signal = signal;
    this.reload = reload;
    this.#shard = shard;
    this.#attempt = attempt;
    Object.defineProperty(this, 'sure', ShardOfRequest.#SURE);
    Object.defineProperty(this, 'leaving', ShardOfRequest.#LEAVING);
  }
}
