import type { Clock } from '../platform/clock.ts';
import {
  blame,
  compareStrings,
  countsForBlame,
  failureCounts,
  hasWorkerLabel,
  isServing,
  MOST_TRIES,
  replacedAtMs,
  type DueRow,
  type Failure,
  type ObservedCopy,
} from '../../placement/model/index.ts';
import type { BrokenLink, Concerns } from '../node/index.ts';
import { hasUnparkedCopy, type AssignmentRow, type BrokerRow, type StateView } from '../state/index.ts';
import { isMissing, maintenanceText } from '../views/broker-modes.ts';
import {
  countCauses,
  countLoads,
  countReplication,
  countSpreads,
  durationText,
  lackingCopies,
  listDue,
  perRevision,
  runningList,
  sumReplication,
  type Conditions,
  type Load,
  type ReplicationRow,
} from '../views/index.ts';
import { counted } from '../platform/text/counted.ts';
import { firstLines, firstOf } from '../platform/text/lists.ts';
import { inSlices } from '../platform/slices.ts';
import { alarmChecks } from './alarms.ts';
import { brokerStateChecks } from './broker-states.ts';
import { fact } from './facts.ts';
import { failedCopiesText, failedCopyFacts, listFailedCopies, type FailedOnBroker } from './failed-copies.ts';
import { lagChecks, withoutCutOff } from './lag.ts';
import { linkChecks } from './links.ts';
import { modeChecks } from './modes.ts';
import { serviceChecks } from './service.ts';
import { fullBrokers, spaceChecks } from './space.ts';
import { stopChecks } from './stops.ts';
import type { Finding } from './check.ts';

/** How many failed moves in a row of one shard count as a problem. */
const FAILING_MOVES = 2;
/** The most brokers named in one line. */
const MAX_NAMED = 5;
const WAITING = 'waiting since the restore: see the check restore';

/**
 * For each reason why a move waits, the phrase that follows a count of shards, as in "3 shards without room".
 */
const BLOCKED: Readonly<Record<string, string>> = {
  no_destination: 'with nowhere to go',
  no_room: 'without room',
  no_space: 'whose destination lacks disk space',
  no_live_broker: 'without a live broker',
  only_copy_unavailable: 'whose only copy is down',
  brokers_unheard: 'whose brokers are not heard',
  destination_failed: 'whose destination has failed',
  leader_unconfirmed: 'whose leader does not confirm',
  unreachable: 'whose brokers cannot reach each other',
};

/**
 * Returns the health checks about shards, brokers and placement.
 *
 * @param concerns - the Raft leader's facts, or a text that says why there are none.
 */
export async function shardChecks(
  conditions: Conditions,
  clock: Clock,
  concerns: Concerns | string,
): Promise<readonly Finding[]> {
  const { state } = conditions;
  const counts = await countCauses(conditions, clock);
  const lacking = lackingCopies(state, await countReplication(state, clock));
  const failing = await failingMoves(state, clock);
  const { unbalancedResources } = await countSpreads(state, clock);
  const known = typeof concerns === 'string' ? null : concerns;
  const waiting = counts.reduce((sum, { cause, shards }) => sum + (cause === 'awaits_disks' ? shards : 0), 0);
  const broken = known?.brokenLinks ?? [];
  const cutOff = new Set(broken.map(({ to }) => to));
  const losing = withoutCutOff(known?.losing, broken);
  const [leaders, ...ofService] = serviceChecks(conditions, counts, fullBrokers(known?.vitals), cutOff);
  return [
    leaders!,
    ...linkChecks(state, broken),
    copiesCheck(
      {
        lacking,
        waiting,
        isLosing: losing !== undefined,
        broken,
        failed: await listFailedCopies(state, clock),
        busy: conditions.observed?.copies ?? [],
      },
      state,
      await countLoads(state, clock),
    ),
    ...lagChecks(losing),
    ...ofService,
    ...alarmChecks(state, known?.vitals),
    ...brokerStateChecks(state, known),
    ...spaceChecks(known?.vitals),
    brokersCheck(state, known, await listDue(state, clock, known?.nowMs ?? state.timeMs)),
    ...(await modeChecks(state, clock, known)),
    movesCheck(failing, state, known?.nowMs ?? state.timeMs),
    pausedCheck(state, unbalancedResources),
    ...stopChecks(known),
    placementCheck(concerns, waiting),
  ];
}

/** The copies that are missing, and what is known about the causes. */
interface MissingCopies {
  readonly lacking: readonly ReplicationRow[];
  readonly waiting: number;
  readonly isLosing: boolean;
  readonly broken?: readonly BrokenLink[];
  readonly failed?: readonly FailedOnBroker[];
  /** The copies that load or copy. */
  readonly busy?: readonly ObservedCopy[];
}

