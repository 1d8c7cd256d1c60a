import {
  awaitedProblem,
  clusterProblems,
  COMMITTED_ROW_BYTES,
  endedModeProblem,
  MAX_KEPT_COUNTER,
  fixedBrokers,
  growthRefusal,
  protectionRefusal,
  SHARD_BYTES,
  stopsProblem,
  type CommandOf,
  firstOf,
  MAX_BROKERS,
  type ClusterRows,
} from '../command/index.ts';
import {
  compareStrings,
  hasFeature,
  modeChangeFields,
  modesOf,
  policyRow,
  resourceKey,
  splitShard,
  withAim,
  withMeasures,
  type Assignment,
  type Resource,
} from '../../placement/model/index.ts';
import { countBytes, type ClusterState, type ImportPart } from '../state/index.ts';
import { leaveStore } from './brokers/stranded.ts';
import { growthProblem } from './growth.ts';
import { done, refuse, type Outcome, type Sliced, MAX_LISTED } from './outcome.ts';
import { evidenceOf, leaseProblem, newCreatedRevision } from './resource.ts';
import { tellMinInSync } from './row.ts';

type Rows = Pick<ImportPart, 'brokers' | 'resources' | 'assignments'>;

/** Stages one part of an import. Readers do not see its rows until the import is committed. */
export function importPart(state: ClusterState, { type: _type, ...part }: CommandOf<'importPart'>): Outcome {
  const full = growthProblem(state, `part ${part.part} of import ${part.importId}`, countBytes(part));
  if (full !== null) return full;
  state.imports.stage(part, { index: state.appliedIndex, timeMs: state.timeMs });
  return done({ part: part.part });
}

export function abortImport(state: ClusterState, { importId }: CommandOf<'abortImport'>): Outcome {
  if (!state.imports.has(importId)) {
    return refuse('not_found', `there is no import ${importId}: it was committed, aborted, or has expired`);
  }
  state.imports.drop(importId);
  return done({ importId });
}

/** Replaces the state by the staged parts. All checks come before the first write, so it writes all or nothing. */
export function* importCommit(state: ClusterState, command: CommandOf<'importCommit'>): Sliced<Outcome> {
  const { importId, parts: count, overwrite, recovers, stops = [] } = command;
  const parts = state.imports.collect(importId, count);
  if (parts === null) {
    return refuse(
      'not_found',
      `import ${importId} does not have exactly the parts 0 to ${count - 1}: start again`,
    );
  }
  const used = state.brokers.size + state.resources.size;
  if (used > 0 && !overwrite) {
    const what = `${state.brokers.size} brokers and ${state.resources.size} resources`;
    return refuse('refused', `the cluster is in use (${what}): give "overwrite" to replace them`);
  }
  const [protection] = [...state.resources.values()]
    .flatMap((row) => protectionRefusal(row, 'overwrite')?.message ?? [])
    .sort(compareStrings);
  if (protection !== undefined) return refuse('refused', protection);
  const rows: Rows = {
    brokers: parts.flatMap((part) => part.brokers),
    resources: parts.flatMap((part) => part.resources),
    // There may be a million rows: `concat` is much faster than `flatMap`.
    assignments: new Array<Assignment>().concat(...parts.map((part) => part.assignments)),
  };
  const problem =
    (yield* clusterProblems(rows)) ??
    endedModeProblem(rows.brokers, command.timeMs ?? 0) ??
    stopsProblem(rows, stops);
  if (problem !== null) return refuse(problem.code, problem.message);
  const awaited = recovers === undefined ? awaitedProblem(state) : null;
  if (awaited !== null) return refuse('refused', awaited);
  const full = sizeProblem(state, importId, rows);
  if (full !== null) return full;
  const kept = command.keepsRecords === true ? yield* resourcesWithRecords(state) : new Set<string>();
  const refusal = recovers === undefined ? keptProblem(state, kept, rows) : recoveryProblem(kept, rows);
  if (refusal !== null) return refusal;
  const leased = leaseProblem(state, replacedResources(state, kept, rows));
  if (leased !== null) return leased;
  const times = new ImportedTimes(yield* fileTime(rows, command.timeMs), state.timeMs);
  state.imports.drop(importId);
  // The stops are cleared together. Ending them one by one would record their ends in the order of a map.
  if (state.stops.length > 0) state.setStops([]);
  if (recovers !== undefined) state.noteOrigin({ recovers });
  yield* clear(state, kept, rows);
  putBrokers(state, rows, times);
  yield* putResources(state, rows);
  yield* putAssignments(state, rows, { times, kept, isRecovery: recovers !== undefined });
  // `balanceTotals` stays off if the file does not mention it, since a file of an earlier release cannot have
  // that key.
  const keepsOff = state.policy.balanceTotals === false && command.policy.balanceTotals === undefined;
  state.setPolicy(keepsOff ? policyRow({ ...command.policy, balanceTotals: false }) : command.policy);
  // The planner's events for the single rows are replaced by one event, `imported`.
  state.answerEvents(state.appliedIndex);
  state.noteEvent({ event: 'imported' });
  if (stops.length > 0)
    state.setStops(stops.map((stop) => ({ ...stop, untilMs: stop.untilMs && times.at(stop.untilMs) })));
  const { brokers, resources, assignments } = rows;
  return done({ brokers: brokers.length, resources: resources.length, assignments: assignments.length });
}

