import * as z from 'zod';
import type { Clock } from '../../../platform/clock.ts';
import {
  assignmentRow,
  compareShards,
  compareStrings,
  shardKey,
  COPY_STATES,
  splitShard,
  tooFewInSync,
  type Assignment,
  type ResourceKind,
} from '../../../../placement/model/index.ts';
import { EvenkeelError, notFound } from '../../../errors.ts';
import type { AnswerOf } from '../../../node/index.ts';
import { inShardOrder, type AssignmentRow, type StateView } from '../../../state/index.ts';
import {
  filterHistory,
  modeLines,
  SHARD_PROBLEMS,
  shardProblem,
  wordingFor,
  type Conditions,
  type ShardCondition,
  type ShardProblem,
} from '../../../views/index.ts';
import { conditionsNow, leaderHint } from '../leader-hint.ts';
import { catchUpSchema } from '../schemas/catch-up.ts';
import {
  assignmentRowSchema,
  counterSchema,
  generationSchema,
  historyRowSchema,
  idSchema,
  kindSchema,
  nameSchema,
  shardSchema,
  onlyServicesSchema,
} from '../schemas/common.ts';
import { conditionSchema } from '../schemas/conditions.ts';
import { copiesInSync } from '../../../views/in-sync.ts';
import { keyHasText } from '../../../views/key-search.ts';
import { leadershipLines } from '../../../views/leadership.ts';
import { moveStepText } from '../../../views/move-text.ts';
import { defineRead, defineWrite } from '../method.ts';
import {
  plannedMoveSchema,
  planningSchema,
  postponedSchema,
  stepSchema,
  waitSchema,
} from '../schemas/plan.ts';
import { mapInSlices, inSlices, inTurns } from '../../../platform/slices.ts';
import type { Scope } from '../../../access/index.ts';
import { servicesField } from '../../../views/services.ts';

/** The most assignments in one result. `next` is then the shard after which the next call goes on. */
export const MAX_SHARD_ROWS = 10_000;
const MAX_SEARCH_CHARS = 512;

const decision = z
  .object({
    step: z.string().describe('the step that was written'),
    reason: z.string().describe('why it was written'),
    rule: z.string().describe('a stable code of the rule that decided'),
    detail: z.string().describe('the decision, for people'),
    revision: counterSchema.describe('the revision of the write'),
  })
  .meta({ id: 'Decision' });

const offsets = z.object({
  generation: counterSchema.describe('the generation of the report'),
  leaderOffset: counterSchema.describe("the end of the leader's log"),
  followers: z.record(z.string(), counterSchema).describe("the end of each follower's log"),
  ageMs: counterSchema
    .optional()
    .describe('the age of the report, if known; a leader reports only while a shard moves or lacks a copy'),
});

interface Wanted {
  readonly scope: Scope;
  readonly kind?: ResourceKind | undefined;
  readonly resource?: string | undefined;
  /** The list begins after this shard. */
  readonly after?: string | undefined;
}

/** Returns assignments by resource and number. It looks shards up in order, so that a page costs only its own rows. */
function* assignmentsInOrder(state: StateView, wanted: Wanted): Generator<AssignmentRow> {
  const { kind, resource, after } = wanted;
  const start = after === undefined ? null : splitShard(after);
  for (const key of [...state.resources.keys()].sort(compareStrings)) {
    const row = state.resources.get(key);
    if (row === undefined || !wanted.scope.hasResource(key) || (start !== null && key < start.resource))
      continue;
    if ((kind !== undefined && row.kind !== kind) || (resource !== undefined && row.name !== resource))
      continue;
    for (let number = start?.resource === key ? start.number + 1 : 0; number < row.shards; number += 1) {
      const assignment = state.assignments.get(shardKey(row, number));
      if (assignment !== undefined) yield assignment;
    }
  }
}

const upInSyncSchema = z
  .record(z.string(), z.array(z.string()).readonly())
  .optional()
  .describe(
    'by shard: `inSync` without the brokers that are down, where that differs. Only these copies count as in sync',
  );

