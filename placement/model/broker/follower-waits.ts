import { compareStrings } from '../fields/order.ts';
import { isSlow, quickestFirst, SLOW, usualBeside } from './standing-out.ts';

/** How long one leader's appends have lately waited for one follower. */
export interface LinkWait {
  readonly follower: string;
  readonly count: number;
  readonly typicalMs: number;
}

/** How long the leaders wait for a broker. */
export interface FollowerWait {
  readonly broker: string;
  /** At least half of the leaders wait this long. */
  readonly waitMs: number;
  /** How long they wait for other followers. It is present only if the broker is far slower. */
  readonly usualMs?: number;
}

/**
 * A broker is slow if at least half of its leaders wait far longer for it than for their other followers. A leader with large
 * records or a slow link waits for all of its followers alike. One with a single follower compares it with all other waits.
 *
 * @param byLeader For each leader, its waits.
 */
export function judgeFollowers(byLeader: readonly (readonly LinkWait[])[]): FollowerWait[] {
  const measured = byLeader.map((waits) => waits.filter(({ count }) => count >= SLOW.count));
  const all = measured.flat().sort(quickestFirst);
  const judged = measured.flatMap((waits) => {
    const sorted = waits.length > 1 ? waits.toSorted(quickestFirst) : all;
    return waits.map((wait) => ({ ...wait, usualMs: usualBeside(sorted, wait)?.typicalMs }));
  });
  return Array.from(
    Map.groupBy(judged, ({ follower }) => follower),
    ([broker, waits]): FollowerWait => {
      const slow = waits.filter(({ typicalMs, usualMs }) => isSlow(typicalMs, usualMs));
      const isNamed = 2 * slow.length >= waits.length;
      const shown = (isNamed ? slow : waits).sort(quickestFirst);
      const { typicalMs: waitMs, usualMs } = shown[shown.length >> 1]!;
      return { broker, waitMs, ...(isNamed && usualMs !== undefined && { usualMs }) };
    },
  ).sort((a, b) => compareStrings(a.broker, b.broker));
}
