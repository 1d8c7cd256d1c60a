import { FAILED_KEYS } from '../../../../placement/service/failed-keys.ts';
import { RecentFailures } from './recent-failures.ts';

/**
 * Decides whether a new worker is believed when its routes say that a document is missing.
 *
 * A few such keys may lie on one worker by chance, and must not get it blamed. Some routes give that answer for any error, though.
 * Many keys that are really missing fail on the other workers too, so from then on the cluster's comparison can tell the two apart.
 */
export class MissingDocuments {
  readonly #recent = new RecentFailures();
  #wereMany = false;

  /** Notes a failed load with such an answer, and returns whether it is excused. */
  excuse(key: string, shard: number, nowMs: number): boolean {
    if (this.#wereMany) return false;
    this.#recent.failed(key, shard, nowMs);
    this.#wereMany = this.#recent.report(nowMs).keys >= FAILED_KEYS.many;
    return !this.#wereMany;
  }
}
