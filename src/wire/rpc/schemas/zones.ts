import * as z from 'zod';
import { ZONE_POLICIES } from '../../../../placement/model/index.ts';
import { counterSchema } from './common.ts';

const onFewerZones = counterSchema.describe('the shards on fewer zones than they could be on');

const zoneLoss = z.object({
  zone: z.string().describe('its name'),
  shards: counterSchema.describe('the durable shards that have an in-sync copy in it'),
  withOneCopy: counterSchema.describe('those that would be left with one copy in sync'),
  withoutAppends: counterSchema.describe('those that would have fewer than `minInSync`, and take no appends'),
  withoutCopy: counterSchema.describe('those that would have no copy in sync'),
});

const aboveShare = z.object({
  broker: z.string().describe('its id'),
  copies: counterSchema.describe('what it has'),
  share: counterSchema.describe('what it would have without zones'),
});

const crowded = counterSchema
  .exactOptional()
  .describe('about how many shards have more copies in one zone than an even spread needs; absent if none');
const withoutAppends = counterSchema
  .exactOptional()
  .describe(
    'the shards whose appends the loss of the worst zone would stop; absent if the other setting changes nothing',
  );

const alternative = z.object({
  zonePolicy: z.enum(ZONE_POLICIES).exactOptional().describe('present if the zone policy must change'),
  alter: z
    .object({ resources: counterSchema.describe('how many'), first: z.string().describe('the key of one') })
    .exactOptional()
    .describe('the resources whose own zone policy must change, if there are any'),
  balanceTotals: z.literal(true).exactOptional().describe('present if this key must be turned on'),
  mostCopies: counterSchema.describe('the copies on the fullest broker'),
  onFewerZones,
  crowded,
  zone: z
    .string()
    .exactOptional()
    .describe('present if both `withoutAppends` are about this zone, and not about the worst'),
  withoutAppends,
});

/** The fields of an answer that say what the loss of a zone and the zone policy cost. */
export const zoneFields = {
  zoneLosses: z
    .array(zoneLoss)
    .readonly()
    .exactOptional()
    .describe('what the loss of each zone would cost; absent without zones'),
  zoneTrade: z
    .object({
      zonePolicy: z.enum(ZONE_POLICIES).describe('the policy that has this cost'),
      aboveShare: z.array(aboveShare).readonly().describe('the brokers that it keeps above their share'),
      onFewerZones,
      crowded,
      withoutAppends,
      other: alternative
        .nullable()
        .describe('another setting, with an estimate that ignores caps; `null` if none differs'),
    })
    .exactOptional()
    .describe('what the zone policy costs; absent unless uneven zones cost balance or zones'),
};

/** The field `zoneRisks` of a plan or a price. */
export const zoneRisksSchema = z
  .array(
    z
      .object({
        zone: z.string().describe('its name'),
        before: counterSchema.describe('the shards whose appends its loss would stop today'),
        after: counterSchema.describe('the same after the moves'),
      })
      .meta({ id: 'ZoneRisk' }),
  )
  .readonly()
  .exactOptional()
  .describe(
    'the zones whose loss would stop more shards afterwards, the worst first; absent if there is none',
  );