const list = defineRead({
  role: 'view',
  name: 'shard.list',
  summary: 'Returns assignments by resource and number, filtered by resource, leader, broker or health',
  params: {
    kind: kindSchema.optional().describe('only shards of this kind of resource'),
    resource: nameSchema.optional().describe('only shards of the resource with this name'),
    leader: idSchema.optional().describe('only shards that this broker leads'),
    broker: idSchema.optional().describe('only shards with a copy on this broker'),
    unhealthy: z
      .boolean()
      .default(false)
      .describe(
        'only shards that are wanted and not known to be served, or that have too few copies in sync',
      ),
    affected: z
      .boolean()
      .default(false)
      .describe('only shards that are wanted and not known to be served, or that refuse appends'),
    withProblems: z.boolean().default(false).describe('add `problems` and `refusingAppends` to the answer'),
    moving: z
      .boolean()
      .default(false)
      .describe('only shards with a move in flight, or one to come in the layout'),
    search: z
      .string()
      .min(1)
      .max(MAX_SEARCH_CHARS)
      .optional()
      .describe(
        'only shards whose key contains this text, in any letter case. The prefix `stream:` counts only if the text has a colon',
      ),
    top: z
      .enum(['load', 'sizeBytes'])
      .optional()
      .describe('only the `limit` shards with the most of this, in that order; `next` is then `null`'),
    limit: z.int().min(1).max(MAX_SHARD_ROWS).default(MAX_SHARD_ROWS).describe('the most rows to return'),
    after: shardSchema.optional().describe('begin after this shard: the `next` of the last call'),
  },
  answer: {
    items: z.array(assignmentRowSchema).describe('sorted by resource and number'),
    next: z.string().nullable().describe('pass it as `after` to get more; `null` after the last row'),
    conditions: z
      .record(z.string(), conditionSchema)
      .optional()
      .describe('by shard: the condition of each item that is not served'),
    problems: z
      .record(z.string(), z.enum(SHARD_PROBLEMS))
      .optional()
      .describe('with `unhealthy` or `withProblems`: the worst problem of each item that has one, by shard'),
    upInSync: upInSyncSchema,
    onlyServices: onlyServicesSchema,
    refusingAppends: z
      .array(z.string())
      .optional()
      .describe('with `withProblems`: the items with fewer copies in sync than `minInSync`'),
    unplaced: counterSchema
      .optional()
      .describe('with `unhealthy`: how many shards of the cluster have no assignment'),
  },
  http: { verb: 'GET', path: '/shard-assignments' },
  async handler(context, params) {
    const { node, clock, scope } = context;
    const { state } = node;
    const { kind, resource, after, unhealthy, withProblems, top, limit } = params;
    await context.admitLarge();
    const known = await conditionsNow(context);
    const { revision } = state;

    const wanted = { kind, resource, after, scope };
    const found = hasRowFilter(params)
      ? await assignmentsWhere(state, wanted, createRowFilter(params, scope, known), clock)
      : assignmentsInOrder(state, wanted);
    const { page, next } = takePage(top === undefined ? found : largest([...found], top, limit), limit);

    const conditions: Record<string, ShardCondition> = {};
    const items = await mapInSlices(page, clock, (row): Assignment => {
      const condition = known.of(row.shard, row);
      if (condition.cause !== null) conditions[row.shard] = condition;
      return assignmentRow(row);
    });
    const judged = withProblems || unhealthy ? listProblems(state, page, conditions) : null;
    const answer = {
      revision,
      items,
      next,
      conditions,
      ...notesOn(state, page),
      ...(withProblems && judged),
    };
    if (!unhealthy) return answer;
    return { ...answer, problems: judged?.problems, unplaced: countUnplaced(state, scope) };
  },
});

/** The parameters of `shard.list` that test each row, so that all rows have to be read. */
interface RowFilter {
  readonly leader?: string | undefined;
  readonly broker?: string | undefined;
  readonly search?: string | undefined;
  readonly top?: 'load' | 'sizeBytes' | undefined;
  readonly moving: boolean;
  readonly unhealthy: boolean;
  readonly affected: boolean;
}

function hasRowFilter({ leader, broker, search, top, moving, unhealthy, affected }: RowFilter): boolean {
  return (
    moving || unhealthy || affected || [leader, broker, search, top].some((given) => given !== undefined)
  );
}

