import type { HistoryRow } from '../state/index.ts';
import { withSentences } from './history-text.ts';
import { filterHistory } from './history.ts';

/**
 * Says why a broker has become the leader of a shard, if the history still tells. The decision in the shard's row does
 * not, because the move of a follower replaces it.
 *
 * @param rows - the whole history.
 */
export function leadershipLines(
  rows: readonly HistoryRow[],
  shard: string,
  leader: string,
  ofService = false,
): string[] {
  const found = filterHistory(rows, { shard }).findLast((row) => madeLeader(row, leader));
  // A later change of the leader may be among the events that were left out.
  if (
    found === undefined ||
    rows.some(({ event, revision }) => event === 'omitted' && revision > found.revision)
  )
    return [];
  if (found.event === 'shards_placed')
    return [`${leader} has ${ofService ? 'owned' : 'led'} it since it was placed`];
  if (found.event === 'shard_adopted') return [`${leader} leads it because an operator has adopted its copy`];
  const { detail, because } = withSentences(found);
  const [phrase, , from] = found.detail;
  if (phrase === 'given') return [`${leader} leads it because ${detail}`];
  const how = found.event === 'leader_promoted' ? 'in a failover' : 'in a move';
  return [
    `${leader} took over${from ? ` from ${from}` : ''} ${how}: ${because ?? 'an operator asked for it'}`,
  ];
}

function madeLeader({ event, detail, brokers }: HistoryRow, leader: string): boolean {
  if (event === 'shards_placed') return true;
  if (event !== 'shard_adopted' && event !== 'leader_promoted' && event !== 'move_started') return false;
  const [phrase, role, , to] = detail;
  return phrase === 'given' ? brokers.includes(leader) : role === 'leader' && to === leader;
}
