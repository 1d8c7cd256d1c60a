import type { LifeLock, Lifetime } from '../../platform/process/lifetime.ts';

/** Gives the cluster the proofs of a death that spare a failover the wait for a lease (docs/internals/crashes.md). */
export class DeathReporter {
  readonly #stopListening: () => void;
  readonly #locking: Promise<void>;
  #lock: LifeLock | null = null;
  #isClosed = false;

  /** @param name the same for a process and its successor */
  constructor(lifetime: Lifetime, name: string, onExit: (cause: string) => void) {
    this.#stopListening = lifetime.onExit(onExit);
    this.#locking = lifetime.lock(name).then((lock) => {
      this.#lock = lock;
      if (this.#isClosed) lock?.release();
    });
  }

  /** Returns the fields of `register` that name this process and a dead one before it. */
  async fields(): Promise<{ process?: string; predecessor?: string }> {
    await this.#locking;
    if (this.#lock === null) return {};
    const { token, predecessor } = this.#lock;
    return { process: token, ...(predecessor !== null && { predecessor }) };
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopListening();
    this.#lock?.release();
  }
}
