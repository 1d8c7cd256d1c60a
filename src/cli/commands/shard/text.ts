import type { Assignment, Step } from '../../../../placement/model/index.ts';
import { WAITS } from '../../../../placement/model/layout/plan.ts';
import type { AdminResult } from '../../../client/index.ts';
import { catchUpText } from '../../../views/catch-up-text.ts';
import { causeText, conditionText } from '../../../views/condition-text.ts';
import { moveStepText } from '../../../views/move-text.ts';
import { counted, table, type Column } from '../../framework/output/output.ts';
import { historyTable } from '../history/table.ts';
import { currentLayoutLines } from '../placement/plan-text.ts';

export type ShardList = Omit<AdminResult<'shard.list'>, 'next'>;

interface Row extends Assignment {
  /** It is absent for a shard that is served. */
  readonly found: AdminResult<'shard.show'>['condition'];
  /** The copies that would be in sync if their brokers ran. An operator needs one of them to serve the shard again. */
  readonly down: readonly string[];
}

function rowOf(row: Assignment, found: Row['found'], upInSync: ShardList['upInSync']): Row {
  const inSync = upInSync?.[row.shard] ?? row.inSync;
  return { ...row, found, inSync, down: row.inSync.filter((id) => !inSync.includes(id)) };
}

const OF_SERVICES: readonly Column<Row>[] = [{ name: 'OWNER', cell: ({ leader }) => leader }];
const OF_BROKERS: readonly Column<Row>[] = [
  { name: 'LEADER', cell: ({ leader }) => leader },
  { name: 'REPLICAS', cell: ({ replicas }) => replicas.join(',') },
  {
    name: 'IN SYNC',
    cell: ({ inSync }) => inSync.join(','),
    tone: ({ inSync, replicas }) => (inSync.length < replicas.length ? 'warning' : null),
  },
];

const DOWN: Column<Row> = { name: 'COMPLETE BUT DOWN', cell: ({ down }) => down.join(',') };

/** The shard of a service has an owner, and no other copies. */
const columnsOf = (rows: readonly Row[], isService: boolean): Column<Row>[] => [
  { name: 'SHARD', cell: ({ shard }) => shard },
  ...(isService ? OF_SERVICES : OF_BROKERS),
  ...(!isService && rows.some(({ down }) => down.length > 0) ? [DOWN] : []),
  {
    name: 'STATE',
    cell: stateText,
    tone: (row) => (stateText(row) === 'unserved' ? 'bad' : stateText(row) === 'active' ? null : 'warning'),
  },
  {
    name: 'MOVE',
    cell: ({ move }) => move && `${isService ? 'owner' : move.role} to ${move.to} (${moveStepText(move)})`,
  },
  { name: 'GENERATION', wide: true, cell: ({ generation }) => generation },
  { name: 'EPOCH', wide: true, cell: ({ epoch }) => epoch },
  { name: 'FAILED MOVES', wide: true, cell: ({ failedMoves }) => failedMoves },
];

/** Returns the row's state, or the shard's condition if a client would see something worse. */
function stateText({ state, found }: Row): string {
  const { condition = 'served', cause } = found ?? {};
  return condition === 'served' || cause === 'opening' || cause === 'fenced' ? state : condition;
}

export function listText(
  { items, conditions = {}, upInSync, onlyServices, problems, unplaced = 0 }: ShardList,
  wide: boolean,
): string {
  const rows = items.map((row) => rowOf(row, conditions[row.shard], upInSync));
  const problem: Column<Row> = {
    name: 'PROBLEM',
    cell: ({ shard, found }) =>
      found ? causeText(found) : (problems?.[shard]?.replaceAll('_', ' ') ?? null),
    tone: () => 'bad',
  };
  const hasProblems = problems !== undefined || rows.some((row) => stateText(row) !== row.state);
  const rest = `\n\nnot placed yet: ${counted(unplaced, 'shard')} of the cluster; \`evenkeel placement plan\` says why`;
  return (
    table([...columnsOf(rows, onlyServices === true), ...(hasProblems ? [problem] : [])], rows, wide) +
    (unplaced === 0 ? '' : rest)
  );
}

type Shown = Pick<
  AdminResult<'shard.show'>,
  'assignment' | 'decision' | 'condition' | 'catchUps' | 'upInSync' | 'onlyServices'
>;

