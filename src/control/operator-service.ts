import { findOutliers } from '../../placement/service/index.ts';
import {
  assignmentRow,
  isServing,
  protectionProblem,
  splitShard,
  type FinalAct,
} from '../../placement/model/index.ts';
import type { OperatorAnswer } from '../../placement/walk/index.ts';
import { type RowResult } from '../command/index.ts';
import {
  type BlockedPlacement,
  type Concerns,
  type ExplainAnswer,
  type MoveAnswer,
  type MoveParams,
  type ParamsOf,
  type ShardParams,
  type BrokerContacts,
} from '../node/index.ts';
import { ERRORS, EvenkeelError, notFound, type ErrorCode } from '../errors.ts';
import { shardIdOf, type AssignmentRow, type StateView } from '../state/index.ts';
import { shardLinkLines } from '../protocol/index.ts';
import { adopt } from './adopt.ts';
import { cancelAll } from './cancel-all.ts';
import { describeAbsence, observe } from './observations.ts';
import { isDurable } from './outages/unserved-shards.ts';
import { toPlacementRow } from './placement-rows.ts';
import { reportProgress, reportStatus } from './progress.ts';
import type { LeaderTerm } from './leader-term.ts';
import type { ControlOptions } from './options.ts';
import { failoverMsAt, restoreWaitMs, usualWaitMs } from './leases/long-leases.ts';
import type { BrokerTimings } from './leases/timings.ts';

/** The most broken links in an answer. */
const MAX_BROKEN_LINKS = 2_000;
/** The reasons to wait that do not go away unless an operator acts. */
const BLOCKING: ReadonlySet<string> = new Set([
  'no_destination',
  'no_room',
  'no_space',
  'destination_failed',
  'leader_unconfirmed',
  'unreachable',
]);

/**
 * Registers the services that operators call on the Raft leader. The admin RPC has already checked their
 * params.
 */
export function serveOperators(
  { node, timings }: Pick<ControlOptions, 'node' | 'timings'>,
  leaderTerm: () => LeaderTerm,
): void {
  const { state } = node;
  node.serve('placement.status', async () => reportStatus(leaderTerm(), state));
  node.serve('placement.progress', async () => reportProgress(leaderTerm(), state));
  node.serve('cluster.concerns', async () => concerns(leaderTerm(), state, timings));
  node.serve('cluster.time', async () => leaderTerm().nowMs());
  node.serve('cluster.lease', async () => ({
    leaseMs: leaderTerm().lease().leaseMs,
    failoverMs: failoverMsAt(leaderTerm().nowMs(), timings, state),
  }));
  node.serve('placement.plan', async ({ omitRivals = false }) => {
    const { value: plan, ...planning } = await leaderTerm().passes.reads.plan({ omitRivals });
    return { ...plan, ...planning };
  });
  node.serve('placement.price', async (intent) => leaderTerm().passes.ask('preview', intent));
  node.serve('move.start', async (params) => startMove(leaderTerm(), state, params));
  node.serve('move.cancel', async (params) => cancelMove(leaderTerm(), state, params));
  node.serve('move.cancelAll', async (params) => cancelAll(leaderTerm(), state, params));
  node.serve('shard.explain', async ({ shard }) => explain(leaderTerm(), state, shard));
  node.serve('shard.observations', async (params) => observe(leaderTerm(), state, params));
  node.serve('shard.catchUps', async ({ shard }) =>
    leaderTerm().reports.shards.catchUps.of(
      shard === undefined ? state.moving.keys() : [shard],
      leaderTerm().nowMs(),
      (id) => isServing(state.brokers.get(id)),
    ),
  );
  node.serve('broker.contacts', async () => brokerContacts(leaderTerm(), state));
  node.serve('broker.awaitChecks', async ({ brokers }) => {
    leaderTerm().reports.vitals.awaitChecks(brokers, leaderTerm().nowMs());
    return {};
  });
  node.serve('broker.evict', async ({ broker, force, request, by }) => {
    const { revision, value } = await leaderTerm().evict(
      { broker, force, unresponsive: null },
      { request: request ?? undefined, by },
    );
    return { revision, ...(value as { loss: string | null }) };
  });
  node.serve('shard.abandon', async (params) => abandon(leaderTerm(), state, params));
  node.serve('shard.discardUnsaved', async (params) => discardUnsaved(leaderTerm(), state, params));
  node.serve('shard.adopt', async (params) => {
    findShard(state, params.shard);
    findBroker(state, params.from);
    checkUnprotected(state, params.shard, 'adopt');
    return adopt(leaderTerm(), node, params);
  });
}

