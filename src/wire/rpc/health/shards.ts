import * as z from 'zod';
import type { Clock } from '../../../platform/clock.ts';
import {
  blame,
  compareStrings,
  failureCounts,
  hasWorkerLabel,
  isServing,
  MOST_TRIES,
  replacedAtMs,
  type DueRow,
  type Failure,
} from '../../../../placement/model/index.ts';
import { waitsForDisks } from '../../../command/index.ts';
import type { Concerns } from '../../../node/index.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../../../state/index.ts';
import {
  countLoads,
  countReplication,
  countSpreads,
  durationText,
  listDue,
  listServices,
  perRevisionInSlices,
  sumReplication,
  unservedReason,
  type Load,
  type ServiceRow,
} from '../../../views/index.ts';
import { firstLines, firstOf } from '../../../platform/text/lists.ts';
import { inSlices } from '../../../platform/slices.ts';
import { modeChecks } from './modes.ts';
import { conditionChecks } from './conditions.ts';
import { stopChecks } from './stops.ts';
import { workerChecks } from './workers.ts';
import type { Finding } from './table.ts';
import { counterSchema, stoppedMovesSchema } from '../schemas/common.ts';

/** How many failed moves in a row of one shard count as a problem. */
const FAILING_MOVES = 2;
/** The most brokers named in one line. */
const MAX_NAMED = 5;
const WAITING = 'waiting since the restore: see the check restore';

/** The result of `cluster.concerns`: facts for the health checks that only the Raft leader knows. */
export const concernsSchema = z.object({
  nowMs: z.number(),
  blocked: z.object({ reasons: z.record(z.string(), counterSchema), example: z.string().nullable() }),
  stuck: z.object({
    count: counterSchema,
    longest: z.object({ shard: z.string(), forMs: z.number() }).nullable(),
  }),
  unheard: z.array(z.object({ broker: z.string(), forMs: z.number() })),
  spared: z.array(z.object({ broker: z.string(), why: z.string() })).exactOptional(),
  downAfterMs: z.number(),
  stops: z.array(stoppedMovesSchema).exactOptional(),
  planner: z.object({ forMs: z.number(), error: z.string().nullable() }).exactOptional(),
  unapproved: z.object({ layout: counterSchema, moves: counterSchema }).exactOptional(),
}) satisfies z.ZodType<Concerns>;

/**
 * Returns the health checks about shards, brokers and placement.
 *
 * @param concerns - the Raft leader's facts, or a text that says why there are none.
 */
export async function shardChecks(
  state: StateView,
  clock: Clock,
  concerns: Concerns | string,
): Promise<readonly Finding[]> {
  const services = await listServices(state, clock);
  const unused = new Set(
    services.flatMap(({ resource, isScaledToZero }) => (isScaledToZero ? [resource] : [])),
  );
  const replication = (await countReplication(state, clock)).filter(({ resource }) => !unused.has(resource));
  const counts = sumReplication(replication);
  // Workers keep no records, so `leaders` says all about their shards.
  const ofWorkers = new Set(services.map(({ resource }) => resource));
  const { short } = sumReplication(replication.filter(({ resource }) => !ofWorkers.has(resource)));
  const failing = await failingMoves(state, clock);
  const { resourcesOutOfLevel } = await countSpreads(state, clock);
  const known = typeof concerns === 'string' ? null : concerns;
  const loads = await countLoads(state, clock);
  const waiting = await countWaiting(state, clock);
  const leaderless = counts.leaderless + (await countLapsed(state, clock, known));
  return [
    leadersCheck({ ...counts, leaderless, waiting, services }, known, state, loads),
    copiesCheck({ short, waiting }, state, loads),
    ...(await conditionChecks(state, clock, known)),
    brokersCheck(state, known, await listDue(state, clock, known?.nowMs ?? state.timeMs)),
    ...workerChecks(state, services),
    ...(await modeChecks(state, clock, known)),
    movesCheck(failing, state, known?.nowMs ?? state.timeMs),
    pausedCheck(state, resourcesOutOfLevel),
    ...stopChecks(known),
    placementCheck(concerns),
  ];
}

