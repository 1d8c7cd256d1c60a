import { z } from 'zod';
import type { Clock } from '../../../../raft/index.ts';
import {
  assignmentRow,
  compareShards,
  compareStrings,
  shardKey,
  splitShard,
  type Assignment,
  type ResourceKind,
  type Step,
  type WaitingRow,
} from '../../../../placement/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { inShardOrder, type AssignmentRow, type StateView } from '../../../state/index.ts';
import { inSlices, inTurns } from '../../../views/index.ts';
import {
  assignmentRowSchema,
  counterSchema,
  generationSchema,
  idSchema,
  kindSchema,
  nameSchema,
  shardSchema,
  unchecked,
} from '../schemas.ts';
import { defineRead, defineWrite } from '../method.ts';

/** The most assignments in one result. `next` is then the shard after which the next call goes on. */
export const MAX_SHARD_ROWS = 10_000;

const decision = z.object({
  step: z.string(),
  reason: z.string(),
  rule: z.string(),
  detail: z.string(),
  revision: counterSchema,
});

/** What the shard's leader last reported; `null` if it has not since this Raft leader was elected. */
const offsets = z.object({
  generation: counterSchema,
  leaderOffset: counterSchema,
  followers: z.record(z.string(), counterSchema),
});

interface Wanted {
  readonly kind?: ResourceKind | undefined;
  readonly resource?: string | undefined;
  /** Begins after this shard. */
  readonly after?: string | undefined;
}

/** Returns assignments by resource and number. It looks shards up in order, so that a page costs only its own rows. */
function* assignmentsInOrder(state: StateView, wanted: Wanted): Generator<AssignmentRow> {
  const { kind, resource, after } = wanted;
  const start = after === undefined ? null : splitShard(after);
  for (const key of [...state.resources.keys()].sort(compareStrings)) {
    const row = state.resources.get(key);
    if (row === undefined || (start !== null && key < start.resource)) continue;
    if ((kind !== undefined && row.kind !== kind) || (resource !== undefined && row.name !== resource))
      continue;
    for (let number = start?.resource === key ? start.number + 1 : 0; number < row.shards; number += 1) {
      const assignment = state.assignments.get(shardKey(row, number));
      if (assignment !== undefined) yield assignment;
    }
  }
}

const list = defineRead({
  role: 'view',
  name: 'shard.list',
  summary: 'Returns assignments by resource and number, filtered by resource, leader or broker',
  params: {
    kind: kindSchema.optional(),
    resource: nameSchema.optional(),
    leader: idSchema.optional(),
    broker: idSchema.optional(),
    limit: z.int().min(1).max(MAX_SHARD_ROWS).default(MAX_SHARD_ROWS),
    after: shardSchema.optional(),
  },
  answer: { items: z.array(assignmentRowSchema), next: z.string().nullable() },
  http: { verb: 'GET', path: '/shard-assignments' },
  async handler({ node: { state }, clock, admitLarge }, { kind, resource, leader, broker, limit, after }) {
    await admitLarge();
    const { revision } = state;
    const wanted = { kind, resource, after };
    const rows =
      leader === undefined && broker === undefined
        ? assignmentsInOrder(state, wanted)
        : await assignmentsOf(state, { leader, broker, ...wanted }, clock);
    const items: Assignment[] = [];
    for (const row of rows) {
      if (items.length === limit) return { revision, items, next: items.at(-1)?.shard ?? null };
      items.push(assignmentRow(row, state.phase));
    }
    return { revision, items, next: null };
  },
});

/** Returns the assignments of some brokers in order, as they are now. It filters and sorts them over several turns. */
async function assignmentsOf(
  state: StateView,
  {
    leader,
    broker,
    kind,
    resource,
    after,
  }: Wanted & { leader?: string | undefined; broker?: string | undefined },
  clock: Clock,
): Promise<readonly AssignmentRow[]> {
  const found: AssignmentRow[] = [];
  await inSlices(state.assignments.list(), clock, (row) => {
    if (leader !== undefined && row.leader !== leader) return;
    if (broker === undefined || row.replicas.includes(broker)) found.push(row);
  });
  const ordered = await inTurns(inShardOrder(found), clock);
  const isWanted = resourceFilter(state, { kind, resource });
  return ordered.filter(
    ({ shard }) => isWanted(shard) && (after === undefined || compareShards(shard, after) > 0),
  );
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
  answer: { assignment: assignmentRowSchema, decision: decision.nullable() },
  http: { verb: 'GET', path: '/shard-assignments/{shard}' },
  handler({ node: { state } }, { shard }) {
    const row = state.assignments.get(shard);
    if (row === undefined) throw new EvenkeelError('not_found', `the shard "${shard}" has no assignment`);
    return { assignment: assignmentRow(row, state.phase), decision: row.decision };
  },
});

const explain = defineRead({
  role: 'view',
  name: 'shard.explain',
  summary: 'Explains why a shard is where it is, and what the next pass would do with it',
  params: { shard: shardSchema },
  answer: {
    shard: shardSchema,
    assignment: assignmentRowSchema.nullable(),
    decision: decision.nullable(),
    place: z.array(z.string()),
    offsets: offsets.nullable(),
    next: z.array(unchecked<Pick<Step, 'step' | 'role' | 'from' | 'to' | 'reason' | 'why'>>()),
    waiting: z.array(unchecked<WaitingRow>()),
  },
  http: { verb: 'GET', path: '/shard-assignments/{shard}/explain' },
  async handler(context, { shard }) {
    return { ...(await context.askLeader('shard.explain', { shard })) };
  },
});

const abandon = defineWrite({
  role: 'admin',
  name: 'shard.abandon',
  summary: 'Gives up the log of a shard for good, if none of its in-sync copies will come back',
  params: { shard: shardSchema, expectedGeneration: generationSchema.optional() },
  answer: { shard: shardSchema },
  http: { verb: 'POST', path: '/shard-assignments/{shard}/abandon' },
  async handler(context, { shard, expectedGeneration }) {
    const request = context.request;
    const expected = expectedGeneration ?? null;
    return context.askLeader('shard.abandon', { shard, expectedGeneration: expected, request });
  },
});

export const SHARD_METHODS = [list, show, explain, abandon];