function discardUnsaved(
  { reports: { unsaved } }: LeaderTerm,
  state: StateView,
  { shard, dryRun }: ParamsOf<'shard.discardUnsaved'>,
): { shard: string; broker: string } {
  findShard(state, shard);
  checkUnprotected(state, shard, 'discardUnsaved');
  const row = state.assignments.get(shard);
  if (row === undefined || !unsaved.isStuck(row))
    throw new EvenkeelError('refused', `no worker reports keys of ${shard} that it cannot save`);
  if (!dryRun) unsaved.discard(row);
  return { shard, broker: row.leader };
}

function concerns(leaderTerm: LeaderTerm, state: StateView, timings: BrokerTimings): Concerns {
  const { leaseMs } = leaderTerm.lease();
  const unheard = [...state.brokers.values()].flatMap(({ id, incarnation, lifecycle, imported }) => {
    const serves = (lifecycle === 'live' || lifecycle === 'draining') && !imported;
    const forMs = serves ? leaderTerm.leases.liveness.silentForMs(id, incarnation) : 0;
    return forMs > leaseMs ? [{ broker: id, forMs }] : [];
  });
  const { spared } = leaderTerm.outages.unresponsive;
  const { plan, layout } = leaderTerm.passes.results.last ?? {};
  const moves = plan?.hold === 'awaits_approval' ? plan.left.optional : 0;
  const {
    trouble,
    layouts: { planningForMs },
  } = leaderTerm.passes;
  const admitsInMs = restoreWaitMs(leaderTerm.nowMs(), timings, state);
  const losing = leaderTerm.reports.shards.catchUps.losing(state, leaderTerm.nowMs());
  const vitals = leaderTerm.reports.vitals.list(state.brokers);
  const waitingToStop = leaderTerm.delayedStops.waiting;
  const leaseless = leaderTerm.leases.leaseless.list();
  const doubles = leaderTerm.registrations.doubles.list();
  const followerWaits = leaderTerm.reports.waits.list(leaderTerm.nowMs());
  return {
    ...(followerWaits.length > 0 && { followerWaits }),
    ...(leaseless.length > 0 && { leaseless }),
    ...(doubles.length > 0 && { doubles }),
    ...(vitals.length > 0 && { vitals }),
    ...brokenLinksOf(leaderTerm),
    ...(waitingToStop.length > 0 && { waitingToStop }),
    ...(losing && { losing }),
    ...(trouble && { planner: trouble }),
    ...(planningForMs !== null && { planningForMs }),
    ...(admitsInMs > 0 && { admitsInMs }),
    ...(layout && moves > 0 && { unapproved: { layout: layout.id, moves } }),
    nowMs: leaderTerm.nowMs(),
    ...(spared.length > 0 && { spared }),
    ...(plan?.stops && { stops: plan.stops }),
    blocked: findBlocked(leaderTerm),
    unheard,
    downAfterMs: leaderTerm.leases.liveness.patience * usualWaitMs(timings, state),
  };
}

function findBlocked(leaderTerm: LeaderTerm): BlockedPlacement {
  const plan = leaderTerm.passes.results.last?.plan;
  const found = [
    ...Array.from(plan?.waiting ?? []).filter(([reason]) => BLOCKING.has(reason)),
    ...(plan?.unplaceable ?? []),
  ];
  const counts = new Map<string, number>();
  for (const [reason, { count }] of found) counts.set(reason, (counts.get(reason) ?? 0) + count);
  const first = found[0]?.[1].first;
  const example = first === undefined ? null : `${first.shard}: ${first.detail}`;
  return { reasons: Object.fromEntries([...counts].sort(([a], [b]) => (a < b ? -1 : 1))), example };
}

