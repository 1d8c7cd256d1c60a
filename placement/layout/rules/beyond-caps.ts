// Chooses leaders and copies for a large cluster whose copies do not fit their caps, whichever brokers lead.
// Example: one of ten brokers drains, and the other nine have room for half of its copies. They fill up, and the
// other half stays on the draining broker. A broker that stays above its cap takes no copy, since that move could not start.
// Nor does any broker if all are full.
import { objectiveList } from '../../model/index.ts';
import type { Places, Sets } from '../input/sets.ts';
import type { Attempts } from './attempts.ts';
import { chooseLeaders, type Penalty } from './leaders.ts';
import { compareObjectives, leadersHaveCopies, measureObjective } from './objective.ts';
import { changeTargets } from './targets.ts';

/**
 * What it costs, in copies, to wait for a leader's copy that only serves balance. Such copies can form a ring of full brokers,
 * and then never arrive.
 */
const MAY_NOT_ARRIVE = 1 / 64;

/**
 * Returns the better of two results: the best leaders among the most balanced copies, and the best leaders of all with
 * copies that suit them. Further rounds of the two flows cannot make the copies fit.
 *
 * @param fewest - returns the most balanced copies, with no new copy on the given brokers
 */
export function chooseBeyondCaps(
  attempts: Attempts,
  first: Sets,
  fewest: (closed: ReadonlySet<number>) => Sets,
): Places {
  const { cluster, targets } = attempts;
  const { liveList } = cluster.brokers;
  const closed = new Set<number>();
  const overfills = (copies: Sets): number[] => {
    const total = copies.tally(cluster.brokers.counts());
    return liveList.filter((b) => total[b]! > targets.cap[b]! && !closed.has(b));
  };
  let copies = first;
  const isFull = liveList.every((b) => cluster.free[b] === 0);
  for (let over = isFull ? liveList : overfills(copies); over.length > 0; over = overfills(copies)) {
    for (const b of over) closed.add(b);
    copies = fewest(closed);
  }
  // A broker that must keep copies above its cap may as well lead those shards.
  const total = copies.tally(cluster.brokers.counts());
  const raised = changeTargets(targets, { cap: targets.cap.map((most, b) => Math.max(most, total[b]!)) });
  const penalty: Penalty = (s, b) => {
    if (cluster.copies.has(s, b)) return 0;
    if (closed.has(b)) return Infinity;
    return cluster.copies.of(s).every((own) => cluster.pool(s).live[own] === 1) ? MAY_NOT_ARRIVE : 0;
  };
  const leader = chooseLeaders(cluster, raised, penalty, { copies });
  if (leadersHaveCopies(cluster, { leader, copies })) return { leader, copies };
  const suited = { leader, copies: attempts.chooseCopies(targets, { leader, closed }) };
  const among = { leader: chooseLeaders(cluster, raised, penalty, { copies, isFixed: true }), copies };
  const partsOf = (places: Places): number[] => objectiveList(measureObjective(cluster, targets, places));
  const isSuitedBetter = compareObjectives(partsOf(suited), partsOf(among)) < 0;
  return isSuitedBetter && overfills(suited.copies).length === 0 ? suited : among;
}