function createRowFilter(
  filter: RowFilter,
  scope: Scope,
  known: Conditions,
): (row: AssignmentRow) => boolean {
  const { leader, broker, top, moving, unhealthy, affected } = filter;
  const { search } = filter;
  const isInTrouble = (row: AssignmentRow): boolean => {
    const { condition } = known.of(row.shard, row);
    if (condition !== 'served') return condition !== 'unwanted';
    // A served shard that lacks a copy is unhealthy, but its clients are not affected.
    return !affected && shardProblem(known.state, row) !== null;
  };
  return (row) => {
    if (!scope.hasShard(row.shard)) return false;
    if (leader !== undefined && row.leader !== leader) return false;
    if (broker !== undefined && !row.replicas.includes(broker)) return false;
    if (moving && row.move === null && row.aim === undefined) return false;
    if (search !== undefined && !keyHasText(row.shard, search)) return false;
    if (top !== undefined && row[top] === undefined) return false;
    return unhealthy || affected ? isInTrouble(row) : true;
  };
}

/** Returns the first rows. `next` is the last shard among them if more rows follow, and otherwise `null`. */
function takePage(
  rows: Iterable<AssignmentRow>,
  limit: number,
): { page: AssignmentRow[]; next: string | null } {
  const page: AssignmentRow[] = [];
  for (const row of rows) {
    if (page.length === limit) return { page, next: page.at(-1)!.shard };
    page.push(row);
  }
  return { page, next: null };
}

function countUnplaced(state: StateView, scope: Scope): number {
  const shards = [...state.resources].reduce(
    (sum, [key, row]) => sum + (scope.hasResource(key) ? row.shards : 0),
    0,
  );
  const all = { kind: undefined, resource: undefined, after: undefined, scope };
  return Math.max(
    0,
    shards - (scope.isLimited ? [...assignmentsInOrder(state, all)].length : state.assignments.size),
  );
}

function isUnhealthy(found: ShardCondition | undefined): boolean {
  return found !== undefined && found.condition !== 'unwanted';
}

function refusesAppends(state: StateView, row: AssignmentRow): boolean {
  const resource = state.resources.get(splitShard(row.shard).resource);
  return tooFewInSync(copiesInSync(row, state.brokers), resource ?? {}) !== null;
}

/** Returns what a reader needs beside these rows in order to show them. */
function notesOn(
  state: StateView,
  rows: readonly Pick<AssignmentRow, 'shard' | 'inSync'>[],
): { upInSync?: Record<string, readonly string[]>; onlyServices?: true } {
  const differing = rows.flatMap((row) => {
    const copies = copiesInSync(row, state.brokers);
    return copies.length === row.inSync.length ? [] : [[row.shard, copies] as const];
  });
  const resources = rows.map(({ shard }) => splitShard(shard).resource);
  return {
    ...(differing.length > 0 && { upInSync: Object.fromEntries(differing) }),
    ...(rows.length > 0 && servicesField(state, resources)),
  };
}

function listProblems(
  state: StateView,
  rows: readonly AssignmentRow[],
  conditions: Readonly<Record<string, ShardCondition>>,
): { problems: Record<string, ShardProblem>; refusingAppends: string[] } {
  const problems: Record<string, ShardProblem> = {};
  const refusingAppends: string[] = [];
  for (const row of rows) {
    const problem = shardProblem(state, row) ?? (isUnhealthy(conditions[row.shard]) ? 'see_condition' : null);
    if (problem === null) continue;
    problems[row.shard] = problem;
    if (refusesAppends(state, row)) refusingAppends.push(row.shard);
  }
  return { problems, refusingAppends };
}

/** Returns the matching assignments in order, as they are now. It filters and sorts them over several turns. */
async function assignmentsWhere(
  state: StateView,
  { kind, resource, after }: Wanted,
  matches: (row: AssignmentRow) => boolean,
  clock: Clock,
): Promise<readonly AssignmentRow[]> {
  const found: AssignmentRow[] = [];
  await inSlices(state.assignments.list(), clock, (row) => {
    if (matches(row)) found.push(row);
  });
  const ordered = await inTurns(inShardOrder(found), clock);
  const isWanted = resourceFilter(state, { kind, resource });
  return ordered.filter(
    ({ shard }) => isWanted(shard) && (after === undefined || compareShards(shard, after) > 0),
  );
}

