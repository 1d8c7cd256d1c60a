import { EvenkeelError } from '../errors.ts';
import type { FileTracker } from '../platform/disk/disk.ts';

/**
 * Knows whether a running member has lost the files of its data directory.
 *
 * Such a member must acknowledge nothing more, but it must not stop either: its memory may hold the last copy of the state, which
 * `backup` can still save. A failed write would stop Raft. So its writes wait instead, as they would for a disk that hangs.
 */
export class LossWatch {
  readonly #tracker: FileTracker;
  readonly #waiting: ((error: Error) => void)[] = [];
  #loss: string | null = null;
  #isReleased = false;

  constructor(tracker: FileTracker) {
    this.#tracker = tracker;
  }

  get isLost(): boolean {
    return this.#loss !== null;
  }

  /**
   * Checks the files, and returns which one is gone or replaced, or `null`. A loss is final, even if the
   * files come back.
   */
  async check(): Promise<string | null> {
    const found = this.#loss ?? (await this.#tracker.findLoss());
    return (this.#loss ??= found);
  }

  /** Returns a promise that never resolves. It rejects once `release` is called. */
  hold(): Promise<never> {
    return new Promise((_, reject) => {
      this.#waiting.push(reject);
      if (this.#isReleased) this.release();
    });
  }

  /** Fails the writes that wait, so that the member can stop. */
  release(): void {
    this.#isReleased = true;
    for (const reject of this.#waiting.splice(0)) reject(new EvenkeelError('disk_failed', this.#loss ?? ''));
  }
}
