import type { LazySignal } from './lazy-signal.ts';
import type { ActiveShard, OwnedShard, ServedShard } from './options.ts';

interface Parts {
  readonly signal: AbortSignal;
  /** Aborts when an attempt to move the shard begins. */
  readonly attempt: LazySignal;
  readonly reload: () => void;
}

/** A private field would be out of reach through a proxy of the shard, or an object that inherits from it. */
const HIDDEN = Symbol('hidden');

interface WithHidden {
  readonly [HIDDEN]: { readonly owned: OwnedShard; readonly attempt: LazySignal; leaving?: AbortSignal };
}

// The getters are own properties, so that a program can copy the shard. Shared getters cost much less than closures.
const SURE = {
  enumerable: true,
  get(this: WithHidden): boolean {
    return this[HIDDEN].owned.sure;
  },
};
// Signals are slow to create, and most requests never ask for this one.
const LEAVING = {
  enumerable: true,
  get(this: WithHidden): AbortSignal {
    const hidden = this[HIDDEN];
    return (hidden.leaving ??= AbortSignal.any([hidden.attempt.signal, hidden.owned.signal]));
  },
};

/** Returns the shard as one request or call gets it. */
export function shardOfRequest<Name extends string, State>(
  owned: ActiveShard<Name, State>,
  { signal, attempt, reload }: Parts,
): ServedShard<Name, State> {
  const { resource, shard, epoch, state } = owned;
  const served = { resource, shard, epoch, state, signal, reload };
  Object.defineProperty(served, HIDDEN, { value: { owned, attempt } });
  Object.defineProperty(served, 'sure', SURE);
  return Object.defineProperty(served, 'leaving', LEAVING) as ServedShard<Name, State>;
}
