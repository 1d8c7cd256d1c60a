/**
 * Lets a limited number of tasks run at a time, in order of arrival. A task is identified by its function.
 */
export class Semaphore {
  readonly #limit: number;
  readonly #inside = new Set<() => void>();
  readonly #waiting = new Set<() => void>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Calls `task` now, or once it is its turn. The task occupies a place until `leave` is called. */
  enter(task: () => void): void {
    if (this.#inside.size >= this.#limit) {
      this.#waiting.add(task);
      return;
    }
    this.#inside.add(task);
    task();
  }

  /** Ends a task, or its wait. Does nothing for an unknown one. */
  leave(task: () => void): void {
    this.#waiting.delete(task);
    if (!this.#inside.delete(task)) return;
    const [next] = this.#waiting;
    if (next === undefined) return;
    this.#waiting.delete(next);
    this.enter(next);
  }
}

/** What a task needs of a semaphore. */
export type Gate = Pick<Semaphore, 'enter' | 'leave'>;

/**
 * Returns a gate through which a task passes `own` first and then `shared`. That limits how many places one
 * party can take in the shared queue.
 */
export function inSeries(own: Gate, shared: Gate): Gate {
  const steps = new Map<() => void, () => void>();
  return {
    enter(task) {
      const step = (): void => shared.enter(task);
      steps.set(task, step);
      own.enter(step);
    },
    leave(task) {
      const step = steps.get(task);
      if (step === undefined) return;
      steps.delete(task);
      shared.leave(task);
      own.leave(step);
    },
  };
}
