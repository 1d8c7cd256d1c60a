import * as z from 'zod';
import { CONDITIONS, SHARD_CAUSE_CODES } from '../../../../placement/model/index.ts';
import { counterSchema } from './common.ts';

export const conditionSchema = z
  .object({
    condition: z.enum(CONDITIONS).describe('what a client of the shard sees'),
    cause: z.enum(SHARD_CAUSE_CODES).nullable().describe('why; `null` if it is served'),
    forMs: counterSchema.nullable().describe('for how long; `null` if it is served, or if that is not known'),
    error: z.string().optional().describe('the first line of what its handler has thrown'),
  })
  .meta({ id: 'ShardCondition' });

export const conditionCountsSchema = z.record(z.enum(CONDITIONS), counterSchema);

export const deploysSchema = z
  .array(
    z
      .object({
        resource: z.string().describe('the key of the service'),
        release: z.string().describe('the release that gets the shards; empty for workers that name none'),
        arrived: counterSchema.describe('how many of its workers run that release'),
        replaced: counterSchema.describe('how many run another'),
        leftMs: counterSchema.describe(
          'the time until all releases share the shards, unless another new worker joins',
        ),
        isHalted: z
          .literal(true)
          .optional()
          .describe('present if the rollout is halted, so that the shards stay with an older release'),
      })
      .meta({ id: 'Deploy' }),
  )
  .optional();
