import type { Clock } from './clock.ts';

export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimeout(resolve, ms));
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
