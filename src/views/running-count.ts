// Keeps counts of the shards up to date by counting only what has changed since they were last read.
import { Pools } from '../../placement/layout/index.ts';
import { compareShards, splitShard } from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { inSlices, stepsInSlices } from '../platform/slices.ts';
import type { AssignmentRow, BrokerRow, ResourceRow, StateView } from '../state/index.ts';
import { perRevision } from './per-revision.ts';

/** The rows of one revision. Later writes do not change them. */
export interface Rows {
  readonly revision: number;
  readonly clusterVersion: number;
  readonly brokers: ReadonlyMap<string, BrokerRow>;
  readonly resources: ReadonlyMap<string, ResourceRow>;
  readonly assignments: readonly AssignmentRow[];
  /** The pools of these brokers under the policy. They last until a broker or the policy changes. */
  readonly pools: Pools;
}

export interface Count {
  /**
   * Counts a shard, or takes it back. What a shard adds may depend only on its row, its resource, the brokers
   * that have its copies, and the policy. It is taken back with the `rows` that it was counted with, or with
   * rows that are the same in all of those.
   */
  count(row: AssignmentRow, by: 1 | -1, rows: Rows): void;
}

/** Brings a count up to the state as it is at the call. The count then stays as it is until `read` has ended. */
export type RunningCount<Kept> = <T>(
  state: StateView,
  clock: Clock,
  read: (kept: Kept, rows: Rows) => T | Promise<T>,
) => Promise<T>;

const ignore = (): void => {};

interface Run<Kept> {
  counted: { readonly kept: Kept; readonly rows: Rows } | null;
  /** Settles when the last reader in the queue has ended. */
  idle: Promise<unknown>;
}

/** Returns a running count. Each state gets its own from `begin`, and a new one when the policy changes. */
export function runningCount<Kept extends Count>(begin: (state: StateView) => Kept): RunningCount<Kept> {
  const runs = new WeakMap<StateView, Run<Kept>>();
  return (state, clock, read) => {
    const rows = rowsOf(state, clock);
    const run = runs.get(state) ?? { counted: null, idle: Promise.resolve() };
    runs.set(state, run);
    const answer = run.idle.then(async () => {
      const last = run.counted?.rows.pools.policy === rows.pools.policy ? run.counted : null;
      // A count that fails halfway must not be built upon.
      run.counted = null;
      const kept = last?.kept ?? begin(state);
      const { gone, come } = last
        ? await changesSince(last.rows, rows, clock)
        : { gone: [], come: rows.assignments };
      await inSlices(gone, clock, (row) => kept.count(row, -1, last!.rows));
      await inSlices(come, clock, (row) => kept.count(row, 1, rows));
      run.counted = { kept, rows };
      return read(kept, rows);
    });
    run.idle = answer.then(ignore, ignore);
    return answer;
  };
}

/** Returns a running list of the rows that pass a test, sorted by shard. */
export function runningList(
  test: (row: AssignmentRow) => boolean,
): (state: StateView, clock: Clock) => Promise<AssignmentRow[]> {
  const running = runningCount(() => {
    const found = new Set<AssignmentRow>();
    return { found, count: (row, by) => test(row) && (by > 0 ? found.add(row) : found.delete(row)) };
  });
  return (state, clock) =>
    running(state, clock, ({ found }) => [...found].sort((a, b) => compareShards(a.shard, b.shard)));
}

const lastPools = new WeakMap<StateView, Pools>();

/** Whether the pools are still those of the state, and most of them are still in use. */
function areCurrent(pools: Pools, { brokers, policy, resources }: StateView): boolean {
  const known = pools.brokers.rows;
  const isSame = known.length === brokers.size && known.every((row) => brokers.get(row.id) === row);
  return isSame && pools.policy === policy && pools.size <= 2 * resources.size;
}

const rowsOf = perRevision((state): Rows => {
  const { revision, clusterVersion, brokers, policy } = state;
  let pools = lastPools.get(state);
  if (pools === undefined || !areCurrent(pools, state))
    lastPools.set(state, (pools = new Pools([...brokers.values()], policy)));
  const assignments = state.assignments.list();
  return {
    revision,
    clusterVersion,
    brokers: new Map(brokers),
    resources: new Map(state.resources),
    assignments,
    pools,
  };
});

/** The rows to take back, and those to count. */
interface Changes {
  readonly gone: AssignmentRow[];
  readonly come: AssignmentRow[];
}

/** Counts that were last read together share the search for their changes. */
const found = new WeakMap<Rows, { readonly revision: number; readonly changes: Promise<Changes> }>();

function changesSince(before: Rows, after: Rows, clock: Clock): Promise<Changes> {
  if (before === after) return Promise.resolve({ gone: [], come: [] });
  if (found.get(before)?.revision !== after.revision)
    found.set(before, {
      revision: after.revision,
      changes: stepsInSlices(findChanges(before, after), clock),
    });
  return found.get(before)!.changes;
}

const ROWS_PER_STEP = 256;

/**
 * Walks both lists side by side. Rows never change, so the same object means the same row. The lists have their
 * common rows in the same order; if they had not, some rows would merely be counted again.
 */
function* findChanges(before: Rows, after: Rows): Generator<void, Changes, void> {
  const brokers = changedKeys(before.brokers, after.brokers);
  const resources = changedKeys(before.resources, after.resources);
  const isAffected = ({ shard, replicas }: AssignmentRow): boolean =>
    (brokers.size > 0 && replicas.some((id) => brokers.has(id))) ||
    (resources.size > 0 && resources.has(splitShard(shard).resource));
  const changes: Changes = { gone: [], come: [] };
  for (let i = 0, j = 0, n = 0; i < before.assignments.length || j < after.assignments.length; n++) {
    if (n % ROWS_PER_STEP === 0) yield;
    const old = before.assignments[i];
    const row = after.assignments[j];
    const isSame = old === row;
    const isNew = row !== undefined && (old === undefined || row.revision > before.revision);
    const differs = !isSame || isAffected(row!);
    if (isSame || !isNew) {
      if (differs) changes.gone.push(old!);
      i++;
    }
    if (isSame || isNew) {
      if (differs) changes.come.push(row!);
      j++;
    }
  }
  return changes;
}

function changedKeys<Row>(before: ReadonlyMap<string, Row>, after: ReadonlyMap<string, Row>): Set<string> {
  const changed = new Set<string>();
  let kept = 0;
  after.forEach((row, key) => {
    const old = before.get(key);
    if (old !== undefined) kept++;
    if (old !== row) changed.add(key);
  });
  if (kept < before.size) for (const key of before.keys()) if (!after.has(key)) changed.add(key);
  return changed;
}
