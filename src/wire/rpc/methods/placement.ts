import * as z from 'zod';
import {
  OBJECTIVE_PARTS,
  objectivePartsOf,
  type Levels,
  type Policy,
} from '../../../../placement/model/index.ts';
import { changedPolicy, commandProblem, requirementOf, versionRefusal } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { addZerosLater } from '../../../node/index.ts';
import {
  countBelowMinInSync,
  countCauses,
  countLevels,
  countReplication,
  countRules,
  MoveCount,
  sumConditions,
  sumShardLoad,
} from '../../../views/index.ts';
import {
  causesSchema,
  counterSchema,
  idSchema,
  layoutSchema,
  policySchema,
  resourceKeySchema,
  stopSchema,
  onlyServicesSchema,
} from '../schemas/common.ts';
import { conditionsNow, dueLater } from '../leader-hint.ts';
import { defineRead, defineWrite, type RpcContext } from '../method.ts';
import { conditionCountsSchema } from '../schemas/conditions.ts';
import {
  conflictRowSchema,
  laterSchema,
  planningSchema,
  postponedSchema,
  plannedMoveSchema,
  stepSchema,
  totalsSchema,
  unspreadRowSchema,
  waitingRowSchema,
} from '../schemas/plan.ts';
import { loadSchema } from '../schemas/load.ts';
import { dryRunParams, isDryRun, previewIfAsked, previewSchema } from '../preview.ts';
import { mapInSlices, inSlices } from '../../../platform/slices.ts';
import { LAYOUT_METHODS } from './layout.ts';
import { SHARE_METHODS } from './shares.ts';
import { STOP_METHODS } from './stop.ts';
import { zoneFields, zoneRisksSchema } from '../schemas/zones.ts';
import { servicesField } from '../../../views/services.ts';

const counts = z.record(z.string(), counterSchema);
const bytes = z.record(z.string(), z.number());
const levelsAnswer = {
  leaders: z.record(z.string(), counts).describe('leaderships by resource, then by broker'),
  leadersTotal: counts.describe('leaderships by broker'),
  copiesTotal: counts.describe('copies by broker'),
  bytesTotal: bytes
    .exactOptional()
    .describe('the known sizes of all copies, by broker; absent if no shard has a size'),
  maxLeaderSpreadPerResource: counterSchema.describe(
    'most leaderships minus fewest among the brokers that should lead a resource, for the worst one',
  ),
  leaderSpreadTotal: counterSchema.describe(
    'most leaderships minus fewest among brokers that should lead the same resources',
  ),
  copySpreadTotal: counterSchema.describe(
    'most copies minus fewest among brokers that take the same resources',
  ),
  maxCopySpreadPerResource: counterSchema.describe(
    'most copies minus fewest among the brokers that take a resource, for the worst one',
  ),
  actual: z
    .object({
      maxLeaderSpreadPerResource: counterSchema.describe(
        'most leaderships minus fewest, for the worst resource',
      ),
      leaderSpreadTotal: counterSchema.describe('most leaderships minus fewest'),
      copySpreadTotal: counterSchema.describe('most copies minus fewest'),
      maxCopySpreadPerResource: counterSchema.describe('most copies minus fewest, for the worst resource'),
    })
    .describe('the same four among all brokers that are not `down`, `left` or `drained`'),
  leftOut: z
    .array(
      z.object({
        broker: z.string().describe('the id of the broker'),
        reason: z
          .string()
          .describe(
            '`down`, `left`, `drained`, `draining`, `maintenance`, `stopping`, `disk_slow`, `disk_failed`, `cordon` or `constraints`; for leaderships only, `damping`, `unreachable` or `leader_zones`',
          ),
        resources: counterSchema.describe('for how many resources'),
      }),
    )
    .readonly()
    .describe('the brokers that should have no share, and that the four spreads outside `actual` ignore'),
  minZonesPerShard: counterSchema.describe('the fewest zones that the copies of a shard span'),
  worstPair: z
    .object({
      brokers: z.tuple([z.string(), z.string()]).readonly().describe('their ids'),
      shared: counterSchema.describe('the shards of which both have a copy'),
      of: counterSchema.describe('the copies of the one that has fewer'),
    })
    .exactOptional()
    .describe('the two brokers that have the most shards in common; absent if no shard has two copies'),
  ...zoneFields,
};