/** Counts the shards that wait for the disks after a restore. No broker is at fault for those. */
async function countWaiting(state: StateView, clock: Clock): Promise<number> {
  let count = 0;
  const rows = state.origin.restore === undefined ? [] : state.assignments.list();
  await inSlices(rows, clock, (row) => void (count += Number(waitsForDisks(row))));
  return count;
}

/** Counts the shards whose leader has no lease any more, and is not declared down yet. */
async function countLapsed(state: StateView, clock: Clock, concerns: Concerns | null): Promise<number> {
  const unheard = new Set(concerns?.unheard.map(({ broker }) => broker));
  let count = 0;
  await inSlices(unheard.size === 0 ? [] : state.assignments.list(), clock, (row) => {
    if (unheard.has(row.leader) && unservedReason(row, (id) => state.brokers.get(id)?.lifecycle) === null)
      count++;
  });
  return count;
}

function leadersCheck(
  {
    leaderless,
    handingOver,
    waiting,
    services,
  }: Record<'leaderless' | 'handingOver' | 'waiting', number> & { services: readonly ServiceRow[] },
  concerns: Concerns | null,
  state: StateView,
  loads: ReadonlyMap<string, Load>,
): Finding {
  const name = 'leaders';
  const longest = concerns?.stuck.longest ?? null;
  const unserved = leaderless - handingOver;
  const parts = [
    leaderless === 0
      ? 'every shard has a serving leader'
      : `${shardsText(leaderless)} without a serving leader`,
  ];
  if (handingOver > 0) parts.push(`${handingOver} of them moving to a leader`);
  if (waiting > 0) parts.push(`${waiting} of them ${WAITING}`);
  if (longest !== null) {
    const row = state.assignments.get(longest.shard);
    const task = row?.state === 'draining' ? 'drain' : 'confirm';
    const who = row?.leader ?? 'its leader';
    const forText = durationText(longest.forMs);
    parts.push(
      `${concerns?.stuck.count} for too long: ${longest.shard} has waited ${forText} for ${who} to ${task}; check the log of ${who}`,
    );
  } else if (unserved > waiting) {
    const gone = brokersWith(state, (row) => isMissing(row) && (loads.get(row.id)?.leaders ?? 0) > 0);
    const unheard = (concerns?.unheard ?? []).map(({ broker }) => broker);
    const isWorker = (id: string): boolean => hasWorkerLabel(state.brokers.get(id)?.labels);
    const missing = [
      ...gone.map(absenceText),
      ...unheard.flatMap((id) => (isWorker(id) ? [] : [`${id} is not heard`])),
    ];
    const silent = unheard.filter(isWorker);
    const advice = [
      ...(missing.length > 0 ? [`start the brokers that have their copies: ${firstOf(missing)}`] : []),
      ...(silent.length > 0
        ? [`other workers take over once the leases of ${firstOf(silent)} have ended`]
        : []),
      ...(services.some(
        ({ failing, workers, crashed }) => failing.length > 0 || (workers === 0 && crashed.length > 0),
      )
        ? ['see the check workers']
        : []),
    ];
    parts.push(...(advice.length > 0 ? advice : ['evenkeel placement plan says what they wait for']));
  }
  const shards = unserved + Math.min(handingOver, concerns?.stuck.count ?? 0);
  return { name, ok: unserved === 0 && longest === null, detail: parts.join('; '), shards };
}

function copiesCheck(
  { short, waiting }: { short: number; waiting: number },
  state: StateView,
  loads: ReadonlyMap<string, Load>,
): Finding {
  const name = 'copies';
  if (short === 0) return { name, ok: true, detail: 'every shard has all its in-sync copies' };
  const behind = brokersWith(
    state,
    ({ id, labels }) => (loads.get(id)?.outOfSync ?? 0) > 0 && !hasWorkerLabel(labels),
  );
  const parts = [`${shardsText(short)} with too few in-sync copies`];
  if (waiting > 0) return { name, ok: false, detail: `${parts[0]}; ${waiting} of them ${WAITING}` };
  if (behind.length > 0) parts.push(firstOf(behind.map(absenceText)));
  if (behind.length === 0 || behind.some(({ maintenance }) => maintenance === undefined))
    parts.push('start missing brokers, or wait for new copies');
  return { name, ok: false, detail: parts.join('; '), shards: short };
}

