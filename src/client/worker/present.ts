// Knows as part of which work the present code runs. This is the library's only async context.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { EventEmitter } from 'node:events';
import { processWide } from '../process-wide.ts';

export interface Turn {
  /** Identifies the queue in which the calls of one key wait. */
  readonly queue: object;
  /** The turns in whose work the call was made. */
  outer: readonly Turn[];
  isOver: boolean;
  /** Called when the turn ends. */
  readonly atEnd: (() => void)[];
}

interface Present {
  /** The request, call or handler that a hand-over waits for. `tickets.ts` knows the rest of it. */
  readonly work: { readonly shard: object } | undefined;
  /** The turn of a key. */
  readonly turn: Turn | undefined;
  /** The call of `state.use`. It is set only for calls that begin while a save searches for a gap. */
  readonly use: { readonly isYoung: boolean } | undefined;
}

const OUTSIDE: Present = { work: undefined, turn: undefined, use: undefined };

/** A store from one copy of the library must see the turns of a worker from another copy. */
const storage = processWide('present', new AsyncLocalStorage<Present>());

export function present(): Present {
  return storage.getStore() ?? OUTSIDE;
}

/** Calls `run` with one field changed. */
export function withPresent<Field extends keyof Present, T>(
  field: Field,
  value: Present[Field],
  run: () => T,
): T {
  const changed = { ...present() };
  changed[field] = value;
  return storage.run(changed, run);
}

/**
 * Makes the listeners of a request run as part of the present work and turn. The socket that causes its events has no async
 * context. If a reader of the body causes them, they also keep the turn and the `use` that this reader has added.
 */
export function emitInPresent(request: EventEmitter): void {
  const own = present();
  const emit = request.emit.bind(request);
  request.emit = (...args) => {
    const { turn, use } = present();
    const isPlain = turn === undefined && use === undefined;
    return storage.run(isPlain ? own : { work: own.work, turn: own.turn ?? turn, use }, emit, ...args);
  };
}