const omitZerosSchema = z
  .boolean()
  .default(false)
  .describe('in `leaders`, leave out the brokers that lead none of a resource');
const omitLeadersSchema = z
  .boolean()
  .default(false)
  .describe('leave `leaders` empty, for a much shorter answer');

/** Returns one broker's column of a sparse table by resource and broker. */
function columnOf(table: Levels['leaders'], broker: string): Levels['leaders'] {
  const rows = Object.entries(table).filter(([, row]) => Object.hasOwn(row, broker));
  return Object.fromEntries(rows.map(([key, row]) => [key, { [broker]: row[broker]! }]));
}

const levels = defineRead({
  role: 'view',
  name: 'placement.levels',
  summary:
    'Returns the leaderships and copies of each broker, per resource and in total, and how far apart brokers are',
  params: {
    by: z.enum(['count', 'load']).default('count').describe('`load` adds the field `load`'),
    omitZeros: omitZerosSchema,
    omitLeaders: omitLeadersSchema,
    broker: idSchema
      .optional()
      .describe('`leaders` and `load.resources` have only this broker, and only the resources that it leads'),
  },
  answer: {
    ...levelsAnswer,
    load: loadSchema.optional().describe('the smoothed load of brokers and shards'),
    onlyServices: onlyServicesSchema,
  },
  http: { verb: 'GET', path: '/placement/levels' },
  async handler({ node: { state }, clock, admitLarge }, { by, omitZeros, omitLeaders, broker }) {
    await admitLarge();
    const { revision } = state;
    const [counts, load] = await Promise.all([
      countLevels(state, clock),
      by === 'load' ? sumShardLoad(state, clock) : null,
    ]);
    const asked = (table: Levels['leaders']): Levels['leaders'] =>
      broker === undefined ? table : columnOf(table, broker);
    const sparse = { ...counts, leaders: omitLeaders ? {} : asked(counts.leaders) };
    return {
      revision,
      ...(omitZeros || broker !== undefined ? sparse : await addZerosLater(sparse, clock)),
      ...servicesField(state, Object.keys(counts.leaders)),
      ...(load && { load: { ...load, resources: asked(load.resources) } }),
    };
  },
});

const replicationRow = z.object({
  resource: z.string().describe('the key of the resource, as in `stream:orders`'),
  copiesWanted: counterSchema.describe('shards times replication factor'),
  copiesHeld: counterSchema.describe('copies that brokers have'),
  copiesInSync: counterSchema.describe('copies with every acknowledged record'),
  leaderless: counterSchema.describe('shards without a serving leader'),
  handingOver: counterSchema.describe(
    'those of them that a leader is opening, or that are fenced for a move',
  ),
  conditions: conditionCountsSchema.optional().describe('its shards by what their clients see'),
  short: counterSchema.describe('shards with fewer in-sync copies than wanted'),
  shortButComplete: counterSchema
    .optional()
    .describe('those of them whose copies all have every record, though a broker is down, if there are any'),
  refusingAppends: counterSchema
    .optional()
    .describe('shards with fewer in-sync copies than `minInSync`, if there are any'),
  leaders: counts.describe('leaderships by broker'),
  brokersLacking: counterSchema
    .optional()
    .describe(
      'how many more live brokers must meet its constraints; this and the next two need constraints or leader zones',
    ),
  misplaced: counterSchema.optional().describe('copies on brokers that do not meet its constraints'),
  ledElsewhere: counterSchema.optional().describe('shards that are not led in the first of its leader zones'),
});

