// How a broker learns that a copy has lost writes: its own, its leader's, or a follower's.
import { isServing } from '../../../placement/model/broker/broker.ts';
import { hasFailed, openingOf } from '../../../placement/model/shard/copy-facts.ts';
import { hasLapsed } from '../../../placement/model/shard/lapsed.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import type { BrokerView } from '../session/broker-view.ts';
import type { Copy } from './copy.ts';
import type { Entry } from './directory.ts';
import type { Engine } from './engine.ts';
import type { LedCopy } from './led-copy.ts';
import { peerOf } from './roles.ts';

export function isAdopted(row: WatchedAssignment | undefined, self: string): boolean {
  return row?.adopted === true && row.leader === self;
}

/** Whether the cluster counts on the writes of this broker's copy. An operator who adopts a copy accepts whatever it has. */
export function isCountedOn(row: WatchedAssignment | undefined, self: string): boolean {
  if (row === undefined || row.durable === false || isAdopted(row, self)) return false;
  return row.inSync.includes(self) || hasLapsed(row, self);
}

/**
 * Whether the leader has restarted without writes of this copy, which was the only other one in sync. No third copy can vouch
 * that those writes were never acknowledged.
 */
export function hasLeaderLostWrites(
  self: string,
  entry: Entry,
  row: WatchedAssignment,
  { brokers }: BrokerView,
): boolean {
  const incarnation = brokers.get(row.leader)?.incarnation;
  const was = entry.inSyncWith.find(([id]) => id === row.leader)?.[1];
  const opened = openingOf(row, row.leader, incarnation);
  if (was === undefined || was === incarnation || opened === undefined) return false;
  const wasLastWitness = entry.inSyncWith.length === 2 || row.eligible?.includes(self) === true;
  // The leader's epoch says nothing here, since `lead` has raised it if the leader has restarted twice.
  return wasLastWitness && entry.position.end > opened.end;
}

/**
 * Asks the followers that the cluster counts on, but that are not keeping up, for their positions. No write waits for the answers.
 *
 * @param asked The brokers whose answers are still open.
 */
export function askAbsentFollowers(
  engine: Engine<Copy>,
  led: LedCopy,
  view: BrokerView,
  asked: Set<string>,
): void {
  for (const id of led.absentFollowers()) {
    const peer = isServing(view.brokers.get(id)) && !hasFailed(led.row, id) && peerOf(led.row, view, id);
    if (!peer || asked.has(id)) continue;
    asked.add(id);
    const noted = engine.position(peer).then(
      (position) => led.notePosition(id, position),
      () => {},
    );
    unawaited(noted.finally(() => asked.delete(id)));
  }
}