/**
 * Checks that the state has room for the committed import. Committed rows are larger than staged ones, and
 * shards without an assignment will get one.
 */
function sizeProblem({ imports, maxBytes }: ClusterState, importId: string, rows: Rows): Outcome | null {
  const { brokers, resources, assignments } = rows;
  const unplaced = resources.reduce((sum, { shards }) => sum + shards, 0) - assignments.length;
  const bytes = (brokers.length + assignments.length) * COMMITTED_ROW_BYTES + unplaced * SHARD_BYTES;
  return growthProblem(
    { bytes: imports.bytes, unplacedShards: 0, maxBytes },
    `the commit of import ${importId}`,
    bytes,
  );
}

/** Returns the resources whose assignments the import deletes, or whose keys it maps to other shards. */
function replacedResources(state: ClusterState, kept: ReadonlySet<string>, file: Rows): Set<string> {
  const shards = new Map(file.resources.map((row) => [resourceKey(row), row.shards]));
  const replaced = [...state.resources].filter(
    ([key, row]) => !kept.has(key) || shards.get(key) !== row.shards,
  );
  return new Set(replaced.map(([key]) => key));
}

function recoveryProblem(kept: ReadonlySet<string>, { assignments }: Rows): Outcome | null {
  if (kept.size > 0)
    return refuse(
      'refused',
      'this cluster has records of its own: recover into nodes with empty data directories',
    );
  return assignments.some(({ generation }) => generation > MAX_KEPT_COUNTER)
    ? refuse('limit_exceeded', `a recovery takes generations up to ${MAX_KEPT_COUNTER}`)
    : null;
}

/**
 * Deletes all resources but the `kept` ones. If any are kept, the brokers stay too, and keep their leases.
 */
function* clear(state: ClusterState, kept: ReadonlySet<string>, { resources }: Rows): Sliced<void> {
  const minimums = new Map(resources.map((row) => [resourceKey(row), row.minInSync]));
  for (const row of state.assignments.list()) {
    // The row of a kept shard is written again, which tells its brokers the file's `minInSync`.
    const { resource } = splitShard(row.shard);
    if (kept.has(resource)) tellMinInSync(state, withAim(row, undefined), minimums.get(resource));
    else state.deleteAssignment(row.shard);
    yield;
  }
  for (const key of [...state.resources.keys()]) {
    if (!kept.has(key)) state.deleteResource(key);
    yield;
  }
  if (kept.size > 0) return;
  for (const row of [...state.brokers.values()].sort((a, b) => compareStrings(a.id, b.id))) {
    if (hasFeature(state, 'strandedStores')) leaveStore(state, row);
    state.deleteBroker(row.id);
  }
}