export function copiesCheck(
  { lacking, waiting, isLosing, broken = [], failed = [], busy = [] }: MissingCopies,
  state: StateView,
  loads: ReadonlyMap<string, Load>,
): Finding {
  const name = 'copies';
  const { short } = sumReplication(lacking);
  const facts = [
    ...lacking.map((row) => fact('copies_lacking', { ...row, shards: row.short })),
    ...failedCopyFacts(failed),
  ];
  if (short === 0) return { name, ok: true, detail: 'every shard has all its in-sync copies' };
  const behind = brokersWith(
    state,
    ({ id, labels }) => (loads.get(id)?.outOfSync ?? 0) > 0 && !hasWorkerLabel(labels),
  );
  const parts = [`${shardsText(short)} with too few in-sync copies`];
  if (waiting > 0)
    return { name, ok: false, detail: `${parts[0]}; ${waiting} of them ${WAITING}`, shards: short, facts };
  const others = behind.filter(({ id }) => !broken.some(({ from }) => from === id));
  if (others.length < behind.length) parts.push('some copies cannot reach their leader: see the check links');
  if (others.length > 0) parts.push(firstOf(others.map(absenceText)));
  parts.push(...failedCopiesText(failed), ...busyText(busy));
  const expected = others.filter(({ maintenance }) => maintenance === undefined);
  const explained = (id: string): number =>
    (failed.find(({ first }) => first.broker === id)?.copies ?? 0) +
    busy.filter(({ broker }) => broker === id).length;
  const silent = expected.find((row) => isServing(row) && loads.get(row.id)!.outOfSync > explained(row.id));
  if (isLosing) parts.push('some copies do not catch up: see the check lag');
  else if (behind.length === 0 || !expected.every(isServing))
    parts.push('start missing brokers, or wait for new copies');
  if (!isLosing && silent !== undefined)
    parts.push(
      `if a copy stays behind, replace it: evenkeel move start SHARD --role follower --from ${silent.id} --to BROKER`,
    );
  return { name, ok: false, detail: parts.join('; '), shards: short, facts };
}

function busyText(busy: readonly ObservedCopy[]): string[] {
  return (['loading', 'copying'] as const).flatMap((state) => {
    const count = busy.filter((copy) => copy.state === state).length;
    return count === 0 ? [] : `${counted(count, 'copy is', 'copies are')} ${state}`;
  });
}

function brokersWith(state: StateView, matches: (row: BrokerRow) => boolean): BrokerRow[] {
  return [...state.brokers.values()].filter(matches).sort((a, b) => compareStrings(a.id, b.id));
}

/** Says why the copies of a broker do not count now. */
function absenceText(row: BrokerRow): string {
  const gone = row.lifecycle === 'left' ? 'has left' : 'is down';
  return `${row.id} ${isServing(row) ? 'is behind' : gone}${maintenanceText(row)}`;
}

const shardsText = (count: number): string => (count === 1 ? '1 shard' : `${count} shards`);

/** Names the missing brokers, since when they are missing, and when their copies are replaced. */
function brokersCheck(state: StateView, concerns: Concerns | null, due: readonly DueRow[]): Finding {
  const gone = brokersWith(state, (row) => !isServing(row));
  const needed = gone.filter((row) => isMissing(row) && hasUnparkedCopy(state, row.id));
  const lines = needed.map((row) => {
    const isStuck = due.some(
      ({ event, name, copies }) => event === 'restore' && name === row.id && copies === 0,
    );
    return (
      goneText(row, state, concerns?.nowMs ?? state.timeMs) +
      (isStuck ? ' (but no broker could make a new copy now)' : '')
    );
  });
  const leaseless = concerns?.leaseless ?? [];
  for (const { broker, forMs } of leaseless)
    lines.unshift(
      `${broker} reaches the nodes, but has got no lease for ${durationText(forMs)}, so it serves nothing: check the MTU of its link to the nodes`,
    );
  for (const { broker, forMs } of concerns?.unheard ?? []) {
    const leftMs = Math.max(0, (concerns?.downAfterMs ?? 0) - forMs);
    lines.push(
      `${broker} has not been heard for ${durationText(forMs)}${maintenanceText(state.brokers.get(broker))} and counts as down in ${durationText(leftMs)}`,
    );
  }
  if (lines.length === 0) {
    const others = gone.length === 0 ? '' : `; ${gone.length} that kept no records are gone`;
    return { name: 'brokers', ok: true, detail: `no broker with copies is missing${others}` };
  }
  const facts = [
    ...leaseless.map((each) => fact('broker_without_lease', each)),
    ...needed.map(({ id }) => fact('broker_gone', { broker: id, copies: state.copies.get(id) })),
    ...(concerns?.unheard ?? []).map(({ broker, forMs }) =>
      fact('broker_silent', { broker, forMs: Math.round(forMs) }),
    ),
  ];
  return { name: 'brokers', ok: false, detail: firstLines(lines, MAX_NAMED).join('; '), facts };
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
  readonly failures: (Failure & { readonly from: string; readonly blames: boolean })[];
}

