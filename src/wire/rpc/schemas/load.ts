import * as z from 'zod';
import { counterSchema, idSchema, shardSchema } from './common.ts';

const brokerLoad = {
  broker: idSchema.describe('the id of the broker'),
  load: z.number().describe('of the shards that it leads'),
  bound: z
    .number()
    .describe('its share of the load by weight, or more if a hot shard or constraints allow no better'),
  ratio: z.number().describe('`load` divided by `bound`'),
  fairShare: z
    .number()
    .describe('at most `bound`: it leaves out the hot shards and zones that other brokers must carry'),
};

const shardLoad = {
  shard: shardSchema.describe('the shard'),
  load: z.number().describe('its load'),
};

export const loadSchema = z
  .object({
    tolerance: counterSchema.nullable().describe('`loadTolerance` of the policy; `null`: load moves nothing'),
    measuredShards: counterSchema.describe('the shards that have a load; the others count as 0'),
    resources: z
      .record(z.string(), z.record(z.string(), z.number()))
      .describe('load by resource, then by leader; sums of 0 are left out'),
    brokers: z
      .array(
        z.object({
          ...brokerLoad,
          bound: brokerLoad.bound.nullable().describe('as in `busiest`; `null`: it has no share of any load'),
          ratio: brokerLoad.ratio.nullable().describe('`load` divided by `bound`'),
          fairShare: brokerLoad.fairShare
            .nullable()
            .describe('as in `busiest`; `null`: it has no share of any load'),
          overloaded: z
            .boolean()
            .describe(
              'whether it has 1.25 times its fair share or more, and not only because it leads more shards',
            ),
          sizeBytes: z.number().describe('the known sizes of all its copies'),
        }),
      )
      .readonly()
      .describe('the brokers that are live or have a copy, by id'),
    busiest: z
      .object(brokerLoad)
      .nullable()
      .describe('the broker with the highest ratio; `null` without any load'),
    hottest: z
      .array(
        z.object({
          ...shardLoad,
          leader: idSchema.describe('its leader'),
          sizeBytes: counterSchema.nullable().describe('the size of one copy, if it is known'),
        }),
      )
      .readonly()
      .describe('the ten shards with the most load, the hottest first'),
    tooHot: z
      .array(
        z.object({
          ...shardLoad,
          share: z.number().describe('the share of the largest broker that may lead it'),
        }),
      )
      .readonly()
      .describe('up to five shards that alone put any leader above its share'),
  })
  .meta({ id: 'LoadLevels' });
