// Levels bytes by exchanges that make no further copy. It lowers the sum of the brokers' fullness to the fourth power,
// which the fullest brokers dominate.
// Example: two brokers with 1.5 and 0.5 times their share cost 5.06 + 0.06. With 1.1 and 0.9 they cost 1.46 + 0.66.
import { scoreOf } from '../../model/index.ts';
import { madeOf } from '../rules/objective.ts';
import { chooseMovingCopies, triesAllMoves } from './choose.ts';
import { Disks } from './disks.ts';
import type { Goal } from './exchange.ts';

/** Two brokers, or two results, whose fullness differs by less are equally level. */
const SAME = 0.004;
/** How often a search starts again at random: at most `most` times, and less often if the cluster has many possible moves. */
const RESTARTS = { most: 5, moves: 600 };

/**
 * Levels `start`. A tiny cluster also starts from other layouts, because two moves at a time do not lead everywhere.
 *
 * @returns The results. The first is the most level one, and among equals that which copies the fewest bytes.
 */
export function levelled(start: Disks, { ignoresLeaders }: { ignoresLeaders: boolean }): Disks[] {
  const { cluster, targets, share } = start;
  const most = { copies: 0, bytes: Infinity, handOvers: 0 };
  const terms = { perByteCopied: 0, leastGain: start.noise, most, ignoresLeaders };
  const cost = (b: number, bytes: number): number => {
    const fullness = bytes / share[b]!;
    return bytes * fullness * fullness * fullness;
  };
  const descend = (disks: Disks): Disks => {
    const differs = (position: number, to: number): boolean =>
      Math.abs(disks.fullness(disks.copies.broker[position]!) - disks.fullness(to)) > SAME;
    chooseMovingCopies(disks, { ...terms, cost }, differs);
    return disks;
  };
  const restart = (goal: Goal): Disks => {
    const disks = new Disks(cluster, targets, start);
    chooseMovingCopies(disks, goal, () => true);
    return descend(disks);
  };
  const results = [descend(start)];
  if (!triesAllMoves(start)) return results;
  results.push(restart({ ...terms, cost: () => 0, perByteCopied: 1 }));
  const restarts = Math.min(
    RESTARTS.most,
    RESTARTS.moves / (start.copies.broker.length * cluster.brokers.nowhere),
  );
  for (let i = 1; i <= restarts && results.every(({ fullest }) => fullest > 1 + SAME); i++) {
    const tilt = (b: number, bytes: number): number =>
      (bytes * scoreOf(i, cluster.brokers.hash[b]!)) / 2 ** 32;
    results.push(restart({ ...terms, cost: tilt }));
  }
  const sumOf = ({ bytes }: Disks): number =>
    share.reduce((sum, own, b) => sum + (own && cost(b, bytes[b]!)), 0);
  const best = results.sort((a, b) => a.fullest - b.fullest || sumOf(a) - sumOf(b))[0]!;
  const equals = results.filter(
    (each) => each.fullest <= best.fullest + SAME && sumOf(each) <= sumOf(best) * (1 + SAME),
  );
  return [...new Set([...equals.sort((a, b) => bytesCopied(a) - bytesCopied(b)), ...results])];
}

function bytesCopied({ cluster, copies, sizes }: Disks): number {
  return sizes.reduce((sum, size, s) => sum + size * madeOf(cluster, copies, s), 0);
}
