import { hasOwnPace, splitShard } from '../../../placement/model/index.ts';
import type { ShardResult } from '../../protocol/index.ts';
import type { Batchable, RowResult } from '../../command/index.ts';
import { assignmentWithId, type AssignmentRow, type StateView } from '../../state/index.ts';
import { recordContact } from '../leases/contact.ts';
import { writeAddresses } from './copy-addresses.ts';
import { displacedAmong, noteKept } from './displaced.ts';
import { release } from '../workers/give-up-shard.ts';
import { sameCopies } from './offset-book.ts';
import type {
  AnswerOf,
  ConfirmParams,
  ReportParams,
  ShardReportParams,
  ShardResults,
} from '../../node/index.ts';
import type { LeaderTerm } from '../leader-term.ts';

const SHARD_RESULTS: readonly ShardResult[] = ['accepted', 'stale', 'not_leader', 'unknown_shard'];
/** The most shards in one entry. */
const SHARDS_PER_ENTRY = 500;

/** The result for one shard, and its reason unless the shard was accepted. */
interface Verdict {
  readonly result: ShardResult;
  readonly detail?: string;
}

const ACCEPTED: Verdict = { result: 'accepted' };

/** One shard of a report whose change must go through the log. */
interface ReportedChange {
  /** The index of the shard in the report. */
  readonly at: number;
  readonly shard: ShardReportParams;
  readonly row: AssignmentRow;
  /** Whether the only news in the report is that the shard has drained. */
  readonly onlyDrains: boolean;
}

/**
 * Takes a broker's report about the shards that it leads. Offsets and loads stay in memory. A change of `inSync` or
 * `drained` goes through the log, and its result is known once the entry is applied.
 *
 * @returns a result for each shard, in the order of the params
 */
export async function report(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: ReportParams,
): Promise<AnswerOf<'broker.report'>> {
  const { disk: known = 'ok' } = recordContact(leaderTerm, state, params);
  const { broker, incarnation, disk = known } = params;
  if (params.shards.some(({ drained }) => drained))
    leaderTerm.outages.unresponsive.responded(broker, 'drain');
  if (disk !== known) await leaderTerm.proposeShared({ type: 'setCondition', broker, incarnation, disk });
  if (params.loads !== undefined) leaderTerm.reports.loads.note(broker, params.loads);
  if (params.kept !== undefined) await noteKept(leaderTerm, state, params, params.kept);
  if (params.addresses !== undefined) await writeAddresses(leaderTerm, state, params);
  const { copies = [], prepared = [], work = [], discards } = params;
  if ([params.shards, copies, prepared, work].some((shards) => isAhead(state, shards)))
    await leaderTerm.readBarrier();
  noteCopies(leaderTerm, state, params);
  const isPreparationAwaited = notePrepared(leaderTerm, state, params);
  const { results, changes, released, affectsPlan } = noteShards(leaderTerm, state, params);
  if (isPreparationAwaited || affectsPlan) leaderTerm.passes.wake();

  for (const [at, result] of await writeChanges(leaderTerm, params, changes)) results.set(at, result);
  if (work.length > 0) await takeWork(leaderTerm, state, params);
  for (const row of released) await release(leaderTerm, state, row);
  const keep = discards && (await displacedAmong(leaderTerm, state, discards));
  return { ...inOrder(params.shards, results), ...(keep && { keep }) };
}

/** Records where the broker's copies end, for choosing leaders after a restore. */
function noteCopies(leaderTerm: LeaderTerm, state: StateView, { broker, copies = [] }: ReportParams): void {
  for (const copy of copies) {
    const row = assignmentWithId(state, copy.shard);
    if (row?.generation !== copy.generation || !row.replicas.includes(broker)) continue;
    leaderTerm.reports.recovery.note(row, broker, copy);
  }
}

/** The shards of a report, sorted by what is left to do for them. */
interface NotedShards {
  /** The results that are known without the log, by the index of the shard in the report. */
  readonly results: Map<number, Verdict>;
  readonly changes: ReportedChange[];
  /** The shards that the broker asks to be relieved of. */
  readonly released: AssignmentRow[];
  /** Whether the offsets let some move take its next step. */
  affectsPlan: boolean;
}

