// A leader that none of its followers can reach resigns in favour of those that have every acknowledged record.
//
// - The followers must say so themselves, through the nodes. A slow disk or a thin link makes them lag just as a
//   cut does, but would not be cured by another leader.
// - One follower may be at fault itself, so a second broker must agree, unless an operator takes the leader away.
// - With `minInSync` 1 the leader can go on alone, and its producers may reach no other broker. So it resigns only
//   when an operator takes it away.
// - An heir must not be unreachable itself. So a leadership cannot go round among brokers that are all cut from each other.
import { isServing } from '../../../placement/model/broker/broker.ts';
import type { WatchedAssignment, WatchedBroker } from '../../protocol/index.ts';

/** What a broker knows about its standing among the others. */
export interface Standing {
  readonly brokers: ReadonlyMap<string, WatchedBroker>;
  /** The brokers that have been unable to reach this one for several seconds, and have just said so again. */
  readonly cutOff: ReadonlySet<string>;
  /** Whether this broker has waited for its hand-overs, and is about to end its lease. */
  readonly isExiting: boolean;
}

/** One shard, as its leader sees it. */
interface Led extends Pick<WatchedAssignment, 'leader' | 'replicas' | 'inSync' | 'minInSync' | 'durable'> {
  /** Whether the copy has every acknowledged record. */
  readonly isComplete: (copy: string) => boolean;
  /** Whether the copy follows over an open connection. That can last while new ones fail, as when DNS is down. */
  readonly keepsUp: (copy: string) => boolean;
}

/** Returns the copies to which the leader should leave the shard. The list is empty if it should go on leading. */
export function listHeirs(shard: Led, { brokers, cutOff, isExiting }: Standing): string[] {
  const { leader, replicas, inSync, minInSync = 1 } = shard;
  if (shard.durable === false) return [];
  const followers = replicas.filter((id) => id !== leader && isServing(brokers.get(id)));
  const heirs = followers.filter((id) => shard.isComplete(id) && brokers.get(id)?.shutdown === undefined);
  const isCutOff = (id: string): boolean => cutOff.has(id) && !shard.keepsUp(id);
  const canLead = (id: string): boolean =>
    isCutOff(id) && (brokers.get(id)?.unreachable ?? brokers.get(id)?.disk) === undefined;
  if (!heirs.some(canLead)) return [];
  // Without a follower in sync, nobody could take over after the exit.
  if (isExiting && !followers.some((id) => inSync.includes(id))) return heirs.filter(canLead);
  if (!followers.every(isCutOff)) return [];
  const own = brokers.get(leader);
  if (own?.drain === true || (own?.shutdown ?? own?.maintenance) !== undefined) return heirs;
  const isProven = followers.length >= 2 || (own?.unreachable === true && cutOff.size >= 2);
  return isProven && minInSync > 1 ? heirs : [];
}
