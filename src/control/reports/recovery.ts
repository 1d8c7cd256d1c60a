import {
  chooseNewest,
  hasFeature,
  isServing,
  splitShard,
  type LogPosition,
} from '../../../placement/model/index.ts';
import { awaitedBrokers, keepsRecords, MAX_INVENTORY_ITEMS, type CommandOf } from '../../command/index.ts';
import type { CopyReportMessage } from '../../protocol/index.ts';
import {
  RESTORED,
  waitsForDisks,
  type AssignmentRow,
  type BrokerRow,
  type StateView,
} from '../../state/index.ts';

type Resumed = CommandOf<'resumeShards'>['shards'][number];

/** A copy as its own broker has reported it. */
export interface ReportedCopy extends LogPosition {
  readonly broker: string;
  /** The copy is empty, but the broker has set an earlier one aside. */
  readonly isSetAside: boolean;
}

/** The reports about one shard. Any change of its row makes them void, and the brokers report again. */
interface Reported {
  readonly generation: number;
  readonly copies: Map<string, ReportedCopy>;
}

/**
 * Knows the copies of the shards that no copy in sync serves, and chooses the leaders of those that wait for the disks after a
 * restore. Any broker may have taken any shard over since the backup, so nothing is chosen while one is awaited.
 */
export class Recovery {
  readonly #state: StateView;
  readonly #reported = new Map<string, Reported>();

  constructor(state: StateView) {
    this.#state = state;
  }

  note(row: AssignmentRow, broker: string, { end, lastEpoch = 0, setAside }: CopyReportMessage): void {
    const known = this.#reported.get(row.shard);
    const reported =
      known?.generation === row.generation ? known : { generation: row.generation, copies: new Map() };
    reported.copies.set(broker, { broker, lastEpoch, end, isSetAside: setAside === true });
    this.#reported.set(row.shard, reported);
  }

  /** Returns the copies by broker, as far as they were reported for this row. */
  copies({ shard, generation }: AssignmentRow): ReadonlyMap<string, ReportedCopy> {
    const known = this.#reported.get(shard);
    return known?.generation === generation ? known.copies : new Map();
  }

  /** Returns the shards that can resume now, as many as fit into an entry. */
  due(): Resumed[] {
    const state = this.#state;
    if (this.#reported.size === 0) return [];
    if (state.origin.restore !== undefined && awaitedBrokers(state).length > 0) return [];
    const lost = lostBrokers(state);
    const due: Resumed[] = [];
    for (const [shard, { generation, copies }] of this.#reported) {
      const row = state.assignments.get(shard);
      if (row?.generation !== generation) this.#reported.delete(shard);
      const resumed =
        row?.generation === generation && waitsForDisks(row) ? choose(state, row, copies, lost) : null;
      if (resumed !== null && due.push(resumed) === MAX_INVENTORY_ITEMS / 2) break;
    }
    return due;
  }
}

/** The brokers whose records will not return: they came back on an empty disk, or an operator has evicted them. */
function lostBrokers({ origin, brokers }: StateView): Set<string> {
  const evicted = [...brokers.values()].filter(
    (row) => row.imported && row.evicted !== undefined && keepsRecords(row),
  );
  return new Set([...(origin.restore?.lost ?? []), ...evicted.map(({ id }) => id)]);
}

/** Returns `null` while a report is missing, and if only an operator can say that the shard is to be empty. */
function choose(
  state: StateView,
  row: AssignmentRow,
  reports: ReadonlyMap<string, ReportedCopy>,
  lost: ReadonlySet<string>,
): Resumed | null {
  const copies: ReportedCopy[] = [];
  for (const id of row.replicas) {
    const broker = state.brokers.get(id);
    const copy = reports.get(id);
    if (copy !== undefined && isServing(broker)) copies.push(copy);
    else if (!lost.has(id) && !isGivenUp(broker)) return null;
  }
  const count = state.resources.get(splitShard(row.shard).resource)?.replicationFactor;
  const chosen = chooseNewest(copies, { count, leader: row.leader });
  if (chosen === null) return null;
  const { best, replicas, inSync } = chosen;
  const mayHaveHadRecords =
    copies.some(({ isSetAside }) => isSetAside) ||
    (row.decision?.rule === RESTORED ? row.replicas.some((id) => lost.has(id)) : lost.size > 0);
  if (best.end === 0 && mayHaveHadRecords) return null;
  return {
    shard: row.shard,
    expectedGeneration: row.generation,
    replicas,
    inSync,
    records: best.end,
    ...(hasFeature(state, 'evidence') && { lastEpoch: best.lastEpoch }),
  };
}

/** A broker that has left after its return still counts: its copy may be the newest. */
function isGivenUp(broker: BrokerRow | undefined): boolean {
  return broker?.lifecycle === 'left' && (broker.imported || broker.evicted !== undefined);
}
