import { compareStrings, isServing, splitShard } from '../../../placement/model/index.ts';
import {
  awaitedBrokers,
  FOUND,
  MAX_INVENTORY_ITEMS,
  waitsForDisks,
  type CommandOf,
} from '../../command/index.ts';
import type { CopyReportMessage } from '../../protocol/index.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../../state/index.ts';
import { silenceUntilFreeMs, type BrokerTimings } from './timings.ts';

type Resumed = CommandOf<'resumeShards'>['shards'][number];

interface Copy {
  readonly broker: string;
  readonly lastEpoch: number;
  readonly end: number;
  readonly isSetAside: boolean;
}

/** The reports about one shard. Any change of its row makes them void, and the brokers report again. */
interface Reported {
  readonly generation: number;
  readonly copies: Map<string, Copy>;
}

/** Returns until when a broker may serve on a lease of the group that a restore has replaced, cluster time in ms. */
export function oldLeasesEndMs({ origin }: StateView, timings: BrokerTimings): number {
  return origin.restore === undefined ? 0 : origin.restore.atMs + silenceUntilFreeMs(timings);
}

/**
 * Chooses the leaders of the shards that wait for the disks after a restore. Any broker may have taken any shard over
 * since the backup, so nothing is chosen while one is awaited.
 */
export class Recovery {
  readonly #state: StateView;
  readonly #reported = new Map<string, Reported>();

  constructor(state: StateView) {
    this.#state = state;
  }

  note(row: AssignmentRow, broker: string, { end, lastEpoch = 0, setAside }: CopyReportMessage): void {
    if (!waitsForDisks(row)) return;
    const known = this.#reported.get(row.shard);
    const reported =
      known?.generation === row.generation ? known : { generation: row.generation, copies: new Map() };
    reported.copies.set(broker, { broker, lastEpoch, end, isSetAside: setAside === true });
    this.#reported.set(row.shard, reported);
  }

  /** Returns the shards that can resume now, as many as fit into an entry. */
  due(): Resumed[] {
    const state = this.#state;
    if (this.#reported.size === 0 || awaitedBrokers(state).length > 0) return [];
    const lost = lostBrokers(state);
    const due: Resumed[] = [];
    for (const [shard, { generation, copies }] of this.#reported) {
      const row = state.assignments.get(shard);
      if (row?.generation !== generation) this.#reported.delete(shard);
      const resumed = row?.generation === generation ? choose(state, row, copies, lost) : null;
      if (resumed !== null && due.push(resumed) === MAX_INVENTORY_ITEMS / 2) break;
    }
    return due;
  }
}

/** The brokers whose records will not return: they came back on an empty disk, or an operator has evicted them. */
function lostBrokers({ origin, brokers }: StateView): Set<string> {
  const evicted = [...brokers.values()].filter((row) => row.imported && row.evicted !== undefined);
  return new Set([...(origin.restore?.lost ?? []), ...evicted.map(({ id }) => id)]);
}

/**
 * Each leader began with every acknowledged record, so the copy with the latest epoch, and then the longest, has them all
 * (as in Raft, section 5.4.1). Returns `null` while a report is missing, and if only an operator can say that the shard
 * is to be empty.
 */
function choose(
  state: StateView,
  row: AssignmentRow,
  reports: ReadonlyMap<string, Copy>,
  lost: ReadonlySet<string>,
): Resumed | null {
  const copies: Copy[] = [];
  for (const id of row.replicas) {
    const broker = state.brokers.get(id);
    const copy = reports.get(id);
    if (copy !== undefined && isServing(broker)) copies.push(copy);
    else if (!lost.has(id) && !isGivenUp(broker)) return null;
  }
  const leads = ({ broker }: Copy): number => Number(broker === row.leader);
  copies.sort((a, b) => newestFirst(a, b) || leads(b) - leads(a) || compareStrings(a.broker, b.broker));
  const [best] = copies;
  if (best === undefined) return null;
  const mayHaveHadRecords =
    copies.some(({ isSetAside }) => isSetAside) ||
    (row.decision?.rule === FOUND ? lost.size > 0 : row.replicas.some((id) => lost.has(id)));
  if (best.end === 0 && mayHaveHadRecords) return null;
  const kept = copies.slice(0, state.resources.get(splitShard(row.shard).resource)?.replicationFactor);
  return {
    shard: row.shard,
    expectedGeneration: row.generation,
    replicas: kept.map(({ broker }) => broker),
    inSync: kept.filter((copy) => newestFirst(best, copy) === 0).map(({ broker }) => broker),
    records: best.end,
  };
}

/** A broker that has left after its return still counts: its copy may be the newest. */
function isGivenUp(broker: BrokerRow | undefined): boolean {
  return broker?.lifecycle === 'left' && (broker.imported || broker.evicted !== undefined);
}

function newestFirst(a: Copy, b: Copy): number {
  return b.lastEpoch - a.lastEpoch || b.end - a.end;
}
