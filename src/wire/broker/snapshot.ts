import { splitShard } from '../../../placement/model/fields/names.ts';
import { rowCause } from '../../../placement/model/shard/condition.ts';
import type { BrokerPush, WatchedRun } from '../../protocol/index.ts';
import {
  positionAt,
  rowsWithCopyOn,
  type AssignmentRow,
  type ResourceRow,
  type StateView,
} from '../../state/index.ts';
import { matchesFilter, type WatchFilter } from '../../watch/index.ts';
import { brokersOf, snapshotBrokers } from './own-brokers.ts';
import { watchedAssignment, watchedBroker, watchedResource } from './rows.ts';

/** The most rows in one message, about 100 KiB. */
const MAX_CHUNK_ROWS = 250;
/** A run has at most this many shards, so that it takes about the space of one row. */
const SHARDS_PER_RUN = 40;
/** The most rows that one turn filters, in a few milliseconds. */
const ROWS_AT_ONCE = 10_000;

export type SnapshotPush = Extract<BrokerPush, { type: 'watch.snapshot' }>;

/** The messages of a snapshot, up to the one with `done`. At each `null`, other work should get a turn. */
export type SnapshotParts = Generator<SnapshotPush | null, never>;

/**
 * Yields the messages of a snapshot of the present revision. Call the first `next` at once, because it
 * captures the rows. The state may change after that.
 */
export function* snapshotParts(state: StateView, filter: WatchFilter, watchId: number): SnapshotParts {
  const { revision } = state;
  const allBrokers = [...state.brokers.values()];
  const wanted = filter.resources && resourcesNamed(state, filter.resources);
  const resources = wanted?.map(([, resource]) => watchedResource(resource));
  const runs = filter.runs === true ? new Runs(wanted ?? []) : undefined;
  const all = candidateRows(state, filter);
  const rows: AssignmentRow[] = [];
  const named = new Set<string>();
  for (let from = 0; from < all.length; from += ROWS_AT_ONCE) {
    if (from > 0) yield null;
    for (const row of all.slice(from, from + ROWS_AT_ONCE)) {
      if (!matchesFilter(row, filter)) continue;
      if (filter.ownBrokers === true) for (const id of brokersOf(row)) named.add(id);
      if (runs?.take(row) !== true) rows.push(row);
    }
  }
  const brokers = snapshotBrokers(allBrokers, filter, named);
  // Brokers, resources, assignments and runs are treated as one long list, which is cut into chunks.
  const rowsAt = brokers.length + (resources?.length ?? 0);
  const runsAt = rowsAt + rows.length;
  for (let from = 0; ; from += MAX_CHUNK_ROWS) {
    const next = from + MAX_CHUNK_ROWS;
    const partOf = <T>(list: readonly T[], start: number): T[] =>
      list.slice(Math.max(0, from - start), Math.max(0, next - start));
    yield {
      type: 'watch.snapshot',
      watchId,
      assignments: partOf(rows, rowsAt).map((row) => watchedAssignment(row, state)),
      brokers: partOf(brokers, 0).map(watchedBroker),
      ...(resources && { resources: partOf(resources, brokers.length) }),
      ...(runs && { runs: partOf(runs.list, runsAt) }),
      done: next >= runsAt + (runs?.list.length ?? 0),
      ...positionAt(state, revision),
    };
  }
}

function resourcesNamed(state: StateView, keys: ReadonlySet<string> | 'all'): [string, ResourceRow][] {
  return [...(keys === 'all' ? state.resources.keys() : keys)].flatMap((key) => {
    const resource = state.resources.get(key);
    return resource === undefined ? [] : [[key, resource]];
  });
}

/** Returns a list that includes all rows that the filter selects. */
function candidateRows(state: StateView, { broker, resources }: WatchFilter): AssignmentRow[] {
  // A broker's rows are looked up through the index, unless it has more of them than one turn may handle.
  if (broker !== undefined && (state.copies.get(broker) ?? 0) <= ROWS_AT_ONCE)
    return rowsWithCopyOn(state, broker);
  if (typeof resources !== 'object') return state.assignments.list();
  // V8 joins long lists many times faster with `concat` than with `flatMap`.
  return ([] as AssignmentRow[]).concat(...[...resources].map((key) => state.assignments.listOf(key)));
}

type OpenRun = WatchedRun & { readonly shards: number[]; readonly epochs: number[] };

/**
 * Compresses a snapshot: shards that are served normally are grouped into runs by resource and leader, in
 * place of a row for each.
 */
class Runs {
  readonly list: OpenRun[] = [];
  /** For each resource, the last run of each leader, to which further shards are added. */
  readonly #open = new Map<string, { isExclusive: boolean; byLeader: Map<string, OpenRun> }>();

  constructor(resources: readonly (readonly [string, { readonly exclusive?: boolean | undefined }])[]) {
    for (const [key, { exclusive }] of resources)
      this.#open.set(key, { isExclusive: exclusive !== false, byLeader: new Map() });
  }

  /**
   * Adds a shard to a run. Returns `false` if the shard needs a full row, because it is not served normally.
   */
  take(row: AssignmentRow): boolean {
    const { resource, number } = splitShard(row.shard);
    const open = this.#open.get(resource);
    if (open === undefined || rowCause(row) !== null) return false;
    const { leader, resourceId } = row;
    let run = open.byLeader.get(leader);
    if (run === undefined || run.shards.length === SHARDS_PER_RUN) {
      run = {
        resource,
        ...(resourceId !== undefined && { resourceId }),
        leader,
        shards: [],
        epochs: [],
        ...(!open.isExclusive && { exclusive: false }),
      };
      open.byLeader.set(leader, run);
      this.list.push(run);
    }
    run.shards.push(number);
    run.epochs.push(row.epoch);
    return true;
  }
}
