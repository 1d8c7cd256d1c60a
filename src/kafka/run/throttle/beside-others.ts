// How a run changes throttle settings while another run may be changing them too.
//
// Kafka has no conditional write, and its tools write a list of throttled replicas only whole. So a run writes a list only from
// a fresh poll, and trusts the result only after more time than another run could need between its own poll and its write.
// If two runs have added entries for the same broker, both see that meanwhile, and both take theirs out again.
import type { Cluster } from '../polls/cluster.ts';
import type { Patience } from '../polls/streak.ts';
import { entriesOf, isList } from './settings.ts';
import type { Change } from './throttle-plan.ts';

/** The most changes of topics or brokers between a poll and the last list or batch that is based on it. */
export const MOST_CALLS_PER_POLL = 3;
/** For how long polls must show the lists as the run has left them. A poll takes three calls, and a tool up to five seconds. */
export const TO_CONFIRM: Patience = { ms: 40_000, polls: 4 };

/**
 * Returns the changes to make before the next poll. A rate of the run is never without an entry for its broker: rates are
 * given back first, then entries are added, and only then are old entries removed. The caller sets new rates afterwards.
 */
export function nextChangesBesideOthers(changes: readonly Change[], cluster: Cluster): Change[] {
  const returns = changes.filter((change) => !isList(change));
  if (returns.length > 0) return returns;
  const additions = changes
    .filter(({ values }) => values.length > 0)
    .map((list) => ({ ...list, value: [...new Set([...entriesOf(list, cluster), ...list.values])].join() }));
  const byTopic = Map.groupBy(additions.length > 0 ? additions : changes, ({ name }) => name);
  return [...byTopic.values()].slice(0, MOST_CALLS_PER_POLL).flat();
}
