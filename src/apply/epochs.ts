// Epochs come from the time of their entry, because a counter goes back with the state (docs/concepts/histories.md).
import { MAX_KEPT_COUNTER } from '../command/index.ts';

/** No cluster counts this fast. It is twice the rate of release 0.2.0, whose restores could begin ahead of their clock. */
export const COUNTS_PER_MS = 200;

/**
 * Returns the least epoch that an entry may open. A clock that is centuries ahead counts for nothing, or it would use the
 * counters up.
 *
 * @param wallMs the time of the entry, ms since 1970
 */
export function epochFloorAt(wallMs: number): number {
  const floor = wallMs * COUNTS_PER_MS;
  return floor < MAX_KEPT_COUNTER ? floor : 0;
}
