import * as z from 'zod';
import { SHARE_ROLES } from '../../../../placement/layout/index.ts';
import { noResource } from '../../../errors.ts';
import { mapInSlices, stepsInSlices } from '../../../platform/slices.ts';
import { rankShares, withShares } from '../../../views/index.ts';
import { keyHasText } from '../../../views/key-search.ts';
import { defineRead } from '../method.ts';
import { counterSchema, resourceKeySchema, resourceKeysSchema } from '../schemas/common.ts';
import { zoneFields } from '../schemas/zones.ts';

const MAX_PAGE_ROWS = 200;
const MAX_SEARCH_CHARS = 512;

const shareRow = z.object({
  counts: z.array(counterSchema).describe('what each broker has, in the order of `brokers`'),
  floors: z.array(counterSchema).describe('the least that each should have'),
  ceilings: z
    .array(counterSchema.nullable())
    .describe('the most that each should have; `null` if it keeps whatever it has'),
  distance: counterSchema.describe('the fewest that must move until every serving broker is between the two'),
});

const shares = defineRead({
  role: 'view',
  name: 'placement.shares',
  summary:
    'Returns what each broker has of each resource against its floor and ceiling, the worst resource first',
  params: {
    by: z.enum(SHARE_ROLES).default('leaders').describe('what is counted'),
    search: z
      .string()
      .min(1)
      .max(MAX_SEARCH_CHARS)
      .optional()
      .describe(
        'only resources whose key contains this text, in any letter case. The prefix `stream:` counts only if the text has a colon',
      ),
    resource: resourceKeySchema.optional().describe('only this resource, such as `orders` or `cache:kv`'),
    resources: resourceKeysSchema.optional().describe('only these resources, separated by commas'),
    offset: counterSchema.default(0).describe('leave out this many rows'),
    limit: z.int().min(0).max(MAX_PAGE_ROWS).default(50).describe('the most rows to return'),
  },
  answer: {
    brokers: z.array(z.string()).describe('the ids of all brokers, sorted'),
    total: shareRow.describe('all resources together'),
    items: z
      .array(z.object({ resource: z.string().describe('its key, as in `stream:orders`'), ...shareRow.shape }))
      .describe('sorted by `distance`, the largest first'),
    matches: counterSchema.describe('how many resources the search finds'),
    outOfLevel: counterSchema.describe('how many of them have a `distance`'),
    ...zoneFields,
  },
  http: { verb: 'GET', path: '/placement/shares' },
  async handler(
    { node: { state }, clock, admitLarge, scope },
    { by, search = '', resource: only, resources, offset, limit },
  ) {
    await admitLarge();
    const { revision } = state;
    return withShares(state, clock, async (table) => {
      const ranking = await rankShares(table, by, clock);
      const listed = resources?.split(',');
      const found = ranking.filter(
        ({ resource }) =>
          (only ?? resource) === resource &&
          listed?.includes(resource) !== false &&
          keyHasText(resource, search),
      );
      // A limited caller has named one resource, and sees only its workers.
      const isShown = table.brokers.map(({ id }) => scope.hasBroker(state.brokers.get(id)));
      const shown = <T>(columns: readonly T[]): T[] => columns.filter((_, at) => isShown[at]);
      const rowOf = (resource: string | null): z.output<typeof shareRow> => {
        const { counts, floors, ceilings, distance } = table.row(by, resource);
        return { counts: shown(counts), floors: shown(floors), ceilings: shown(ceilings), distance };
      };
      if (scope.isLimited && found.length === 0) throw noResource(only ?? '');
      return {
        revision,
        brokers: shown(table.brokers).map(({ id }) => id),
        total: rowOf(scope.isLimited ? found[0]!.resource : null),
        items: await mapInSlices(found.slice(offset, offset + limit), clock, ({ resource }) => ({
          resource,
          ...rowOf(resource),
        })),
        matches: found.length,
        outOfLevel: found.filter(({ distance }) => distance > 0).length,
        ...(!scope.isLimited && (await stepsInSlices(table.zoneFigures(), clock))),
      };
    });
  },
});

export const SHARE_METHODS = [shares];