const replication = defineRead({
  role: 'view',
  name: 'placement.replication',
  summary:
    'Returns for each resource the copies wanted, present and in sync, shards without leader or copies, and leaderships by broker',
  params: {
    resource: resourceKeySchema.optional().describe('only this resource, such as `orders` or `cache:kv`'),
    omitZeros: omitZerosSchema,
    omitLeaders: omitLeadersSchema,
  },
  answer: { items: z.array(replicationRow).describe('sorted by resource') },
  http: { verb: 'GET', path: '/placement/replication' },
  async handler(context, { resource, omitZeros, omitLeaders }) {
    const {
      node: { state },
      clock,
      admitLarge,
    } = context;
    await admitLarge();
    const known = await conditionsNow(context);
    const { revision } = state;
    // All counts begin in this turn, so they are of the same revision.
    const [levels, rows, ruled, { byResource: refusing }, counts] = await Promise.all([
      omitLeaders ? null : countLevels(state, clock),
      countReplication(state, clock),
      countRules(state, clock),
      countBelowMinInSync(state, clock),
      countCauses(known, clock),
    ]);
    const causes = Map.groupBy(counts, ({ resource }) => resource);
    const { scope } = context;
    const wanted = rows.filter(
      (row) => (resource ?? row.resource) === row.resource && scope.hasResource(row.resource),
    );
    // A caller who is limited to some resources must not learn of the other brokers.
    const led = Object.fromEntries(wanted.map((row) => [row.resource, levels?.leaders[row.resource] ?? {}]));
    const shown =
      levels === null || omitZeros || scope.isLimited
        ? led
        : (await addZerosLater({ ...levels, leaders: led }, clock)).leaders;
    const rules = new Map(ruled.map((row) => [row.resource, row]));
    return {
      revision,
      items: await mapInSlices(wanted, clock, (row) => ({
        ...row,
        conditions: sumConditions(
          causes.get(row.resource) ?? [],
          state.resources.get(row.resource)?.shards ?? 0,
        ),
        ...(refusing.has(row.resource) && { refusingAppends: refusing.get(row.resource) }),
        leaders: shown[row.resource] ?? {},
        ...rules.get(row.resource),
      })),
    };
  },
});

const objectiveSchema = z.record(z.enum(OBJECTIVE_PARTS), counterSchema).describe('by part; lower is better');

const plan = defineRead({
  role: 'view',
  name: 'placement.plan',
  summary: 'Returns the layout, every move to come with its reason, their totals, and the next pass',
  params: {
    omitZeros: z
      .boolean()
      .default(false)
      .describe('in `levels.leaders`, leave out the brokers that lead none of a resource'),
    omitRivals: z
      .boolean()
      .default(false)
      .describe(
        'in `moves`, leave `why.rejected` empty and `why.runnerUp` null, which makes a large plan faster',
      ),
  },
  answer: {
    layout: layoutSchema
      .nullable()
      .describe('the layout that stands, or a preview of the next while events are `pending`'),
    pending: z
      .object({
        because: causesSchema,
        atMs: counterSchema.describe('the cluster time of their layout, unless more come'),
      })
      .nullable()
      .describe('the events that wait for a layout'),
    moves: z.array(plannedMoveSchema).describe('the moves in flight, then all those to come, in order'),
    totals: totalsSchema.describe('the moves, added up'),
    objectiveParts: z
      .object({ before: objectiveSchema, after: objectiveSchema })
      .nullable()
      .describe('`layout.objective` with the names of its parts'),
    steps: z.array(stepSchema).describe('the writes of the next pass, in order'),
    waiting: z.array(waitingRowSchema).describe('shards whose next step has to wait'),
    unplaceable: z.array(waitingRowSchema).describe('shards that no broker can serve now'),
    unspread: z.array(unspreadRowSchema).describe('shards in fewer zones than wanted'),
    zoneRisks: zoneRisksSchema,
    conflicts: z
      .array(conflictRowSchema)
      .describe('what uneven zones, constraints, leader zones, caps and resting brokers cost'),
    later: laterSchema,
    minimumLeaderMoves: counterSchema
      .nullable()
      .describe('the minimum of leadership moves still needed; `null` if it cannot be proven'),
    nextDeadlineMs: z.number().nullable().describe('the cluster time at which a waiting step may be due'),
    levels: z
      .object({
        ...levelsAnswer,
        bytesAfterMoves: bytes
          .exactOptional()
          .describe('`bytesTotal` once the moves have finished, if there are any'),
        loadTotal: z
          .record(z.string(), z.number())
          .exactOptional()
          .describe('load by broker, if there are moves and loads, and the policy has a `loadTolerance`'),
        loadAfterMoves: z
          .record(z.string(), z.number())
          .exactOptional()
          .describe('`loadTotal` once the moves have finished'),
        afterMoves: z
          .object({
            leaders: z
              .record(z.string(), counts)
              .describe('leaderships by resource that moves, then by broker that has any'),
            leadersTotal: levelsAnswer.leadersTotal,
            copiesTotal: levelsAnswer.copiesTotal,
          })
          .exactOptional()
          .describe('the counts once the moves have finished, if there are any'),
      })
      .describe('leaderships, copies and bytes by broker'),
    paused: z.boolean().describe('whether placement is paused'),
    planningForMs: planningSchema,
    postponed: postponedSchema,
    onlyServices: onlyServicesSchema,
  },
  http: { verb: 'GET', path: '/placement/plan' },
  async handler(context, { omitZeros, omitRivals }) {
    await context.admitLarge();
    const plan = await context.askLeader('placement.plan', { omitRivals });
    const count = new MoveCount();
    await inSlices(plan.moves, context.clock, (move) => count.add(move));
    const totals = count.totals();
    return {
      ...plan,
      ...servicesField(
        context.node.state,
        Object.keys(plan.moves.length > 0 ? totals.byResource : plan.levels.leaders),
      ),
      levels: omitZeros ? plan.levels : await addZerosLater(plan.levels, context.clock),
      objectiveParts: objectivePartsOf(plan.layout),
      later: await dueLater(context),
      totals,
      paused: context.node.state.policy.paused,
    };
  },
});

