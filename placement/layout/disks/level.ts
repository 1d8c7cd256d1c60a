// Levels bytes by exchanges that make no further copy. It lowers the sum of the brokers' fullness to the fourth power,
// which the fullest brokers dominate.
// Example: two brokers with 1.5 and 0.5 times their share cost 5.06 + 0.06. With 1.1 and 0.9 they cost 1.46 + 0.66.
import { chooseMovingCopies } from './choose.ts';
import { Disks } from './disks.ts';

/** Two brokers, or two results, whose fullness differs by less are equally level. */
const SAME = 0.004;
/** A fullest broker that is at most this part of its share above it needs no second search. */
export const NEAR = 0.04;
/** How many times as much the bytes of the fullest brokers cost in a further search, and how many of those there may be. */
const PUSH = { times: 8, most: 4 };

/**
 * Returns the most level disks that it finds. The fullest broker may only be able to give a large shard to one that must pass
 * another on, and the first of these exchanges gains nothing. So further searches push its bytes off, and then level again.
 */
export function levelled(start: Disks, { ignoresLeaders }: { ignoresLeaders: boolean }): Disks {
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
  if (best.fullest <= 1 + NEAR) return best;
  // With so few shards, two brokers may be as level with their shards exchanged, and that may copy far less.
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
