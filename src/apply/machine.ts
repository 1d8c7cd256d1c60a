import { MAX_COUNTER, resourceKey } from '../../placement/model/index.ts';
import type { Entry, RestoreSteps, StateMachine } from '../../raft/index.ts';
import {
  commandProblem,
  commandsOf,
  decodeCommand,
  type BatchedResult,
  type Command,
  type CommandOf,
  type Problem,
} from '../command/index.ts';
import {
  atOnce,
  canonicalValue,
  captureRows,
  ClusterState,
  decodeInSteps,
  encodeRows,
  encodeSnapshot,
  hasClockEpochs,
  liveView,
  type Captured,
  type ChangeSet,
  type ChangeSink,
  type CommandResult,
  type HistoryRow,
  type StateView,
} from '../state/index.ts';
import { applyCarriedEntry, isCarriedEntry } from '../upgrade/3a7cf9e/entry.ts';
import { adoptShard } from './adopt.ts';
import { registerBroker, removeBroker, setDrain, setLifecycle } from './brokers/lifecycle.ts';
import { endModes, overrideBroker, setMode } from './brokers/modes.ts';
import { dismissRecords, noteRefusal, noteReplaced } from './brokers/stranded.ts';
import { judgeWorker } from './brokers/verdicts.ts';
import { markCopies, setCopyAddresses } from './copies.ts';
import { epochFloorAt, raiseEpochs, widenEpochs } from './epochs.ts';
import { noteGroup, record } from './history/record.ts';
import { abortImport, importCommit, importPart } from './import.ts';
import { parkShard, unparkShard } from './park.ts';
import { takeInventory } from './restore/inventory.ts';
import { resumeShards } from './restore/waiting.ts';
import { approveLayout, discardLayout, layoutPart, rebalance } from './layout.ts';
import { setMeasures } from './measures.ts';
import { done, type Outcome, type Sliced } from './outcome.ts';
import { placement } from './placement.ts';
import {
  allowLongLeases,
  setLongestLease,
  setPolicy,
  cancelMoves,
  setPause,
  raiseVersion,
} from './settings.ts';
import { renameResource } from './rename.ts';
import { abandonShard, changeResources } from './resource.ts';
import { confirm, report, setCondition } from './report.ts';
import { once, openSession } from './session.ts';
import { createToken, revokeToken, useTokens } from './token.ts';
import { evictBroker, readmitBroker } from './brokers/eviction.ts';

/** `apply` returns after about this many rows, and at most twice as many, so that other work can run. */
export const ROWS_PER_SLICE = 200;

/**
 * Applies committed entries to the state. The result depends only on the state and the entry, not on a clock,
 * randomness or I/O, so members that applied the same entries have the same bytes. A command that does not fit the
 * state is refused. `apply` throws only if this version cannot read an entry.
 *
 * A long entry is applied over several calls. Until its last row is written, readers see the state before it, and
 * watchers get no changes. After a crash the entry is applied again from the log.
 */