/** A worker that is gone is not missed: any other can take its shards. */
function isMissing(row: BrokerRow): boolean {
  return !isServing(row) && !hasWorkerLabel(row.labels);
}

function brokersWith(state: StateView, matches: (row: BrokerRow) => boolean): BrokerRow[] {
  return [...state.brokers.values()].filter(matches).sort((a, b) => compareStrings(a.id, b.id));
}

/** Says why the copies of a broker do not count now. */
function absenceText(row: BrokerRow): string {
  const gone = row.lifecycle === 'left' ? 'has left' : 'is down';
  return `${row.id} ${isServing(row) ? 'is behind' : gone}${maintenanceText(row)}`;
}

function maintenanceText(row: BrokerRow | undefined): string {
  if (row?.maintenance === undefined) return '';
  const { reason } = row.maintenance;
  return ` during planned maintenance${reason === '' ? '' : ` (${reason})`}`;
}

const shardsText = (count: number): string => (count === 1 ? '1 shard' : `${count} shards`);

/** Names the missing brokers, since when they are missing, and when their copies are replaced. */
function brokersCheck(state: StateView, concerns: Concerns | null, due: readonly DueRow[]): Finding {
  const gone = brokersWith(state, (row) => !isServing(row));
  const needed = gone.filter((row) => isMissing(row) && state.copies.has(row.id));
  const lines = needed.map((row) => {
    const isStuck = due.some(
      ({ event, name, copies }) => event === 'restore' && name === row.id && copies === 0,
    );
    return (
      goneText(row, state, concerns?.nowMs ?? state.timeMs) +
      (isStuck ? ' (but no broker could make a new copy now)' : '')
    );
  });
  for (const { broker, forMs } of concerns?.unheard ?? []) {
    const leftMs = Math.max(0, (concerns?.downAfterMs ?? 0) - forMs);
    lines.push(
      `${broker} has not been heard for ${durationText(forMs)}${maintenanceText(state.brokers.get(broker))} and counts as down in ${durationText(leftMs)}`,
    );
  }
  if (lines.length === 0) {
    const others = gone.length === 0 ? '' : `; ${gone.length} without copies are gone`;
    return { name: 'brokers', ok: true, detail: `no broker with copies is missing${others}` };
  }
  return { name: 'brokers', ok: false, detail: firstLines(lines, MAX_NAMED).join('; ') };
}

function goneText(row: BrokerRow, state: StateView, nowMs: number): string {
  const { id, lifecycle, downSinceMs } = row;
  const copies = state.copies.get(id) ?? 0;
  const sinceMs = Math.max(0, nowMs - (downSinceMs ?? nowMs));
  const since =
    lifecycle === 'left' ? `left ${durationText(sinceMs)} ago` : `has been down for ${durationText(sinceMs)}`;
  const what = `${id} ${since}${maintenanceText(row)}; its ${copies === 1 ? 'copy is' : `${copies} copies are`}`;
  if (state.policy.paused) return `${what} replaced once placement resumes`;
  const waitMs = replacedAtMs(row, state.policy) - nowMs;
  if (waitMs > 0) return `${what} replaced in ${durationText(waitMs)} unless it comes back`;
  return `${what} replaced as soon as other brokers can take them`;
}

interface Failing {
  /** Shards that still have a move to make and whose moves have failed several times in a row. */
  readonly count: number;
  readonly worst: AssignmentRow | null;
  readonly failures: (Failure & { readonly from: string })[];
}

const failingMoves = perRevisionInSlices(async (state, clock): Promise<Failing> => {
  let count = 0;
  let worst: AssignmentRow | null = null;
  const failures: Failing['failures'] = [];
  const isLeaving = (id: string): boolean => state.brokers.get(id)?.lifecycle !== 'live';
  await inSlices(state.assignments.list(), clock, (row) => {
    for (const failure of row.failures ?? []) failures.push({ ...failure, from: row.leader });
    if (row.failedMoves < FAILING_MOVES) return;
    if (row.move === null && !row.replicas.some(isLeaving) && row.inSync.length === row.replicas.length)
      return;
    count++;
    if (worst === null || row.failedMoves > worst.failedMoves) worst = row;
  });
  return { count, worst, failures };
});

