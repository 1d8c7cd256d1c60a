// Balances the bytes on the brokers by exchanges that make no additional copy. The search minimises the sum
// of the brokers' fullness to the fourth power, so the fullest brokers matter most.
// Example: two brokers with 1.5 and 0.5 times their share cost 5.06 + 0.06. With 1.1 and 0.9 they cost 1.46 +
// 0.66.
import { chooseMovingCopies } from './choose.ts';
import { Disks } from './disks.ts';

/** Two brokers, or two results, count as equally full if their fullness differs by less than this. */
const SAME = 0.004;
/** If the fullest broker exceeds its share by at most this fraction, no further search is made. */
export const NEAR = 0.04;
/**
 * In a further search, the bytes of the fullest brokers cost `times` as much. At most `most` such searches
 * are made.
 */
const PUSH = { times: 8, most: 4 };

/**
 * Returns the most balanced disks that the search finds.
 *
 * A plain descent can get stuck: the fullest broker may only be able to give a large shard to a broker that
 * must pass another shard on, and the first of these exchanges gains nothing. So further searches make the
 * fullest brokers' bytes more expensive, which pushes them off, and then balance again.
 */
export function balanceBytes(start: Disks, { ignoresLeaders = false, searchesOnce = false }): Disks {
  const most = { copies: 0, bytes: Infinity, handOvers: 0 };
  const terms = { leastGain: start.noise, most, ignoresLeaders };
  const descend = (disks: Disks, pushed: readonly boolean[] = []): Disks => {
    const cost = (b: number, bytes: number): number => {
      const fullness = bytes / disks.share[b]!;
      return (pushed[b] === true ? PUSH.times : 1) * bytes * fullness * fullness * fullness;
    };
    const differs = (position: number, to: number): boolean =>
      Math.abs(disks.fullness(disks.copies.broker[position]!) - disks.fullness(to)) > SAME;
    chooseMovingCopies(disks, { ...terms, cost, perByteCopied: 0 }, differs);
    return disks;
  };
  let best = descend(start);
  if (searchesOnce || best.fullest <= 1 + NEAR) return best;
  // With few shards, two brokers may be equally balanced with their shards swapped, and that variant may copy
  // far less.
  const cheapest = new Disks(start.cluster, start.targets, best);
  chooseMovingCopies(cheapest, { ...terms, cost: () => 0, perByteCopied: 1 }, () => true);
  if (descend(cheapest).fullest <= best.fullest + (cheapest.change.bytes < 0 ? SAME : -SAME)) best = cheapest;
  for (let pushes = 0; pushes < PUSH.most && best.fullest > 1 + NEAR; pushes++) {
    const { cluster, targets, share, fullest } = best;
    const pushed = Array.from(share, (_, b) => best.fullness(b) > fullest - NEAR);
    const next = descend(descend(new Disks(cluster, targets, best), pushed));
    if (next.fullest > fullest - SAME) break;
    best = next;
  }
  return best;
}