function putBrokers(state: ClusterState, rows: Rows, times: ImportedTimes): void {
  const incarnations = rebase(
    state.header.incarnationFloor,
    rows.brokers.map((row) => row.incarnation),
  );
  for (const broker of rows.brokers) {
    if (state.brokers.has(broker.id)) continue;
    state.putBroker({
      ...broker,
      ...modesOf(broker, (ms) => times.at(ms)),
      registeredAtMs: times.registeredAt(broker.registeredAtMs),
      downSinceMs: broker.downSinceMs === null ? null : times.at(broker.downSinceMs),
      incarnation: incarnations(broker.incarnation),
      addresses: {},
      labels: broker.labels ?? {},
      storeId: broker.storeId ?? null,
      starts: broker.starts ?? null,
      imported: true,
    });
  }
  if (rows.brokers.length > 0) {
    const earliestMs = rows.brokers.reduce((least, b) => Math.min(least, b.registeredAtMs), Infinity);
    state.noteRegistration(times.registeredAt(earliestMs));
  }
}

function* putResources(state: ClusterState, { resources }: Rows): Sliced<void> {
  const createdFloor = highest(resources.map(({ createdRevision = 0 }) => createdRevision));
  if (createdFloor > (state.origin.createdFloor ?? 0)) state.noteOrigin({ createdFloor });
  for (const resource of resources) {
    const known = state.resources.get(resourceKey(resource));
    const { createdRevision = newCreatedRevision(state) } = resource;
    state.putResource({ ...resource, ...(known === undefined ? { createdRevision } : evidenceOf(known)) });
    yield;
  }
}

function* putAssignments(
  state: ClusterState,
  rows: Rows,
  { times, kept, isRecovery }: { times: ImportedTimes; kept: ReadonlySet<string>; isRecovery: boolean },
): Sliced<void> {
  const given = rows.assignments.map((row) => row.generation);
  // A lost cluster may have used every epoch up to now. The file's epochs are already in the records, so the
  // new ones must exceed those too.
  const ofLostCluster = isRecovery ? Math.max(highest(given), state.epochFloor - 1) : 0;
  const generations = rebase(Math.max(state.maxGeneration, ofLostCluster), given);
  // Aims and past failures are not imported. They belong to the old cluster's layout, and to brokers that
  // have not registered here yet.
  for (const row of rows.assignments) {
    yield;
    const { shard, move, home } = row;
    if (kept.size > 0 && kept.has(splitShard(shard).resource)) continue;
    // The fields are listed one by one, because V8 is several times slower at spreading a row and adding to
    // it.
    const imported = {
      shard,
      leader: row.leader,
      replicas: row.replicas,
      inSync: row.inSync,
      generation: generations(row.generation),
      epoch: generations(row.epoch),
      state: row.state,
      failedMoves: row.failedMoves,
      move: move && {
        ...move,
        startedAtMs: times.at(move.startedAtMs),
        progressAtMs: times.at(move.progressAtMs),
      },
      drained: false,
      stagedIncarnation: move && (state.brokers.get(move.to)?.incarnation ?? null),
      served: 'leader',
      decision: null,
    } as const;
    const stored = withMeasures(home === undefined ? imported : { ...imported, home }, row);
    // The shard resumes one epoch after its newest copy. The file does not give that copy's length, so the
    // end is the highest possible.
    const resumed = { epoch: imported.epoch, lastEpoch: Math.max(0, row.epoch - 1), end: MAX_KEPT_COUNTER };
    state.putAssignment(isRecovery && hasFeature(state, 'evidence') ? { ...stored, resumed } : stored);
  }
}

/**
 * Returns a function that maps a generation or incarnation of the file to one of this cluster. A new cluster
 * keeps the file's numbers, unless they are close to the limit. Any other cluster gives every row its first
 * unused number, so that no broker or watcher mistakes an imported row for one that it has seen.
 */
function rebase(used: number, given: readonly number[]): (value: number) => number {
  return used === 0 && highest(given) <= MAX_KEPT_COUNTER ? (value) => value : () => used + 1;
}

function highest(values: readonly number[]): number {
  return values.reduce((most, value) => Math.max(most, value), 0);
}

/**
 * Returns the keys of the resources that may have records: a copy is on a broker whose process or store is known. Only
 * the cluster knows which of their copies are in sync now, so a file must not replace their rows.
 */
