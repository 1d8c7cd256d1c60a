// The handlers of `stateByKey` are part of the worker's core. They find the shard's `Ownership` through its signal
// (`../scopes.ts`), and the ownership then asks them which keys are in use or unsaved.
import { AsyncResource } from 'node:async_hooks';
import { EvenkeelError } from '../../../errors.ts';
import { createSystemClock } from '../../../platform/clock.ts';
import { checkOptions } from '../../connecting/option-checks.ts';
import type { ActiveShard, OwnedShard } from '../options.ts';
import { keyScopeOf } from '../scopes.ts';
import { KeyedShard, type KeyedHost } from './keyed-shard.ts';
import { OpenCalls } from './open-calls.ts';
import { STATE_BY_KEY_RULES, type KeyedState, type StateByKeyOptions } from './options.ts';
import { Room } from './room.ts';
import { SaveQueue } from './save-queue.ts';

/**
 * The property by which `onDeactivate` finds the shard behind a state. It survives if the program copies the
 * state by spreading it.
 */
const SHARD = Symbol('evenkeel keys');

const UNLOAD_WITHOUT_SAVE =
  'stateByKey: unload only frees a value, and needs save beside it. If there is nothing to store, add save() {}. ' +
  'Otherwise store the value in save, which is called many times for one value: so write the whole value there, ' +
  'do not add to what is stored, and leave all closing to unload';

/**
 * Returns the handlers for a service that loads each key at its first use: `onActivate`, and with `save` also `onDeactivate`.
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
  checkOptions('stateByKey', options, STATE_BY_KEY_RULES);
  if (options.unload !== undefined && options.save === undefined)
    throw new EvenkeelError('invalid_argument', UNLOAD_WITHOUT_SAVE);
  const host = hostFor(options);
  return {
    onActivate(owned) {
      const shard = new KeyedShard(host, owned, keyScopeOf(owned));
      return Object.assign(shard.state, { [SHARD]: shard });
    },
    ...(host.queue && {
      async onDeactivate({ state, signal }) {
        const shard = (state as { [SHARD]?: KeyedShard<Value> })[SHARD];
        if (shard === undefined)
          throw new TypeError('onDeactivate of stateByKey needs the state of its onActivate');
        await shard.close(signal);
      },
    }),
  };
}

function hostFor<Value>(options: StateByKeyOptions<Value>): KeyedHost<Value> {
  const { clock = createSystemClock(), loadMs, idleMs = 60_000, maxKeys = 10_000 } = options;
  const { save, unload, onError = print } = options;
  return {
    clock,
    loadMs,
    // The handlers are bound, since a program may have written them as methods that use `this`.
    load: options.load.bind(options),
    // These run in the present async context. That of a request may have another tenant, or a finished transaction.
    save: save && AsyncResource.bind(save.bind(options)),
    unload: unload && AsyncResource.bind(unload.bind(options)),
    onError,
    room: new Room(clock, { maxKeys, idleMs }),
    calls: new OpenCalls(clock),
    queue: save ? new SaveQueue(clock) : null,
    shards: new WeakMap(),
  };
}

function print({ message }: EvenkeelError): void {
  process.stderr.write(`evenkeel: ${message}\n`);
}
