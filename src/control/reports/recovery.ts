import { chooseNewest, isServing, splitShard, type LogPosition } from '../../../placement/model/index.ts';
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
  /** Whether the copy is empty, but the broker has set an earlier copy of the shard aside. */
  readonly isSetAside: boolean;
}

/**
 * The reported copies of one shard. They are valid only for this generation of the row; after a change, the
 * brokers report again.
 */
interface Reported {
  readonly generation: number;
  readonly copies: Map<string, ReportedCopy>;
}

/**
 * Collects the reported copies of shards that no in-sync copy serves. After a restore, it also chooses the
 * leaders of the shards that wait for the brokers' disks. Any broker may have taken over any shard since the
 * backup, so no leader is chosen while a broker is still awaited.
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

  /** Returns the copies that were reported for this generation of the row, by broker. */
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

/**
 * Returns the brokers whose records will not return, because they came back on an empty disk or an operator
 * has evicted them.
 */
function lostBrokers({ origin, brokers }: StateView): Set<string> {
  const evicted = [...brokers.values()].filter(
    (row) => row.imported && row.evicted !== undefined && keepsRecords(row),
  );
  return new Set([...(origin.restore?.lost ?? []), ...evicted.map(({ id }) => id)]);
}

/**
 * Chooses the copies with which a shard resumes. Returns `null` while a broker's report is missing, and also
 * if all copies are empty but records may have been lost. Only an operator may accept that loss.
 */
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
    lastEpoch: best.lastEpoch,
  };
}

/**
 * Whether the cluster no longer waits for this broker's copy. A broker that has returned and then left by
 * itself is still waited for, because its copy may be the newest.
 */
function isGivenUp(broker: BrokerRow | undefined): boolean {
  return broker?.lifecycle === 'left' && (broker.imported || broker.evicted !== undefined);
}
