import { compareStrings } from '../fields/order.ts';
import { isSlow, quickestFirst, SLOW, usualBeside } from './standing-out.ts';

/** How long one leader's appends have lately waited for one follower. */
export interface LinkWait {
  readonly follower: string;
  readonly count: number;
  readonly typicalMs: number;
}

type ComparedWait = LinkWait & { readonly usualMs: number | undefined };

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
 * records or a slow link waits for all of its followers alike. One with a single follower compares it with all other waits,
 * and is not believed if others find that leader slow.
 *
 * @param byLeader For each leader, its waits.
 */
export function judgeFollowers(byLeader: ReadonlyMap<string, readonly LinkWait[]>): FollowerWait[] {
  const all = [...byLeader.values()].flat().sort(quickestFirst);
  const judge = (suspects: ReadonlySet<string>): FollowerWait[] => {
    const compared = [...byLeader].flatMap(([leader, waits]) => {
      const others = waits.length > 1 ? waits.toSorted(quickestFirst) : suspects.has(leader) ? [] : all;
      return waits.map((wait) => ({ ...wait, usualMs: usualBeside(others, wait)?.typicalMs }));
    });
    return [...Map.groupBy(compared, ({ follower }) => follower)]
      .filter(([, waits]) => isEnough(waits))
      .map(([broker, waits]) => verdictOn(broker, waits))
      .sort((a, b) => compareStrings(a.broker, b.broker));
  };
  const first = judge(new Set());
  const suspects = new Set(first.filter(isNamed).map(({ broker }) => broker));
  const second = suspects.size > 1 ? judge(suspects) : first;
  // Two brokers that follow only each other cannot be told apart, so both are named.
  return second.some(isNamed) ? second : first;
}

function verdictOn(broker: string, waits: readonly ComparedWait[]): FollowerWait {
  const slow = waits.filter(({ typicalMs, usualMs }) => isSlow(typicalMs, usualMs));
  const standsOut = 2 * slow.length >= waits.length && isEnough(slow);
  const shown = (standsOut ? slow : waits).toSorted(quickestFirst);
  const { typicalMs: waitMs, usualMs } = shown[(shown.length - 1) >> 1]!;
  return { broker, waitMs, ...(standsOut && { usualMs: usualMs! }) };
}

function isEnough(waits: readonly LinkWait[]): boolean {
  return waits.reduce((sum, { count }) => sum + count, 0) >= SLOW.count;
}

function isNamed({ usualMs }: FollowerWait): boolean {
  return usualMs !== undefined;
}
