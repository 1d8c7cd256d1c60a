import { RaftError } from '../errors.ts';

interface Waiter {
  readonly index: number;
  readonly resolve: (index: number) => void;
  readonly reject: (error: RaftError) => void;
}

/** Callers that wait until a snapshot is on disk. */
export class SnapshotWaiters {
  #waiters: Waiter[] = [];
  durableIndex: number;

  constructor(durableIndex: number) {
    this.durableIndex = durableIndex;
  }

  /**
   * Resolves once a snapshot at `index` or later is on disk.
   * @returns the index of that snapshot
   */
  reach(index: number): Promise<number> {
    if (index <= this.durableIndex) return Promise.resolve(this.durableIndex);
    return new Promise((resolve, reject) => {
      this.#waiters.push({ index, resolve, reject });
    });
  }

  written(index: number): void {
    this.durableIndex = index;
    const ready = this.#waiters.filter((waiter) => waiter.index <= index);
    this.#waiters = this.#waiters.filter((waiter) => waiter.index > index);
    for (const waiter of ready) waiter.resolve(index);
  }

  failAll(): void {
    for (const waiter of this.#waiters) waiter.reject(new RaftError('stopped', 'the node has stopped'));
    this.#waiters = [];
  }
}