/** Throws `not_found` for an unknown shard, so that callers can tell a typo from a refusal. */
function findShard(state: StateView, shard: string): void {
  const { resource, number } = splitShard(shard);
  const row = state.resources.get(resource);
  if (row === undefined || number >= row.shards) {
    throw notFound('shard', shard);
  }
}

function findBroker(state: StateView, id: string): void {
  if (!state.brokers.has(id)) throw notFound('broker', id);
}

function checkUnprotected({ resources }: StateView, shard: string, act: FinalAct): void {
  const problem = protectionProblem(resources.get(splitShard(shard).resource), act);
  if (problem !== null) throw new EvenkeelError('refused', problem);
}

export async function startMove(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: MoveParams,
): Promise<MoveAnswer> {
  const { shard, role, from, to, replace = false, dryRun } = params;
  findShard(state, shard);
  findBroker(state, to);
  if (from !== null) findBroker(state, from);
  const answer = await leaderTerm.passes.ask('move', { shard, role, from, to, replace });
  if (from !== null && 'step' in answer && answer.step.from !== from) {
    throw new EvenkeelError('refused', `${shard}: ${answer.step.from} leads it, not ${from}`);
  }
  return carryOut(leaderTerm, state, params, answer, dryRun);
}

async function cancelMove(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: ShardParams,
): Promise<MoveAnswer & { readonly detail: string }> {
  findShard(state, params.shard);
  const answer = await leaderTerm.passes.ask('cancel', params.shard);
  const written = await carryOut(leaderTerm, state, params, answer, false);
  const detail =
    written.drops === null
      ? 'the move is cancelled'
      : `the move is cancelled; the copy on ${written.drops} is removed`;
  return { ...written, detail };
}

/**
 * Writes the step that the planner has decided for an operator's request. Throws if the planner refused the
 * request, or if the state has changed since.
 */
async function carryOut(
  leaderTerm: LeaderTerm,
  state: StateView,
  { shard, expectedGeneration, request, by }: ShardParams,
  answer: OperatorAnswer,
  dryRun: boolean,
): Promise<MoveAnswer> {
  if ('refused' in answer) throw new EvenkeelError('refused', answer.refused);
  const { step, zonesBefore, zonesAfter } = answer;
  if (expectedGeneration !== null && step.expect !== expectedGeneration) {
    throw new EvenkeelError('stale', `${shard} is at generation ${step.expect}, not ${expectedGeneration}`);
  }
  const { step: name, role, from, to, copies, next } = step;
  // For a step that starts a move, report the copy that the move will remove at its end. Otherwise report the
  // copy that the step removes now.
  const drops = next.move?.drops ?? step.drops;
  const summary = { step: name, shard, role, from, to, copies, drops, zonesBefore, zonesAfter };
  if (dryRun) return { revision: state.revision, generation: step.expect, written: false, ...summary };
  const row = toPlacementRow(step, state);
  if (row === null) throw new EvenkeelError('not_found', `the resource of ${shard} was just deleted`);
  const { revision, value } = await leaderTerm.propose(
    { type: 'placement', rows: [row], ...(name === 'abandon' && { cancels: shard }) },
    request ?? undefined,
    by,
  );
  const [result] = value as readonly RowResult[];
  if (result?.result !== 'accepted') throw refusal(result);
  // A step that opens an epoch may skip generations, so read the new generation from the row.
  const generation = step.opensEpoch
    ? (state.assignments.get(shard)?.epoch ?? step.expect + 1)
    : step.expect + 1;
  return { revision, generation, written: true, ...summary };
}

function refusal(result: RowResult | undefined): EvenkeelError {
  const code = result?.result ?? 'internal';
  const known: ErrorCode = Object.hasOwn(ERRORS, code) ? (code as ErrorCode) : 'refused';
  return new EvenkeelError(known, result?.detail ?? 'the entry was applied without a result');
}