/** Returns the rows with the most of a measure, the largest first. Only numbers are sorted, which is quick for any cluster. */
function largest(
  rows: readonly AssignmentRow[],
  measure: 'load' | 'sizeBytes',
  limit: number,
): AssignmentRow[] {
  const amountOf = (row: AssignmentRow): number => row[measure] ?? 0;
  const least = Float64Array.from(rows, amountOf).sort().at(-limit) ?? 0;
  const above = rows.filter((row) => amountOf(row) > least).sort((a, b) => amountOf(b) - amountOf(a));
  return [...above, ...rows.filter((row) => amountOf(row) === least)].slice(0, limit);
}

/** Returns a filter for shards of resources with this kind and name. */
export function resourceFilter(
  state: StateView,
  { kind, resource }: Pick<Wanted, 'kind' | 'resource'>,
): (shard: string) => boolean {
  return (shard) => {
    const row = state.resources.get(splitShard(shard).resource);
    return (kind === undefined || row?.kind === kind) && (resource === undefined || row?.name === resource);
  };
}

const show = defineRead({
  role: 'view',
  name: 'shard.show',
  summary: 'Returns one assignment and the decision that last changed it',
  params: { shard: shardSchema },
  answer: {
    assignment: assignmentRowSchema.describe('where the shard is'),
    condition: conditionSchema.optional().describe('whether it is served'),
    upInSync: upInSyncSchema,
    onlyServices: onlyServicesSchema,
    decision: decision
      .nullable()
      .describe('the decision that last placed or moved it; `null` if it was imported'),
    catchUps: z
      .array(catchUpSchema)
      .optional()
      .describe('the copies out of sync whose offsets are reported, if there are any'),
  },
  http: { verb: 'GET', path: '/shard-assignments/{shard}' },
  async handler(context, { shard }) {
    const { state } = context.node;
    const { inSync = [], replicas = [] } = state.assignments.get(shard) ?? {};
    const [known, behind] = await Promise.all([
      conditionsNow(context, shard),
      inSync.length < replicas.length ? leaderHint(context, 'shard.catchUps', { shard }) : null,
    ]);
    const catchUps = behind?.[shard];
    const row = state.assignments.get(shard);
    if (row === undefined) {
      const { resource, number } = splitShard(shard);
      const exists = number < (state.resources.get(resource)?.shards ?? 0);
      const unplaced = `${shard} is not placed yet; \`evenkeel shard explain ${shard}\` says why`;
      throw exists ? new EvenkeelError('not_found', unplaced) : notFound('shard', shard);
    }
    return {
      assignment: assignmentRow(row),
      condition: known.of(shard, row),
      ...notesOn(state, [row]),
      decision: row.decision,
      ...(catchUps && { catchUps }),
    };
  },
});

const EXPLAINED_EVENTS = 10;

