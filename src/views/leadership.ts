import type { HistoryRow } from '../state/index.ts';
import { worded } from './history-text.ts';

/**
 * Says why a broker has become the leader of a shard, if the history still tells. The decision in the shard's row does
 * not, because the move of a follower replaces it.
 *
 * @param events - those of the shard, the oldest first.
 */
export function leadershipLines(events: readonly HistoryRow[], leader: string | undefined): string[] {
  const found = leader === undefined ? undefined : events.findLast((row) => madeLeader(row, leader));
  if (found === undefined) return [];
  if (found.event === 'shards_placed') return [`${leader} has led it since it was placed`];
  if (found.event === 'shard_adopted') return [`${leader} leads it because an operator has adopted its copy`];
  const { because } = worded(found);
  const from = found.detail[2] ? ` from ${found.detail[2]}` : '';
  const how = found.event === 'leader_promoted' ? 'in a failover' : 'in a move';
  return [`${leader} took over${from} ${how}: ${because ?? 'an operator asked for it'}`];
}

function madeLeader({ event, detail, brokers }: HistoryRow, leader: string): boolean {
  if (event === 'shards_placed') return true;
  if (event === 'shard_adopted') return brokers.includes(leader);
  const [, role, , to] = detail;
  return (event === 'leader_promoted' || event === 'move_started') && role === 'leader' && to === leader;
}