const withFailures = runningList((row) => row.failures !== undefined || row.failedMoves >= FAILING_MOVES);

const failingMoves = perRevision(async (state, clock): Promise<Failing> => {
  let count = 0;
  let worst: AssignmentRow | null = null;
  const failures: Failing['failures'] = [];
  const isLeaving = (id: string): boolean => state.brokers.get(id)?.lifecycle !== 'live';
  await inSlices(await withFailures(state, clock), clock, (row) => {
    for (const failure of row.failures ?? [])
      failures.push({ ...failure, from: row.leader, blames: countsForBlame(row, failure) });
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
  const { sources, shunned } = blame(counting.filter(({ blames }) => blames));
  for (const id of sources)
    lines.push(`moves from ${id} failed at several brokers: check its log and its disk`);
  const barred = counting.filter(({ from, times }) => times >= MOST_TRIES && !sources.has(from));
  const avoided = new Set([...shunned, ...barred.map(({ to }) => to)]);
  for (const id of avoided) {
    const shards = barred.filter(({ to }) => to === id).length;
    const avoid = shunned.has(id)
      ? 'no copies go to'
      : `${shardsText(shards)} ${shards === 1 ? 'avoids' : 'avoid'}`;
    lines.push(`${avoid} ${id}, where moves failed: check its log, then restart it to try again`);
  }
  const ok = lines.length === 0;
  const facts = [
    ...(worst === null ? [] : [fact('moves_failing', { shard: worst.shard, shards: count })]),
    ...[...sources, ...avoided].map((broker) => fact('moves_fail_at', { broker })),
  ];
  return { name: 'moves', ok, detail: ok ? 'no move keeps failing' : lines.join('; '), facts };
}

/**
 * Checks whether placement is paused. An operator may pause it on purpose, so the check fails only if work
 * waits for the end of the pause.
 */
function pausedCheck(state: StateView, unbalancedResources: number): Finding {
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
  if (unbalancedResources > 0)
    waiting.push(`balance ${unbalancedResources === 1 ? '1 resource' : `${unbalancedResources} resources`}`);
  if (waiting.length === 0)
    return { name, ok: true, isNote: true, detail: 'placement is paused, and no work waits for it' };
  const detail = `placement is paused; run evenkeel placement resume to ${waiting.join('; ')}`;
  return {
    name,
    ok: false,
    detail,
    remedy: 'evenkeel placement resume',
    facts: [fact('placement_paused', {})],
  };
}

/** Reports a planner in trouble, and shards that wait until an operator provides free capacity or a broker. */
/** @param waiting - the shards that wait since a restore. The planner's advice to abandon one would lose records. */
function placementCheck(concerns: Concerns | string, waiting: number): Finding {
  const name = 'placement';
  if (typeof concerns === 'string')
    return {
      name,
      ok: false,
      detail: `the Raft leader did not report on placement: ${concerns}`,
      facts: [fact('planner_in_trouble', { error: concerns })],
    };
  if (concerns.planner !== undefined) {
    const { forMs, error } = concerns.planner;
    const what =
      error === null
        ? `the planner has not answered for ${durationText(forMs)}`
        : `placement passes have failed for ${durationText(forMs)} (${error})`;
    const waits = error === null ? 'no move of a layout starts' : 'nothing is placed or moved';
    const advice = "see the Raft leader's log, and keep the output of evenkeel export for a bug report";
    return {
      name,
      ok: false,
      detail: `${what}: lost leaders are replaced, but ${waits}; ${advice}`,
      facts: [fact('planner_in_trouble', { error })],
    };
  }
  const { reasons, example } = concerns.blocked;
  if (example === null && concerns.planningForMs !== undefined) {
    const detail = `a layout has been computed for ${durationText(concerns.planningForMs)}: urgent work goes on, and moves for balance wait`;
    return { name, ok: true, detail };
  }
  if (example === null && concerns.unapproved !== undefined) {
    const { layout, moves } = concerns.unapproved;
    return {
      name,
      ok: true,
      detail: `optional moves (${moves}) wait for evenkeel placement approve ${layout}`,
      title: 'Moves wait for approval',
      level: 'planned',
      command: 'evenkeel placement plan',
      remedy: `evenkeel placement approve ${layout}`,
      facts: [fact('awaits_approval', { layout, moves })],
    };
  }
  if (example === null) return { name, ok: true, detail: 'no shard waits for free capacity or for a broker' };
  const counts = Object.entries(reasons).map(
    ([reason, count]) => `${count} ${BLOCKED[reason] ?? reason.replaceAll('_', ' ')}`,
  );
  const advice = waiting > 0 ? `${shardsText(waiting)} ${WAITING}` : example;
  return {
    name,
    ok: false,
    detail: `shards wait for free capacity or for a broker: ${counts.join(', ')}; ${advice}`,
    facts: Object.entries(reasons).map(([reason, shards]) => fact('shards_blocked', { reason, shards })),
  };
}