const explain = defineRead({
  role: 'view',
  name: 'shard.explain',
  summary: 'Explains why a shard is where it is, where it is going, and what it waits for',
  params: { shard: shardSchema },
  answer: {
    shard: shardSchema,
    assignment: assignmentRowSchema.nullable().describe('where the shard is; `null` if it is not placed yet'),
    condition: conditionSchema.optional().describe('whether it is served'),
    upInSync: upInSyncSchema,
    onlyServices: onlyServicesSchema,
    decision: decision.nullable().describe('the decision that last placed or moved it'),
    place: z.array(z.string()).describe('why it is there, for people'),
    moves: z.array(plannedMoveSchema).describe('the moves between its row and its aim'),
    offsets: offsets.nullable().describe('the last report of its leader to this Raft leader'),
    copies: z
      .record(z.string(), counterSchema)
      .optional()
      .describe(
        'while no copy in sync serves: the records of the other copies, as their brokers report them',
      ),
    copyStates: z
      .array(
        z.object({
          broker: z.string().describe('the broker that has the copy'),
          state: z.enum(COPY_STATES).describe('what that broker has last reported'),
          done: counterSchema.optional().describe('how much is done, in a unit of the broker'),
        }),
      )
      .optional()
      .describe('the copies that load or copy, if there are any. Failed copies are in `assignment`'),
    next: z
      .array(stepSchema.pick({ step: true, role: true, from: true, to: true, reason: true, why: true }))
      .describe('the steps that the next pass would write for it'),
    waiting: z.array(waitSchema).describe('what it waits for'),
    planningForMs: planningSchema,
    postponed: postponedSchema,
    history: z.array(historyRowSchema).describe(`its last ${EXPLAINED_EVENTS} events, the oldest first`),
  },
  http: { verb: 'GET', path: '/shard-assignments/{shard}/explain' },
  async handler(context, { shard }) {
    const explained = await context.askLeader('shard.explain', { shard });
    const events = context.node.state.history.list();
    const known = await conditionsNow(context, shard);
    const nowMs = known.observed?.nowMs ?? null;
    const { brokers } = context.node.state;
    const holders = (explained.assignment?.replicas ?? []).flatMap((id) => brokers.get(id) ?? []);
    const notes = notesOn(context.node.state, [explained.assignment ?? { shard, inSync: [] }]);
    const ofService = notes.onlyServices === true;
    const move = explained.assignment?.move;
    const place = [
      ...explained.place,
      ...(explained.assignment ? leadershipLines(events, shard, explained.assignment.leader, ofService) : []),
      ...holders.flatMap((row) => modeLines(row, nowMs)),
      ...(move?.awaitsWork === true ? [`its move to ${move.to} ${moveStepText(move, nowMs)}`] : []),
    ];
    const copyStates = known.observed?.copies?.map(({ shard: _shard, ...copy }) => copy);
    return {
      ...explained,
      ...notes,
      ...(copyStates && { copyStates }),
      condition: known.of(shard),
      offsets: withAge(explained.offsets, nowMs),
      place,
      history: filterHistory(events, { shard }).slice(-EXPLAINED_EVENTS).map(wordingFor(context.node.state)),
    };
  },
});

function withAge(report: AnswerOf<'shard.explain'>['offsets'], nowMs: number | null): object | null {
  if (report === null) return null;
  const { generation, leaderOffset, followers, reportedAtMs } = report;
  const shown = { generation, leaderOffset, followers };
  if (reportedAtMs === undefined || nowMs === null) return shown;
  return { ...shown, ageMs: Math.max(0, Math.round(nowMs - reportedAtMs)) };
}

const abandon = defineWrite({
  role: 'admin',
  name: 'shard.abandon',
  summary:
    'Gives up the log of a shard for good, if none of its in-sync copies will come back and no other is worth `shard.adopt`',
  params: {
    shard: shardSchema,
    expectedGeneration: generationSchema
      .optional()
      .describe('refuse with `stale` unless the shard has this generation'),
  },
  answer: { shard: shardSchema },
  http: { verb: 'POST', path: '/shard-assignments/{shard}/abandon' },
  async handler(context, { shard, expectedGeneration }) {
    const { request, by } = context;
    const expected = expectedGeneration ?? null;
    return context.askLeader('shard.abandon', { shard, expectedGeneration: expected, request, by });
  },
});

const adopt = defineWrite({
  role: 'admin',
  name: 'shard.adopt',
  summary: 'Makes a copy that is behind the leader of a shard, if none of its in-sync copies will come back',
  params: {
    shard: shardSchema,
    from: idSchema.describe('the broker whose copy becomes the leader'),
    expectedGeneration: generationSchema
      .optional()
      .describe('refuse with `stale` unless the shard has this generation'),
    dryRun: z.boolean().default(false).describe('return the `loss`, or the refusal, and write nothing'),
  },
  answer: {
    shard: shardSchema,
    from: idSchema.describe('the new leader'),
    generation: counterSchema.describe('the generation that the shard had before'),
    written: z.boolean().describe('false for a dry run'),
    records: counterSchema.nullable().describe('how many records the copy has; `null`: unknown'),
    leaderRecords: counterSchema
      .nullable()
      .describe('how many the old leader last reported, and it may have taken more; `null`: unknown'),
    loss: z.string().describe('what is lost, for people'),
  },
  http: { verb: 'POST', path: '/shard-assignments/{shard}/adopt' },
  async handler(context, { shard, from, expectedGeneration, dryRun }) {
    const { request, by } = context;
    const expected = expectedGeneration ?? null;
    const params = { shard, from, expectedGeneration: expected, dryRun, request, by };
    return { ...(await context.askLeader('shard.adopt', params)) };
  },
});

export const SHARD_METHODS = [list, show, explain, adopt, abandon];
