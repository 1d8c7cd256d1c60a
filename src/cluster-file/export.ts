import {
  afterEndedModes,
  assignmentRow,
  clusterFile,
  layoutToExport,
  MODES,
  withAim,
  withoutLapses,
  type Assignment,
  type ClusterFile,
} from '../../placement/model/index.ts';
import { deployAmong } from '../../placement/service/index.ts';
import { inShardOrder, type AssignmentRow, type BrokerRow, type StateView } from '../state/index.ts';
import { aimCheck } from './aims.ts';

/** How many rows one step of the export copies, which takes about a millisecond. */
const ROWS_PER_STEP = 2_000;

/**
 * Makes the cluster file that `export` prints and `import` reads, in steps. It shows the state at the first step,
 * even if the state changes meanwhile.
 *
 * @param nowMs cluster time, ms
 */
export function* exportCluster(state: StateView, nowMs: number): Generator<void, ClusterFile, void> {
  const taken = state.assignments.list();
  const layoutState = { layout: state.layout, events: state.events };
  const rows = {
    // Modes whose time is over are left out. The leader may not have ended them yet, but a file with one is
    // invalid.
    // The mark `unreachable` is no part of the format, since a cluster finds it out by itself.
    brokers: [...state.brokers.values()].map(
      ({ unreachable: _mark, ...row }) => afterEndedModes([row], nowMs)[0] ?? row,
    ),
    // Only stored data of cluster version 9 has `nextMinInSync`, which means nothing to an import.
    resources: [...state.resources.values()].map(({ nextMinInSync: _unused, ...row }) => row),
    assignments: [],
    policy: state.policy,
    stops: state.stops,
  };
  let layout = layoutToExport(
    layoutState,
    yield* some(taken, ({ aim, move }) => aim !== undefined || move !== null),
  );
  if (layout !== undefined) {
    // If any aim contradicts its rows, the layout is left out. An import would refuse such a file, but can
    // make its own layout.
    const problemOf = aimCheck({ ...rows, layout });
    if (yield* some(taken, (row) => problemOf(withAim(row, row.aim)) !== null)) layout = undefined;
  }
  const isDeploying = deployAmong(rows.brokers, nowMs) !== null;
  const timed =
    isDeploying || rows.brokers.some(hasTimes) || rows.stops.length > 0 || (yield* some(taken, isTimed));
  // The field `redeployed` means nothing once a deploy is over.
  const brokers = isDeploying ? rows.brokers : rows.brokers.map(({ redeployed: _over, ...row }) => row);
  const file = clusterFile({ timeMs: timed ? nowMs : undefined, layout, ...rows, brokers });
  const assignments: Assignment[] = [];
  // Brokers report addresses and failures again, and only a running cluster can tell which copies have kept their logs.
  for (const { copyAddresses: _own, failedCopies: _failed, ...row } of yield* inShardOrder(taken)) {
    assignments.push(assignmentRow(withoutLapses(withAim(withoutWait(row), layout && row.aim))));
    if (assignments.length % ROWS_PER_STEP === 0) yield;
  }
  return { ...file, assignments };
}

/**
 * Whether the planner compares a time in this broker's row with the current time. Only then does the file
 * need `timeMs`, so that repeated exports of a quiet cluster are equal.
 */
function hasTimes(row: BrokerRow): boolean {
  return (
    row.lifecycle === 'down' || row.lifecycle === 'left' || MODES.some((mode) => row[mode] !== undefined)
  );
}

/** Whether the planner compares a time in this assignment with the current time. */
function isTimed({ move, failures, inSync, replicas }: AssignmentRow): boolean {
  return move !== null || failures !== undefined || inSync.length < replicas.length;
}

function* some(
  rows: readonly AssignmentRow[],
  test: (row: AssignmentRow) => boolean,
): Generator<void, boolean, void> {
  for (const [i, row] of rows.entries()) {
    if (test(row)) return true;
    if (i % ROWS_PER_STEP === ROWS_PER_STEP - 1) yield;
  }
  return false;
}

function withoutWait(row: Assignment): Assignment {
  if (row.move?.awaitsWork === undefined) return row;
  const { awaitsWork: _awaitsWork, ...move } = row.move;
  return { ...row, move };
}