function movesCheck({ count, worst, failures }: Failing, state: StateView, nowMs: number): Finding {
  const lines: string[] = [];
  if (worst !== null) {
    const to = worst.move === null ? '' : `, now to ${worst.move.to}`;
    lines.push(
      `moves of ${shardsText(count)} keep failing: ${worst.shard} failed ${worst.failedMoves} times${to}; ` +
        `run evenkeel shard explain ${worst.shard}`,
    );
  }
  const counting = failures.filter(({ to, atMs }) => failureCounts(atMs, state.brokers.get(to), nowMs));
  const { sources, shunned } = blame(counting);
  for (const id of sources)
    lines.push(`moves from ${id} failed at several brokers: check its log and its disk`);
  const barred = counting.filter(({ from, times }) => times >= MOST_TRIES && !sources.has(from));
  for (const id of new Set([...shunned, ...barred.map(({ to }) => to)])) {
    const shards = barred.filter(({ to }) => to === id).length;
    const avoid = shunned.has(id)
      ? 'no copies go to'
      : `${shardsText(shards)} ${shards === 1 ? 'avoids' : 'avoid'}`;
    lines.push(`${avoid} ${id}, where moves failed: check its log, then restart it to try again`);
  }
  const ok = lines.length === 0;
  return { name: 'moves', ok, detail: ok ? 'no move keeps failing' : lines.join('; ') };
}

/** An operator may pause placement. The check fails only if work waits for the end of the pause. */
function pausedCheck(state: StateView, resourcesOutOfLevel: number): Finding {
  const name = 'paused';
  if (!state.policy.paused) return { name, ok: true, detail: 'placement is not paused' };
  const waiting: string[] = [];
  const withCopies = (lifecycle: BrokerRow['lifecycle']): string[] =>
    [...state.brokers.values()]
      .filter((row) => row.lifecycle === lifecycle && state.copies.has(row.id))
      .map(({ id }) => id);
  const draining = withCopies('draining');
  const lost = [...withCopies('down'), ...withCopies('left')];
  if (draining.length > 0) waiting.push(`drain ${draining.slice(0, MAX_NAMED).join(', ')}`);
  if (lost.length > 0) waiting.push(`replace the copies of ${lost.slice(0, MAX_NAMED).join(', ')}`);
  if (resourcesOutOfLevel > 0)
    waiting.push(`balance ${resourcesOutOfLevel === 1 ? '1 resource' : `${resourcesOutOfLevel} resources`}`);
  if (waiting.length === 0)
    return { name, ok: true, detail: 'placement is paused, and no work waits for it' };
  const detail = `placement is paused; run evenkeel placement resume to ${waiting.join('; ')}`;
  return { name, ok: false, detail };
}

/** Reports a planner in trouble, and shards that wait until an operator provides free capacity or a broker. */
function placementCheck(concerns: Concerns | string): Finding {
  const name = 'placement';
  if (typeof concerns === 'string')
    return { name, ok: false, detail: `the Raft leader did not report on placement: ${concerns}` };
  if (concerns.planner !== undefined) {
    const { forMs, error } = concerns.planner;
    const what =
      error === null
        ? `the planner has not answered for ${durationText(forMs)}`
        : `placement passes have failed for ${durationText(forMs)} (${error})`;
    const advice = "see the Raft leader's log, and keep the output of evenkeel export for a bug report";
    return {
      name,
      ok: false,
      detail: `${what}: lost leaders are replaced, but nothing is placed or moved; ${advice}`,
    };
  }
  const { reasons, example } = concerns.blocked;
  if (example === null && concerns.unapproved !== undefined) {
    const { layout, moves } = concerns.unapproved;
    return {
      name,
      ok: true,
      detail: `optional moves (${moves}) wait for evenkeel placement approve ${layout}`,
    };
  }
  if (example === null) return { name, ok: true, detail: 'no shard waits for free capacity or for a broker' };
  const counts = Object.entries(reasons).map(([reason, count]) => `${count} ${reason}`);
  return {
    name,
    ok: false,
    detail: `shards wait for free capacity or for a broker: ${counts.join(', ')}; ${example}`,
  };
}