export class Machine implements StateMachine {
  #state = new ClusterState();
  #running: Sliced<CommandResult | null> | null = null;
  readonly #sink: ChangeSink;
  /** The state as readers see it. It stays current, also after a snapshot is installed. */
  readonly view: StateView = liveView(() => this.#state.readerView);

  constructor(sink: ChangeSink) {
    this.#sink = sink;
  }

  /**
   * Returns a result for each finished entry: `null` for a no-op or a configuration. Call it again with the remaining
   * entries.
   */
  apply(entries: readonly Entry[]): (CommandResult | null)[] {
    const results: (CommandResult | null)[] = [];
    let rows = 0;
    for (const entry of entries) {
      if (rows >= ROWS_PER_SLICE) return results;
      const begun = this.#running;
      const running = begun ?? this.#applyOne(entry);
      this.#running = null;
      let step = running.next();
      while (step.done !== true) {
        rows += 1;
        // Only an entry for which the view is frozen can pause. A short entry is always finished at once.
        if (rows >= ROWS_PER_SLICE && this.isPartWay) {
          this.#running = running;
          return results;
        }
        step = running.next();
      }
      rows += 1;
      results.push(step.value);
      // `apply` returns after a long entry, so that a snapshot can be taken before the next one.
      if (begun !== null) return results;
    }
    return results;
  }

  /** How many client sessions the state has. */
  get sessionCount(): number {
    return this.#state.sessions.rows.size;
  }

  get isPartWay(): boolean {
    return this.#state.isFrozen;
  }

  snapshot(): Uint8Array {
    this.#mustBeBetweenEntries();
    return encodeSnapshot(this.#state);
  }

  snapshotParts(): Iterator<Uint8Array> {
    return encodeRows(this.capture());
  }

  /** Returns the rows as they are now. Later entries do not change them. */
  capture(): Captured {
    this.#mustBeBetweenEntries();
    return captureRows(this.#state);
  }

  restore(data: Uint8Array, index: number): void {
    atOnce(this.restoreInSteps(index), data);
  }

  *restoreInSteps(index: number): RestoreSteps {
    const state = yield* decodeInSteps();
    if (state.appliedIndex !== index) {
      throw new Error(`the snapshot is of index ${state.appliedIndex}, not ${index}`);
    }
    this.#state = state;
    this.#running = null;
    this.#sink.reset(state.revision);
  }

  #mustBeBetweenEntries(): void {
    if (this.isPartWay) throw new Error('a snapshot cannot be taken while an entry is half applied');
  }

  *#applyOne(entry: Entry): Sliced<CommandResult | null> {
    const state = this.#state;
    if (entry.kind !== 'command') {
      state.begin(entry.index, 0);
      // A no-op begins a new term, so the parts of the last leader's unfinished layout are dropped.
      if (entry.kind === 'noop') state.dropLayoutParts();
      state.end();
      return null;
    }
    if (isCarriedEntry(entry.data)) {
      const changes = applyCarriedEntry(state, entry.index, entry.data);
      if (changes !== null) this.#sink.push(changes);
      return null;
    }
    const envelope = decodeCommand(entry.data);
    const { timeMs, wallMs = 0, request, inTerm, maxStateBytes, command } = envelope;
    if (estimateRows(state, command) > ROWS_PER_SLICE) state.freeze();
    state.begin(entry.index, timeMs);
    state.maxBytes = maxStateBytes;
    state.epochFloor = hasClockEpochs(state) ? epochFloorAt(wallMs) : 0;
    // The term is checked before the session. A command that is refused for its term has not run, so no
    // answer must be stored for its retry.
    const result =
      inTerm === null || inTerm === entry.term
        ? yield* once(state, request, () => run(state, command))
        : ofAnotherTerm(state, inTerm);
    const history = result.ok ? yield* record(state, envelope, result.value) : [];
    const changes = state.end();
    if (changes !== null) this.#sink.push(withHistory(changes, history));
    return result;
  }
}

function withHistory(set: ChangeSet, history: readonly HistoryRow[]): ChangeSet {
  return history.length === 0 ? set : { ...set, history };
}

/**
 * Returns how many rows a command may touch. The readers' view is frozen before a command that touches many.
 */
function estimateRows(state: ClusterState, command: Command): number {
  switch (command.type) {
    case 'registerBroker':
      return state.copies.get(command.broker.id) ?? 0;
    case 'setLifecycle':
    case 'evictBroker':
    case 'removeBroker':
      return state.copies.get(command.broker) ?? 0;
    case 'renameResource':
    case 'deleteResource':
      return state.resources.get(resourceKey(command))?.shards ?? 0;
    case 'alterResource':
      return command.minInSync === undefined ? 1 : (state.resources.get(resourceKey(command))?.shards ?? 0);
    case 'placement':
      return command.rows.length;
    case 'report':
    case 'confirm':
    case 'setCopyAddresses':
    case 'markCopies':
    case 'setMeasures':
      return command.shards.length;
    case 'batch':
      return commandsOf(command).reduce((rows, each) => rows + Math.max(1, estimateRows(state, each)), 0);
    case 'layout':
      if (command.last === null) return 1;
      return command.part > 0 ? Infinity : command.aims.length + state.aimed.size;
    case 'endModes':
      return state.brokers.size;
    case 'discardLayout':
      return state.aimed.size;
    case 'alterResources':
    case 'deleteResources':
    case 'applyResources':
    case 'takeInventory':
    case 'resumeShards':
    case 'raiseEpochs':
    case 'importCommit':
      return Infinity;
    case 'setPause':
    case 'cancelMoves':
    case 'approveLayout':
    case 'rebalance':
    case 'noteGroup':
    case 'raiseVersion':
    case 'widenEpochs':
    case 'noteReplaced':
    case 'noteStall':
    case 'allowLongLeases':
    case 'setLongestLease':
    case 'setDrain':
    case 'setMode':
    case 'overrideBroker':
    case 'createResource':
    case 'setPolicy':
    case 'setCondition':
    case 'readmitBroker':
    case 'noteRefusal':
    case 'dismissRecords':
    case 'judgeWorker':
    case 'parkShard':
    case 'unparkShard':
    case 'abandonShard':
    case 'adoptShard':
    case 'importPart':
    case 'abortImport':
    case 'openSession':
    case 'createToken':
    case 'revokeToken':
    case 'useTokens':
      return 1;
  }
}

function* run(state: ClusterState, command: Command): Sliced<CommandResult> {
  const problem = commandProblem(command) ?? generationsProblem(state, command);
  const outcome: Outcome =
    problem === null
      ? yield* dispatch(state, command)
      : { ok: false, code: problem.code, message: problem.message };
  const { revision } = state;
  if (outcome.ok) return { ok: true, revision, value: canonicalValue(outcome.value) };
  return { ok: false, revision, error: { code: outcome.code, message: outcome.message } };
}

/**
 * Refuses commands that write assignments once generations have reached their limit, since a snapshot with
 * higher ones could not be read.
 */
function generationsProblem(state: ClusterState, { type }: Command): Problem | null {
  if (state.maxGeneration < MAX_COUNTER || !WRITES_ASSIGNMENTS.has(type)) return null;
  const message = `generations have reached ${MAX_COUNTER}, their limit: move the cluster to a new one by export and import`;
  return { code: 'limit_exceeded', message };
}

const WRITES_ASSIGNMENTS: ReadonlySet<Command['type']> = new Set([
  'registerBroker',
  'setLifecycle',
  'evictBroker',
  'placement',
  'report',
  'confirm',
  'markCopies',
  'adoptShard',
  'parkShard',
  'unparkShard',
  'takeInventory',
  'resumeShards',
  'renameResource',
  'raiseEpochs',
  'importCommit',
]);

/** Refuses a command that an earlier leader decided, but a later one wrote to the log. */
function ofAnotherTerm(state: ClusterState, inTerm: number): CommandResult {
  const message = `the leader of term ${inTerm} decided this command, but that term is over`;
  return { ok: false, revision: state.revision, error: { code: 'no_leader', message } };
}

function* batch(state: ClusterState, command: CommandOf<'batch'>): Sliced<Outcome> {
  const results: BatchedResult[] = [];
  for (const each of commandsOf(command)) {
    const before = state.changes.length;
    const problem = generationsProblem(state, each);
    const outcome: Outcome = problem === null ? yield* dispatch(state, each) : { ok: false, ...problem };
    results.push(outcome.ok ? { ...outcome, changes: state.changes.length - before } : outcome);
    yield;
  }
  return done(results);
}

function* dispatch(state: ClusterState, command: Command): Sliced<Outcome> {
  switch (command.type) {
    case 'registerBroker':
      return yield* registerBroker(state, command);
    case 'setLifecycle':
      return yield* setLifecycle(state, command);
    case 'setCondition':
      return setCondition(state, command);
    case 'evictBroker':
      return yield* evictBroker(state, command);
    case 'readmitBroker':
      return readmitBroker(state, command);
    case 'noteRefusal':
      return noteRefusal(state, command);
    case 'noteReplaced':
      return noteReplaced(state, command);
    case 'dismissRecords':
      return dismissRecords(state, command);
    case 'judgeWorker':
      return judgeWorker(state, command);
    case 'parkShard':
      return parkShard(state, command);
    case 'unparkShard':
      return unparkShard(state, command);
    case 'setDrain':
      return setDrain(state, command);
    case 'setMode':
      return setMode(state, command);
    case 'endModes':
      return yield* endModes(state);
    case 'overrideBroker':
      return overrideBroker(state, command);
    case 'removeBroker':
      return yield* removeBroker(state, command);
    case 'createResource':
    case 'alterResource':
    case 'deleteResource':
    case 'alterResources':
    case 'deleteResources':
    case 'applyResources':
      return yield* changeResources(state, command);
    case 'renameResource':
      return yield* renameResource(state, command);
    case 'placement':
      return yield* placement(state, command);
    case 'layout':
      return yield* layoutPart(state, command);
    case 'approveLayout':
      return approveLayout(state, command);
    case 'discardLayout':
      return yield* discardLayout(state, command);
    case 'rebalance':
      return rebalance(state);
    case 'noteGroup':
    case 'noteStall':
      return noteGroup(state);
    case 'raiseVersion':
      return raiseVersion(state, command);
    case 'widenEpochs':
      return widenEpochs(state);
    case 'raiseEpochs':
      return yield* raiseEpochs(state, command);
    case 'allowLongLeases':
      return allowLongLeases(state, command);
    case 'setLongestLease':
      return setLongestLease(state, command);
    case 'setPause':
      return setPause(state, command);
    case 'cancelMoves':
      return cancelMoves(state, command);
    case 'report':
      return yield* report(state, command);
    case 'confirm':
      return yield* confirm(state, command);
    case 'setCopyAddresses':
      return yield* setCopyAddresses(state, command);
    case 'markCopies':
      return yield* markCopies(state, command);
    case 'batch':
      return yield* batch(state, command);
    case 'setMeasures':
      return yield* setMeasures(state, command);
    case 'setPolicy':
      return setPolicy(state, command);
    case 'abandonShard':
      return abandonShard(state, command);
    case 'adoptShard':
      return adoptShard(state, command);
    case 'takeInventory':
      return yield* takeInventory(state, command);
    case 'resumeShards':
      return yield* resumeShards(state, command);
    case 'importPart':
      return importPart(state, command);
    case 'importCommit':
      return yield* importCommit(state, command);
    case 'abortImport':
      return abortImport(state, command);
    case 'openSession':
      return openSession(state, command.owner);
    case 'createToken':
      return createToken(state, command);
    case 'revokeToken':
      return revokeToken(state, command);
    case 'useTokens':
      return useTokens(state, command);
  }
}