function* resourcesWithRecords(state: ClusterState): Sliced<Set<string>> {
  const keys = new Set<string>();
  const isKnown = (id: string): boolean => {
    const broker = state.brokers.get(id);
    return broker !== undefined && (!broker.imported || broker.storeId !== null);
  };
  for (const { shard, replicas } of state.assignments.list()) {
    if (replicas.some(isKnown)) keys.add(splitShard(shard).resource);
    yield;
  }
  return keys;
}

/**
 * Refuses a file that cannot hold all records of the `kept` resources, or that leaves no room for the brokers
 * that stay.
 */
function keptProblem(state: ClusterState, kept: ReadonlySet<string>, file: ClusterRows): Outcome | null {
  if (kept.size === 0) return null;
  const given = new Map(file.resources.map((row) => [resourceKey(row), row]));
  const lost = [...state.resources]
    .filter(([key, row]) => kept.has(key) && !covers(given.get(key), row))
    .map(([key]) => key)
    .sort(compareStrings);
  const [loosened] = lost.filter((key) => given.has(key) && state.resources.get(key)?.exclusive === false);
  if (loosened !== undefined && given.get(loosened)?.exclusive !== false)
    return refuse(
      'refused',
      `${loosened} cannot become exclusive again: give it "exclusive": false in the file`,
    );
  if (lost.length > 0) {
    return refuse(
      'refused',
      `the import would delete records of ${firstOf(lost, MAX_LISTED)}: the file must have each with the same name, id and durability, ` +
        'and no fewer shards. Export again, delete them first, or give --discard-records to delete all records',
    );
  }
  const fixed = fixedBrokers(state);
  for (const key of [...kept].sort(compareStrings)) {
    const refusal = growthRefusal(state.resources.get(key)!, given.get(key)!, fixed);
    if (refusal !== null) return refuse(refusal.code, refusal.message);
  }
  const brokers = state.brokers.size + file.brokers.filter(({ id }) => !state.brokers.has(id)).length;
  if (brokers <= MAX_BROKERS) return null;
  return refuse(
    'limit_exceeded',
    `the cluster and the file have ${brokers} brokers together, at most ${MAX_BROKERS} are allowed`,
  );
}

function covers(given: Resource | undefined, { id, durable, shards, exclusive }: Resource): boolean {
  if (given === undefined || (exclusive === false && given.exclusive !== false)) return false;
  return given.id === id && given.durable === durable && given.shards >= shards;
}

/**
 * Converts the times of an imported file to the cluster time. What happened an hour before the file was written
 * happened an hour before the import. Times before the start of this cluster become 0.
 */
export class ImportedTimes {
  readonly #shiftMs: number;
  readonly #latestMs: number;

  /**
   * @param fileNowMs when the file was written, by the clock of its cluster
   * @param nowMs the time of this cluster
   */
  constructor(fileNowMs: number, nowMs: number) {
    this.#shiftMs = nowMs - fileNowMs;
    this.#latestMs = nowMs + modeChangeFields.forMs.max;
  }

  /**
   * Converts one time of the file. Only the end of a broker's mode lies in the future, and it is capped at
   * the longest mode that an operator may set.
   */
  at(fileMs: number): number {
    return Math.min(Math.max(0, fileMs + this.#shiftMs), this.#latestMs);
  }

  /** Converts a time of registration. 0 means that the file does not have it, and stays 0. */
  registeredAt(fileMs: number): number {
    return fileMs === 0 ? 0 : this.at(fileMs);
  }
}

/** Returns when the file was written, by its own clock: the latest of its `timeMs` and the times in its rows. */
export function* fileTime({ brokers, assignments }: ClusterRows, timeMs: number | null): Sliced<number> {
  let latestMs = timeMs ?? 0;
  for (const { registeredAtMs, downSinceMs } of brokers) {
    latestMs = Math.max(latestMs, registeredAtMs, downSinceMs ?? 0);
  }
  for (const { move } of assignments) {
    if (move !== null) latestMs = Math.max(latestMs, move.startedAtMs, move.progressAtMs);
    yield;
  }
  return latestMs;
}
