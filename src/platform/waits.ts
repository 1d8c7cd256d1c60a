import type { Clock } from './clock.ts';

/** Resolves after the time, or rejects with the signal's reason once the signal is aborted. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      clock.clearTimeout(timer);
      reject(signal!.reason as Error);
    };
    const timer = clock.setTimeout(() => {
      signal?.removeEventListener('abort', abort);
      resolve();
    }, ms);
    signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Settles like `work` if that takes at most `ms`. Otherwise it settles like `ifLate`, and the work continues. */
export function within<T, Late>(
  clock: Clock,
  ms: number,
  work: Promise<T>,
  ifLate: () => Late | Promise<Late>,
): Promise<T | Late> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimeout(() => resolve(ifLate()), Math.max(0, ms));
    work.then(
      (value) => {
        clock.clearTimeout(timer);
        return resolve(value);
      },
      (error: unknown) => {
        clock.clearTimeout(timer);
        reject(error);
      },
    );
  });
}
