import { isMainThread } from 'node:worker_threads';
import { describeThrown } from '../thrown.ts';
import type { LifeLock } from './life-lock.ts';

/** How a process lets others know of its death (docs/internals/workers.md). */
export interface Lifetime {
  /** Whether this code runs in a worker thread. The end of a thread says nothing about its process. */
  readonly isThread?: boolean;
  /** Calls back while the process exits, with the cause. Returns a function that removes the callback. */
  onExit(callback: (cause: string) => void): () => void;
  /** Takes a lock that the kernel frees when the process dies. Returns `null` if it is taken, or if the system has none. */
  lock(name: string): Promise<LifeLock | null>;
}

/**
 * An uncaught error counts as the cause of an exit if it happened at most this long before, in ms. A program
 * may log such an error and exit a little later.
 */
const CAUSE_WITHIN_MS = 10_000;

const callbacks = new Set<(cause: string) => void>();
/**
 * The exit listeners that our listener was already moved behind. It moves behind each only once, or two
 * copies of this library would keep overtaking each other.
 */
const passed = new WeakSet<object>([exiting]);
let uncaught: { readonly error: unknown; readonly atMs: number } | null = null;

/**
 * The `Lifetime` of the real process. Its listeners only observe: they change neither whether the process
 * exits, nor its exit code.
 */
export const SYSTEM_LIFETIME: Lifetime = {
  isThread: !isMainThread,
  onExit(callback) {
    if (callbacks.size === 0)
      process.on('uncaughtExceptionMonitor', noteUncaught).on('exit', exiting).on('newListener', stayLast);
    callbacks.add(callback);
    return () => {
      callbacks.delete(callback);
      if (callbacks.size === 0)
        process
          .off('uncaughtExceptionMonitor', noteUncaught)
          .off('exit', exiting)
          .off('newListener', stayLast);
    };
  },
  lock: async (name) => (await import('./life-lock.ts')).takeLifeLock(name),
};

/**
 * Moves our exit listener behind one that the program adds. The program's own listeners run first, because
 * they may still save the shards that it owns.
 */
function stayLast(event: string | symbol, listener: object): void {
  if (event !== 'exit' || passed.has(listener)) return;
  passed.add(listener);
  queueMicrotask(() => callbacks.size > 0 && process.off('exit', exiting).on('exit', exiting));
}

function noteUncaught(error: unknown): void {
  uncaught = { error, atMs: performance.now() };
}

function exiting(code: number): void {
  const cause = uncaughtText() || `exit code ${code}`;
  for (const callback of [...callbacks]) callback(cause);
}

function uncaughtText(): string {
  try {
    return uncaught !== null && performance.now() - uncaught.atMs < CAUSE_WITHIN_MS
      ? describeThrown(uncaught.error)
      : '';
  } catch {
    // A program can throw a value that cannot be converted to text.
    return '';
  }
}