/** Records the offsets of the reported shards, and finds those whose rows must change. */
function noteShards(leaderTerm: LeaderTerm, state: StateView, params: ReportParams): NotedShards {
  const noted: NotedShards = { results: new Map(), changes: [], released: [], affectsPlan: false };
  for (const [at, reported] of params.shards.entries()) {
    const row = check(state, params.broker, reported);
    if ('result' in row) {
      noted.results.set(at, row);
      continue;
    }
    const { failing, lapsed, ...facts } = reported;
    const isAboutHandler =
      failing !== undefined && hasOwnPace(state.resources.get(splitShard(row.shard).resource), state);
    if (reported.release && !isAboutHandler) noted.released.push(row);
    // Brokers name a shard by its id, but the log names it by its key, which differs after a rename.
    const shard = {
      ...facts,
      shard: row.shard,
      ...(isAboutHandler && { failing }),
      ...(lapsed && { lapsed }),
    };
    if (noteOffsets(leaderTerm, state, shard, row)) noted.affectsPlan = true;

    const changesInSync = shard.inSync !== null && !sameCopies(shard.inSync, row.inSync);
    const endsLapse = row.lapsed?.some((id) => lapsed?.includes(id) === false) === true;
    const hasJustDrained = shard.drained && !row.drained;
    if (changesInSync || endsLapse || isAboutHandler)
      noted.changes.push({ at, shard, row, onlyDrains: false });
    else if (hasJustDrained) noted.changes.push({ at, shard, row, onlyDrains: true });
    else noted.results.set(at, ACCEPTED);
  }
  return noted;
}

/** Records the offsets of one shard. Returns whether they let its move take the next step. */
function noteOffsets(
  leaderTerm: LeaderTerm,
  state: StateView,
  shard: ShardReportParams,
  row: AssignmentRow,
): boolean {
  return leaderTerm.reports.shards.note(shard, row, {
    destination: row.move === null ? undefined : state.brokers.get(row.move.to),
    nowMs: leaderTerm.nowMs(),
    policy: state.policy,
  });
}

/**
 * Records the shards for which the broker has prepared. Returns whether some hand-over was waiting for that.
 */
function notePrepared(
  leaderTerm: LeaderTerm,
  state: StateView,
  { broker, prepared = [] }: ReportParams,
): boolean {
  let isAwaited = false;
  for (const { shard, generation } of prepared) {
    const row = assignmentWithId(state, shard);
    if (row?.generation !== generation || row.move?.to !== broker) continue;
    leaderTerm.reports.shards.notePrepared(row.shard, row.move);
    isAwaited = true;
  }
  return isAwaited;
}

/** Fences the shards that their owner reports as idle, and notes those that are busy. */
async function takeWork(
  leaderTerm: LeaderTerm,
  state: StateView,
  { broker, work = [] }: ReportParams,
): Promise<void> {
  const { cutOvers, work: known } = leaderTerm.reports;
  const reported = work.flatMap(({ shard, generation, isIdle }) => {
    const row = assignmentWithId(state, shard);
    return row?.generation === generation && row.leader === broker && row.move?.awaitsWork === true
      ? { row, isIdle }
      : [];
  });
  const idle = reported.filter(({ isIdle }) => isIdle).map(({ row }) => row);
  const fenced = idle.length === 0 ? undefined : await cutOvers?.fence(idle);
  for (const { row, isIdle } of reported)
    if (fenced?.has(row.shard) !== true && known.note(row, isIdle ? 'idle' : 'busy', leaderTerm.nowMs()))
      leaderTerm.passes.wake();
}

/** Writes the reported changes to the log. Returns the result of each change, by its index in the report. */
async function writeChanges(
  leaderTerm: LeaderTerm,
  { broker, incarnation }: ReportParams,
  changes: readonly ReportedChange[],
): Promise<Map<number, Verdict>> {
  const { cutOvers } = leaderTerm.reports;
  const drained = new Set(
    changes.flatMap(({ row, onlyDrains }) => (onlyDrains && cutOvers?.suits(row) === true ? [row] : [])),
  );
  const cutOver = drained.size === 0 ? undefined : await cutOvers?.write([...drained]);
  const results = new Map<number, Verdict>();
  const rest: ReportedChange[] = [];
  for (const change of changes) {
    if (cutOver?.has(change.row.shard) === true) results.set(change.at, ACCEPTED);
    else rest.push(change);
  }
  for (let i = 0; i < rest.length; i += SHARDS_PER_ENTRY) {
    const part = rest.slice(i, i + SHARDS_PER_ENTRY);
    const shards = part.map(({ shard }) => ({
      shard: shard.shard,
      generation: shard.generation,
      inSync: shard.inSync,
      drained: shard.drained,
      ...(shard.failing !== undefined && { failing: shard.failing }),
      ...(shard.lapsed !== undefined && { lapsed: shard.lapsed }),
    }));
    const rows = await write(leaderTerm, { type: 'report', broker, incarnation, shards });
    part.forEach(({ at }, n) => results.set(at, resultOf(rows[n])));
  }
  return results;
}

