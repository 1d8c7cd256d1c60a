import { hasFailed } from '../../../placement/model/shard/copy-facts.ts';
import { isServing } from '../../../placement/model/broker/broker.ts';
import { isAhead } from '../../../placement/model/shard/newest.ts';
import type { ShardReportMessage, WatchedAssignment } from '../../protocol/index.ts';
import type { SetReport } from '../replica/in-sync-set.ts';
import type { Leadership } from '../replica/leadership.ts';
import type { Opening } from '../replica/opening.ts';
import type { BrokerView } from '../session/broker-view.ts';
import { asLogPosition, type Copy, type Peer, type Position } from './copy.ts';
import type { Engine } from './engine.ts';
import { peerOf } from './roles.ts';

/** How long a leader that needs no witness waits for the position of a peer, ms. */
const PEER_MS = 500;

interface Comparison {
  readonly row: WatchedAssignment;
  readonly view: BrokerView;
  readonly position: Position;
  /** Notes the witnesses, so that the leadership knows later whether it began without one in sync. */
  readonly opening: Opening;
  /** How long the copy has been uncompared, ms, or `null` if it is not. */
  readonly uncomparedForMs: number | null;
}

/** Compares a copy that is to lead with the other copies in sync, by the rules of the kit (docs/internals/histories.md). */
export async function compare(
  engine: Engine<Copy>,
  { row, view, position, opening, uncomparedForMs }: Comparison,
): Promise<'mayLead' | 'isBehind' | 'awaitsWitness'> {
  const isUncompared = uncomparedForMs !== null;
  const others = row.inSync.filter((id) => id !== row.leader);
  opening.noteOthers(others);
  const peersAmong = (ids: readonly string[]): Peer[] =>
    ids
      .filter((id) => isServing(view.brokers.get(id)) && !hasFailed(row, id))
      .flatMap((id) => peerOf(row, view, id) ?? []);
  const behind = await Promise.all(
    peersAmong(others).map(async (peer) => {
      const theirs = await engine.position(peer, isUncompared ? undefined : PEER_MS).catch(() => null);
      if (theirs !== null) opening.noteWitness(peer.broker);
      // The copy stands by, so a peer that is ahead has writes that it lacks, even within one epoch.
      return theirs !== null && isAhead(asLogPosition(theirs), asLogPosition(position));
    }),
  );
  if (behind.includes(true)) return 'isBehind';
  if (!isUncompared || !opening.awaitsWitness(row)) return 'mayLead';
  await Promise.all(
    peersAmong(row.lapsed ?? []).map(async (peer) => {
      const theirs = await engine.position(peer, PEER_MS).catch(() => null);
      if (theirs !== null) opening.noteLapsed(peer.broker, uncomparedForMs);
    }),
  );
  return opening.awaitsWitness(row) ? 'awaitsWitness' : 'mayLead';
}

/** A leader whose copy has gone back. It serves nothing, and only reports which copies may take over. */
export class BehindLeader implements Leadership {
  readonly isBehind = true;
  readonly awaitsComparison = false;
  readonly hasResigned = false;
  readonly isResigning = false;
  readonly needsOffsetReports = false;
  readonly row: WatchedAssignment;
  readonly #report: SetReport;

  constructor(row: WatchedAssignment, report: SetReport) {
    this.row = row;
    this.#report = report;
  }

  offsets(): ShardReportMessage {
    return { shard: this.row.shard, generation: this.row.generation, leaderOffset: 0, followers: {} };
  }

  change(): ShardReportMessage {
    return { ...this.offsets(), ...this.#report };
  }

  answered(): void {}
}
