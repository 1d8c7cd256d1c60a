// Chooses leaders and copies for a large cluster whose copies do not fit their caps, whichever brokers lead.
// Example: one of ten brokers drains, and the other nine have room for half of its copies. They fill up, and the
// other half stays on the draining broker. A broker that is above its cap takes no copy, since that move could not start.
import { objectiveList } from '../../model/index.ts';
import type { Places, Sets } from '../input/sets.ts';
import type { Attempts } from './attempts.ts';
import { chooseLeaders, type Penalty } from './leaders.ts';
import { compareObjectives, leadersHaveCopies, measureObjective } from './objective.ts';
import { changeTargets } from './targets.ts';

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
  const closed = new Set<number>();
  const overfills = (copies: Sets): number[] => {
    const total = copies.tally(cluster.brokers.counts());
    return cluster.brokers.liveList.filter((b) => total[b]! > targets.cap[b]! && !closed.has(b));
  };
  let copies = first;
  for (let over = overfills(copies); over.length > 0; over = overfills(copies)) {
    for (const b of over) closed.add(b);
    copies = fewest(closed);
  }
  // A broker that must keep copies above its cap may as well lead those shards.
  const total = copies.tally(cluster.brokers.counts());
  const raised = changeTargets(targets, { cap: targets.cap.map((most, b) => Math.max(most, total[b]!)) });
  const penalty: Penalty = (s, b) => (closed.has(b) && !cluster.copies.has(s, b) ? Infinity : 0);
  const leader = chooseLeaders(cluster, raised, penalty, { copies });
  if (leadersHaveCopies(cluster, { leader, copies })) return { leader, copies };
  const suited = { leader, copies: attempts.chooseCopies(targets, { leader, closed }) };
  const among = { leader: chooseLeaders(cluster, raised, penalty, { copies, isFixed: true }), copies };
  const partsOf = (places: Places): number[] => objectiveList(measureObjective(cluster, targets, places));
  const isSuitedBetter = compareObjectives(partsOf(suited), partsOf(among)) < 0;
  return isSuitedBetter && overfills(suited.copies).length === 0 ? suited : among;
}
