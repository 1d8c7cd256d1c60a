import * as z from 'zod';
import { CONFLICT_RULES, DUE_EVENTS, WAITS, type WaitReason } from '../../../../placement/model/index.ts';
import { counterSchema, idSchema, shardSchema, stepRowSchema } from './common.ts';

const why = z
  .object({
    rule: z.string().describe('the rule that decided; a stable code'),
    detail: z.string().describe('the reason for people, with ids and numbers'),
    rejected: z
      .array(
        z.object({ broker: idSchema.describe('the broker'), by: z.string().describe('what ruled it out') }),
      )
      .readonly()
      .describe('some brokers that were not chosen'),
    runnerUp: idSchema.nullable().describe('the next best broker'),
  })
  .meta({ id: 'Why' })
  .describe('why it was decided');

export const stepSchema = stepRowSchema.extend({ why }).meta({ id: 'Step' });

export const plannedMoveSchema = stepRowSchema
  .pick({ shard: true, role: true, from: true, to: true, reason: true })
  .extend({
    drops: idSchema.nullable().describe('the copy that leaves when the move finishes'),
    copies: z.boolean().describe('whether the move copies data'),
    sizeBytes: counterSchema.exactOptional().describe('the size of that copy, if it is known'),
    state: z
      .enum(['in_flight', 'starts', ...(Object.keys(WAITS) as WaitReason[])])
      .describe('`starts`: with the next pass; the others after it say what the move waits for'),
    why,
  })
  .meta({ id: 'PlannedMove' });

export const planningSchema = counterSchema
  .exactOptional()
  .describe('for how long the next layout has been computed, if this answer shows the current one instead');

export const postponedSchema = z
  .object({
    unservedShards: counterSchema.describe(
      'how many durable shards wait for a new leader, or are being opened',
    ),
    unheard: z
      .array(z.string())
      .readonly()
      .describe('up to five brokers that should be serving, but are not heard'),
    atMostMs: counterSchema.describe('how much longer the layout waits at most'),
  })
  .meta({ id: 'Postponement' })
  .exactOptional()
  .describe('present while a large cluster serves its shards again before it computes the next layout');

export const waitSchema = z.object({
  reason: z.string().describe('a stable code'),
  detail: z.string().describe('the same for people, with ids and numbers'),
});

export const waitingRowSchema = waitSchema.extend({ shard: shardSchema }).meta({ id: 'WaitingShard' });

export const unspreadRowSchema = waitingRowSchema.extend({
  zones: counterSchema.describe('the zones that its copies span'),
  possible: counterSchema.describe('the zones that they could span'),
});

export const laterSchema = z
  .array(
    z
      .object({
        event: z.enum(DUE_EVENTS).describe('what happens'),
        name: z.string().describe('the id of the broker, or the key of the paused resource'),
        inMs: counterSchema.describe('the time until then'),
        copies: counterSchema.describe('the most copies that re-replication makes; 0 for other events'),
        detail: z.string().describe('the same for people'),
      })
      .meta({ id: 'DueLater' }),
  )
  .describe('what follows at a set time if nobody acts, the earliest first');

const zoneConflictSchema = z.object({
  zone: z.string().describe('the zone'),
  brokersShare: z.string().describe("its part of the brokers' weight, as in `2/5`"),
  limit: z.string().describe('the part up to which both goals can be met'),
  policy: z.string().describe('the zone policy'),
  shardsDoubled: counterSchema.describe('shards with two or more copies in the zone'),
  detail: z.string().describe('what each policy would do, for people'),
});

const ruleConflictSchema = z.object({
  rule: z.enum(CONFLICT_RULES).describe('the rule that has a price'),
  resource: z.string().exactOptional().describe('the resource that has the rule'),
  broker: z.string().exactOptional().describe('the broker that has the rule'),
  shard: shardSchema.exactOptional().describe('the shard that is too hot'),
  detail: z.string().describe('what cannot be met and what that costs, for people'),
});

export const conflictRowSchema = z.union([
  zoneConflictSchema.meta({ id: 'ZoneConflict' }),
  ruleConflictSchema.meta({ id: 'RuleConflict' }),
]);

const moved = z.object({
  leaderMoves: counterSchema.describe('leaderships that move'),
  copies: counterSchema.describe('copies that are made'),
  drops: counterSchema.describe('copies that are removed'),
});

const flow = z.object({
  leadersIn: counterSchema.describe('leaderships that it takes'),
  leadersOut: counterSchema.describe('leaderships that it gives up'),
  copiesIn: counterSchema.describe('copies that are made on it'),
  copiesOut: counterSchema.describe('copies that are removed from it'),
});

export const totalsSchema = z.object({
  byReason: z.record(z.string(), moved).describe('by reason'),
  byResource: z.record(z.string(), moved).describe('by the key of the resource'),
  byBroker: z.record(z.string(), flow).describe('by broker'),
});