async function explain(leaderTerm: LeaderTerm, state: StateView, shard: string): Promise<ExplainAnswer> {
  findShard(state, shard);
  const { value: answer, ...planning } = await leaderTerm.passes.reads.explain(shard);
  if (answer === null) throw notFound('shard', shard);
  const row = state.assignments.get(shard);
  const copies = row === undefined ? [] : [...leaderTerm.reports.recovery.copies(row).values()];
  return {
    revision: state.revision,
    shard,
    assignment: row === undefined ? null : assignmentRow(row),
    decision: row?.decision ?? null,
    place: [
      ...answer.place,
      ...(row ? describeKeptCopies(state, row) : []),
      ...(row && isDurable(state, shard)
        ? shardLinkLines(row, state.brokers, leaderTerm.reports.links.broken)
        : []),
    ],
    moves: answer.moves,
    offsets: leaderTerm.reports.shards.offsets(shard),
    ...(copies.length > 0 && { copies: Object.fromEntries(copies.map(({ broker, end }) => [broker, end])) }),
    next: answer.next.map(({ step, role, from, to, reason, why }) => ({ step, role, from, to, reason, why })),
    waiting: answer.waiting.map(({ reason, detail }) => ({ reason, detail })),
    ...planning,
  };
}

async function abandon(
  leaderTerm: LeaderTerm,
  state: StateView,
  { shard, expectedGeneration, request, by }: ShardParams,
): Promise<{ revision: number; shard: string }> {
  findShard(state, shard);
  checkUnprotected(state, shard, 'abandon');
  // The planner judges the shard as it is now. If the shard changes before the write, the generation makes
  // the write fail, and the caller asks again.
  const generation = expectedGeneration ?? state.assignments.get(shard)?.generation ?? null;
  const refused = await leaderTerm.passes.ask('abandon', shard);
  if (refused !== null) throw new EvenkeelError('refused', refused);
  const command = { type: 'abandonShard', shard, expectedGeneration: generation } as const;
  const { revision } = await leaderTerm.propose(command, request ?? undefined, by);
  return { revision, shard };
}

/** Returns what this leader has heard of the brokers that should be running. */
function brokerContacts(leaderTerm: LeaderTerm, state: StateView): BrokerContacts {
  const { liveness } = leaderTerm.leases;
  const counted = leaderTerm.workers.traffic.list(leaderTerm.nowMs());
  const traffic = new Map(
    counted.map(({ broker, requests: count, failed, time }) => [
      broker,
      { requests: { count, failed, ...(time && { typicalMs: time.typicalMs }) } },
    ]),
  );
  const outliers = new Map(
    findOutliers(state.brokers, counted).map(({ broker, ...outlier }) => [broker, { outlier }]),
  );
  const waits = new Map(
    leaderTerm.reports.waits
      .list(leaderTerm.nowMs())
      .map(({ broker, ...followerWait }) => [broker, { followerWait }]),
  );
  const vitals = new Map(
    leaderTerm.reports.vitals.list(state.brokers).map((each) => [each.broker, { vitals: each }]),
  );
  const brokers = [...state.brokers.values()]
    .filter(({ lifecycle, imported }) => !imported && (lifecycle === 'live' || lifecycle === 'draining'))
    .map((row) => ({
      id: row.id,
      connected: liveness.sessionLives(row),
      ...(describeAbsence(leaderTerm, row).length > 0 && { isAbsent: true }),
      heardAgoMs: Math.round(liveness.silentForMs(row.id, row.incarnation)),
      ...traffic.get(row.id),
      ...outliers.get(row.id),
      ...waits.get(row.id),
      ...vitals.get(row.id),
    }));
  return { nowMs: leaderTerm.nowMs(), brokers, ...brokenLinksOf(leaderTerm) };
}

function brokenLinksOf({ reports }: LeaderTerm): Pick<Concerns, 'brokenLinks'> {
  const { broken } = reports.links;
  return broken.length === 0 ? {} : { brokenLinks: broken.slice(0, MAX_BROKEN_LINKS) };
}

function describeKeptCopies({ brokers }: StateView, row: AssignmentRow): string[] {
  return [...brokers.values()]
    .filter(({ kept }) => kept?.shards.includes(shardIdOf(row)))
    .map(({ id }) => `${id} keeps a copy aside, which may have acknowledged records that the shard lacks`);
}
