import { NEWEST_CLUSTER_VERSION } from '../../../placement/model/features.ts';
import { DEFAULT_BROKER_TIMINGS, leaseWithMarginsMs } from '../../../src/control/leases/timings.ts';
import type { Policy, Resource } from '../../../placement/index.ts';
import type { Concerns } from '../../../src/node/index.ts';
import {
  ClusterState,
  type AssignmentRow,
  type BrokerRow,
  type HistoryRow,
} from '../../../src/state/index.ts';
import { ChangeRing } from '../../../src/watch/index.ts';
import { assignmentRow, broker, replicated } from '../rows.ts';

/** A live broker that has registered once, with the fields that only the replicated state has. */
export function brokerRow(id: string, fields: Partial<BrokerRow> = {}): BrokerRow {
  const kept = { addresses: {}, labels: {}, storeId: null, starts: null, imported: false, revision: 1 };
  return { ...broker(id), ...kept, ...fields };
}

/** A replicated state whose rows a test writes directly, without the commands that would lead to them. */
export class HandState {
  readonly view = new ClusterState();
  readonly ring = new ChangeRing();
  timeMs = 0;
  #isQuiet = false;

  /** Starts with these live brokers. */
  constructor(...brokers: string[]) {
    this.view.setClusterVersion(NEWEST_CLUSTER_VERSION);
    this.view.setLongestLease(leaseWithMarginsMs(DEFAULT_BROKER_TIMINGS));
    for (const id of brokers) this.broker(id);
  }

  /** Writes one entry, and tells the subscribers of the ring. */
  write(change: (state: ClusterState) => void): void {
    this.view.begin(this.view.appliedIndex + 1, this.timeMs);
    change(this.view);
    const set = this.view.end();
    if (set !== null && !this.#isQuiet) this.ring.push(set);
  }

  /** Makes the writes arrive as a snapshot: subscribers learn only that they have missed changes. */
  install(writes: () => void): void {
    this.#isQuiet = true;
    writes();
    this.#isQuiet = false;
    this.ring.reset(this.view.revision);
  }

  broker(id: string, fields: Partial<BrokerRow> = {}): BrokerRow {
    const row = brokerRow(id, fields);
    this.write((state) => state.putBroker(row));
    return row;
  }

  /** A stream with two copies of each shard. */
  stream(name: string, shards: number, fields: Partial<Resource> = {}): void {
    this.write((state) => state.putResource({ ...replicated(name, shards, fields), createdRevision: 7 }));
  }

  shard(shard: string, replicas: readonly string[], fields: Partial<AssignmentRow> = {}): AssignmentRow {
    const row = assignmentRow(shard, replicas, fields);
    this.write((state) => state.putAssignment(row));
    return row;
  }

  /** Writes the stream `s` and equal rows for all its shards. Returns their keys. */
  shards(count: number, replicas: readonly string[], fields: Partial<AssignmentRow> = {}): string[] {
    const [row, keys] = [assignmentRow('', replicas, fields), shardKeys(count)];
    this.stream('s', count);
    this.write((state) => keys.forEach((shard) => state.putAssignment({ ...row, shard })));
    return keys;
  }

  policy(patch: Partial<Policy>): void {
    this.write((state) => state.setPolicy({ ...state.policy, ...patch }));
  }
}

/** The first shards of the stream `s`. */
export function shardKeys(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `stream:s/${n}`);
}

/** An event of the history that concerns nothing, at the revision of its id. */
export function historyRow(id: number, fields: Partial<HistoryRow> = {}): HistoryRow {
  return {
    ...{ id, revision: id, timeMs: 0, wallMs: 0, event: 'rebalance', by: null },
    ...{ brokers: [], resource: null, shards: [], detail: [], because: [] },
    ...fields,
  };
}

/** What the Raft leader of a healthy cluster says. */
export const NO_CONCERNS: Concerns = {
  ...{ nowMs: 10_000_000, unheard: [], downAfterMs: 6_500 },
  blocked: { reasons: {}, example: null },
};
