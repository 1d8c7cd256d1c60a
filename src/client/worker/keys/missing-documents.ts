import { FAILED_KEYS } from '../../../../placement/service/failed-keys.ts';
import { RecentFailures } from './recent-failures.ts';

/**
 * Decides whether a new worker is believed when its routes say that a document is missing.
 *
 * A few such keys may lie on one worker by chance, and must not get it blamed. Some routes give that answer for any error, though.
 * Many keys that are really missing fail on the other workers too, so while there are many, they are reported for the cluster to compare.
 */
export class MissingDocuments {
  readonly #recent = new RecentFailures();
  #isBelieved = true;

  /** Ends the excuses of a worker that was blamed for such failures. Its next try may have only one shard, and so few keys. */
  disbelieve(): void {
    this.#isBelieved = false;
  }

  /** Notes a failed load with such an answer, and returns whether it is excused. */
  excuse(key: string, shard: number, nowMs: number): boolean {
    this.#recent.failed(key, shard, nowMs);
    return this.#isBelieved && this.#recent.count(nowMs) < FAILED_KEYS.many;
  }
}