async function setPolicy(
  context: RpcContext,
  patch: Partial<Policy>,
  expectedRevision: number | null,
): Promise<{ revision: number }> {
  const { revision } = await context.propose({ type: 'setPolicy', expectedRevision, patch });
  return { revision };
}

async function tryPolicy(
  context: RpcContext,
  patch: Partial<Policy>,
  expectedRevision: number | null,
): Promise<{ policy: Policy }> {
  await context.catchUp();
  await context.admitLarge();
  const command = { type: 'setPolicy', expectedRevision, patch } as const;
  const tooEarly = versionRefusal(requirementOf(command), context.node.state.clusterVersion);
  if (tooEarly !== null) throw tooEarly;
  const policy = commandProblem(command) ?? changedPolicy(context.node.state, command);
  if ('code' in policy) throw new EvenkeelError(policy.code, policy.message);
  return { policy };
}

const getPolicy = defineRead({
  role: 'view',
  name: 'placement.policy.get',
  summary: 'Returns the policy, and the revision to give as `expectedRevision`',
  params: {},
  answer: {
    policy: policySchema.describe('the placement policy'),
    policyRevision: counterSchema.describe('the revision of its last change'),
    clusterVersion: counterSchema.optional().describe('keys of a later version are not in force yet'),
    stops: z
      .array(stopSchema)
      .optional()
      .describe('the pauses of brokers and resources, and the cancellations, if there are any'),
  },
  http: { verb: 'GET', path: '/placement/policy' },
  handler: ({ node: { state } }) => ({
    policy: state.policy,
    policyRevision: state.policyRevision,
    clusterVersion: state.clusterVersion,
    ...(state.stops.length > 0 && { stops: state.stops }),
  }),
});

const changeable = policySchema.partial().shape;

const changePolicy = defineWrite({
  role: 'admin',
  name: 'placement.policy.set',
  summary: 'Changes the given keys of the policy and keeps the others',
  params: {
    ...changeable,
    expectedRevision: counterSchema
      .optional()
      .describe('refuse with `conflict` unless this is the `policyRevision`'),
    ...dryRunParams,
  },
  answer: { policy: policySchema.optional().describe('only in a dry run'), price: previewSchema },
  http: { verb: 'PATCH', path: '/placement/policy' },
  async handler(context, { expectedRevision = null, ...given }) {
    const entries = Object.keys(changeable).flatMap((key) => {
      const value = given[key as keyof typeof changeable];
      return value === undefined ? [] : [[key, value]];
    });
    if (entries.length === 0) {
      const keys = Object.keys(changeable).join(', ');
      throw new EvenkeelError(
        'invalid_argument',
        `placement.policy.set: there is nothing to change; give one or more of ${keys}`,
      );
    }
    const patch = Object.fromEntries(entries);
    if (!isDryRun(given)) return setPolicy(context, patch, expectedRevision);
    const tried = await tryPolicy(context, patch, expectedRevision);
    return { ...tried, ...(await previewIfAsked(context, given, tried)) };
  },
});

export const PLACEMENT_METHODS = [
  levels,
  ...SHARE_METHODS,
  replication,
  plan,
  ...LAYOUT_METHODS,
  ...STOP_METHODS,
  getPolicy,
  changePolicy,
];