/**
 * Takes a broker's confirmation that it now serves the shards that it was named leader of.
 *
 * @returns a result for each shard, in the order of the params
 */
export async function confirm(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: ConfirmParams,
): Promise<ShardResults> {
  recordContact(leaderTerm, state, params);
  const { broker, incarnation } = params;
  if (params.shards.length > 0) leaderTerm.outages.unresponsive.responded(broker, 'confirm');
  if (isAhead(state, params.shards)) await leaderTerm.readBarrier();
  const results = new Map<number, Verdict>();
  const waiting: { at: number; row: AssignmentRow }[] = [];
  params.shards.forEach((shard, at) => {
    const checked = check(state, broker, shard);
    if ('result' in checked) results.set(at, checked);
    else waiting.push({ at, row: checked });
  });
  for (let i = 0; i < waiting.length; i += SHARDS_PER_ENTRY) {
    const part = waiting.slice(i, i + SHARDS_PER_ENTRY);
    const shards = part.map(({ row: { shard, generation } }) => ({ shard, generation }));
    const rows = await write(leaderTerm, { type: 'confirm', broker, incarnation, shards });
    part.forEach(({ at }, n) => results.set(at, resultOf(rows[n])));
  }
  const answer = inOrder(params.shards, results);
  return params.session.confirmsReads === true ? withLeases(leaderTerm, state, answer) : answer;
}

/** Tells a new leader from when on it is the only broker that lists its shard. */
function withLeases(leaderTerm: LeaderTerm, state: StateView, { results }: ShardResults): ShardResults {
  const leasedForMsOf = leaderTerm.leases.earlierLeaders(leaderTerm.nowMs());
  return {
    results: results.map((result) => {
      const row = assignmentWithId(state, result.shard);
      const leasedForMs = row === undefined ? 0 : Math.ceil(leasedForMsOf(row));
      return leasedForMs === 0 ? result : { ...result, leasedForMs };
    }),
  };
}

/**
 * Whether the broker names a generation that this leader has not applied yet. That can happen because a
 * broker watches through any member, and a follower can apply faster. If such a broker were told `stale`, it
 * would wait for a newer row that never comes.
 */
function isAhead(state: StateView, shards: ConfirmParams['shards']): boolean {
  return shards.some(
    ({ shard, generation }) => generation > (assignmentWithId(state, shard)?.generation ?? 0),
  );
}

/**
 * Returns the shard's row, or the reason for refusing the report if the current state already shows one.
 * Applying the entry checks again.
 */
function check(
  state: StateView,
  broker: string,
  shard: { readonly shard: string; readonly generation: number },
): AssignmentRow | Verdict {
  const row = assignmentWithId(state, shard.shard);
  if (row === undefined) return { result: 'unknown_shard', detail: 'it has no assignment' };
  if (row.leader !== broker) return { result: 'not_leader', detail: `${row.leader} leads it` };
  if (row.generation === shard.generation) return row;
  return { result: 'stale', detail: `it is at generation ${row.generation}, not ${shard.generation}` };
}

async function write(leaderTerm: LeaderTerm, command: Batchable): Promise<readonly RowResult[]> {
  return (await leaderTerm.proposeShared(command)).value as readonly RowResult[];
}

function resultOf(row: RowResult | undefined): Verdict {
  const result = SHARD_RESULTS.find((one) => one === row?.result);
  if (row === undefined || result === undefined)
    throw new Error(`unexpected result for a reported shard: ${row?.result ?? 'missing'}`);
  return result === 'accepted' ? ACCEPTED : { result, detail: row.detail };
}

function inOrder(
  shards: readonly { readonly shard: string }[],
  results: ReadonlyMap<number, Verdict>,
): ShardResults {
  return {
    results: shards.map(({ shard }, at) => {
      const result = results.get(at);
      if (result === undefined) throw new Error(`${shard}: the report has no result for this shard`);
      return { shard, ...result };
    }),
  };
}
