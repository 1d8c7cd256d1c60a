import type { LifeLock } from '../../src/platform/process/life-lock.ts';
import type { Lifetime } from '../../src/platform/process/lifetime.ts';
import type { SimProcess } from './world.ts';

/** The locks that the kernels of all hosts keep for their processes. */
export class SimLifetimes {
  readonly #locks = new Map<string, { readonly process: SimProcess; readonly token: string }>();
  #tokens = 0;

  of(process: SimProcess): Lifetime {
    return {
      onExit(callback) {
        process.exitHandlers.add(callback);
        return () => process.exitHandlers.delete(callback);
      },
      lock: (name) => Promise.resolve(this.#lock(process, `${process.host} ${name}`)),
    };
  }

  #lock(process: SimProcess, key: string): LifeLock | null {
    const before = this.#locks.get(key);
    if (before?.process.alive === true) return null;
    const token = String(++this.#tokens).padStart(16, '0');
    this.#locks.set(key, { process, token });
    return {
      token,
      predecessor: before?.token ?? null,
      release: () => process.alive && this.#locks.delete(key),
    };
  }
}