export function shownText({
  assignment,
  decision,
  condition,
  upInSync,
  onlyServices,
  catchUps = [],
}: Shown): string {
  const why =
    decision === null
      ? 'imported: this cluster has not moved it yet'
      : `${decision.step} (${decision.reason}, ${decision.rule}) at revision ${decision.revision}: ${decision.detail}`;
  const seen = condition === undefined ? [] : [`it is ${conditionText(condition)}`];
  const behind = catchUps.map((copy) => `the copy on ${copy.broker}: ${catchUpText(copy)}`);
  const failed = (assignment.failedCopies ?? []).map(
    ({ broker, error }) => `the copy on ${broker} has failed${error === '' ? '' : `: ${error}`}`,
  );
  const rows = [rowOf(assignment, condition, upInSync)];
  return [
    table(columnsOf(rows, onlyServices === true), rows, true),
    '',
    ...seen,
    ...failed,
    ...behind,
    why,
  ].join('\n');
}

/** Returns how far each copy is that is not in sync yet. */
function progressText({ assignment, offsets, copies }: AdminResult<'shard.explain'>): string[] {
  const behind = (assignment?.replicas ?? []).filter((id) => assignment?.inSync.includes(id) === false);
  if (behind.length === 0) return [];
  if (offsets === null && copies === undefined)
    return ['the progress of its copies is not known yet to this Raft leader'];
  const own = new Map(Object.entries(copies ?? {}));
  // The leader's report counts only at the current generation, since a broker that has registered since may
  // have other data.
  const isCurrent = offsets !== null && offsets.generation === assignment?.generation;
  const reported = new Map(Object.entries(isCurrent ? offsets.followers : {}));
  const last = offsets === null ? '' : `; the leader last reported ${offsets.leaderOffset}`;
  return behind.map((id) => {
    const end = own.get(id);
    if (end !== undefined) return `${id} has ${counted(end, 'record')}${last}`;
    if (reported.has(id)) return `${id} has ${reported.get(id)} of ${offsets?.leaderOffset} records`;
    return `${id} has an unknown number of records${last}`;
  });
}

const MOVE_STATES = { ...WAITS, in_flight: 'it is in flight', starts: 'the next pass starts it' };

function decidedLines(
  head: string,
  { from, to, reason, why }: Pick<Step, 'from' | 'to' | 'reason' | 'why'>,
): string[] {
  return [
    `${head} ${from ?? '-'} -> ${to ?? '-'} (${reason}, ${why.rule}): ${why.detail}`,
    ...why.rejected.map(({ broker, by }) => `  not ${broker}: ${by}`),
    ...(why.runnerUp === null ? [] : [`  runner-up ${why.runnerUp}`]),
  ];
}

export function explainedText(explained: AdminResult<'shard.explain'>): string {
  const isService = explained.onlyServices === true;
  const { shard, assignment, place, moves, next, waiting, history } = explained;
  const now = assignment === null ? `${shard} is not placed` : shownText({ ...explained, assignment });
  const aim = assignment?.aim;
  const steps = [
    ...(aim === undefined
      ? []
      : [
          `aim: ${aim.leader} ${isService ? 'owns it' : `leads, copies on ${aim.replicas.join(',')}`} (${aim.reason})`,
        ]),
    ...moves.flatMap((move) => [
      ...decidedLines(`move: ${isService ? 'owner' : move.role}`, move),
      `  ${MOVE_STATES[move.state]}`,
    ]),
    // The next pass's steps are left out if a move starts, since the lines above already show that step.
    ...next
      .filter(() => moves.every(({ state }) => state !== 'starts'))
      .flatMap((step) => decidedLines(`next pass: ${step.step}`, step)),
  ];
  const waits = waiting
    .filter(({ reason }) => moves.every(({ state }) => state !== reason))
    .map(({ reason, detail }) => `waiting: ${reason}: ${detail}`);
  const rest = [...steps, ...waits, ...currentLayoutLines(explained)];
  return [
    now,
    ...place,
    ...(explained.copyStates ?? []).map(
      ({ broker, state, done }) =>
        `the copy on ${broker} is ${state}${done === undefined ? '' : ` (${done} done)`}`,
    ),
    ...progressText(explained),
    ...(rest.length === 0 ? ['next pass: nothing'] : rest),
    ...(history.length === 0 ? [] : ['', historyTable(history)]),
  ].join('\n');
}
