import * as z from 'zod';
import { splitShard } from '../../../../placement/model/index.ts';
import { EvenkeelError, notFound, noResource } from '../../../errors.ts';
import { inSlices } from '../../../platform/slices.ts';
import { HISTORY_EVENTS, type HistoryRow, type StateView } from '../../../state/index.ts';
import {
  completeFrom,
  filterHistory,
  areServices,
  wordingFor,
  type HistoryFilter,
} from '../../../views/index.ts';
import { mentions } from '../../../views/history-names.ts';
import { defineRead } from '../method.ts';
import {
  counterSchema,
  historyRowSchema,
  idSchema,
  resourceKeySchema,
  shardSchema,
} from '../schemas/common.ts';
import type { Scope } from '../../../access/index.ts';

const MAX_PAGE_ROWS = 1_000;

const list = defineRead({
  role: 'view',
  name: 'history.list',
  summary: 'Returns the latest events and decisions: what happened, why, and who asked',
  params: {
    shard: shardSchema.optional().describe('only events of this shard, or of its whole resource'),
    resource: resourceKeySchema
      .optional()
      .describe('only events of this resource, such as `orders` or `cache:kv`'),
    broker: idSchema.optional().describe('only events that concern this broker'),
    event: z
      .enum(
        HISTORY_EVENTS,
        'give the name of an event, such as broker_down; docs/reference/events.md lists them',
      )
      .optional()
      .describe('only events with this name'),
    by: z.string().min(1).max(1_024).optional().describe('only what this principal asked for'),
    search: z
      .string()
      .min(1)
      .max(512)
      .optional()
      .describe(
        'only events with this text in their name, subjects, sentences or principal, in any letter case',
      ),
    withinMs: z.int().min(1).optional().describe("only events at most this old, by this node's wall clock"),
    before: counterSchema.optional().describe('only events with a lower id'),
    after: counterSchema
      .optional()
      .describe('only events with a higher id; returns the oldest of them, not the newest'),
    limit: z.int().min(1).max(MAX_PAGE_ROWS).default(100).describe('the most events to return'),
  },
  answer: {
    items: z.array(historyRowSchema).describe('the oldest first'),
    next: counterSchema
      .nullable()
      .describe('pass it as `before` to get more, or as `after` if you gave that; `null`: there are no more'),
    lastId: counterSchema.describe('the id of the newest event of the cluster; 0 if it has none'),
    completeFrom: historyRowSchema
      .pick({ id: true, wallMs: true })
      .nullable()
      .describe('some events before this one were dropped; `null`: none in the range that this page covers'),
  },
  http: { verb: 'GET', path: '/history' },
  async handler({ node: { state }, clock, admitLarge, scope }, params) {
    const { withinMs = Infinity, before = Infinity, after, search, limit } = params;
    await admitLarge();
    const { revision } = state;
    const { lastId } = state.history;
    const rows = state.history.list();
    // The events of a named resource include those under its former names.
    const isNamed = (params.resource ?? params.shard) !== undefined;
    const visible = isNamed || !scope.isLimited ? rows : rows.filter((row) => isInScope(row, scope, state));
    checkNames(state, visible, params);
    const fromMs = clock.wallNow() - withinMs;
    const worded = wordingFor(state);
    const ofServices = areServices(state);
    const found: HistoryRow[] = [];
    await inSlices(filterHistory(visible, params), clock, (row) => {
      const isInRange = row.id < before && row.id > (after ?? 0) && row.wallMs >= fromMs;
      if (isInRange && (search === undefined || mentions(worded(row), search, ofServices))) found.push(row);
    });
    const items = after === undefined ? found.slice(-limit) : found.slice(0, limit);
    const next = found.length > limit ? (items.at(after === undefined ? 0 : -1)?.id ?? null) : null;
    const whole = completeFrom(rows);
    const hasGaps = whole !== null && whole.id > (after ?? next ?? 0) + 1 && whole.wallMs >= fromMs;
    return {
      revision,
      items: items.map(worded),
      next,
      lastId,
      completeFrom: hasGaps ? { id: whole.id, wallMs: whole.wallMs } : null,
    };
  },
});

function isInScope({ resource, brokers }: HistoryRow, scope: Scope, state: StateView): boolean {
  if (resource !== null) return scope.hasResource(resource);
  return brokers.length > 0 && brokers.every((id) => scope.hasBroker(state.brokers.get(id)));
}

/** Throws `not_found` for a name that neither the state nor the history has: an empty list would look like an answer. */
function checkNames(
  state: StateView,
  rows: readonly HistoryRow[],
  { broker, resource, shard, by }: HistoryFilter,
): void {
  const isUnseen = (filter: HistoryFilter): boolean => filterHistory(rows, filter).length === 0;
  if (broker !== undefined && !state.brokers.has(broker) && isUnseen({ broker }))
    throw notFound('broker', broker);
  if (resource !== undefined && !state.resources.has(resource) && isUnseen({ resource }))
    throw noResource(resource);
  if (by !== undefined && isUnseen({ by }))
    throw new EvenkeelError('not_found', 'no event names that principal; give one as the history shows it');
  if (shard === undefined) return;
  const { resource: key, number } = splitShard(shard);
  const exists = number < (state.resources.get(key)?.shards ?? 0);
  if (!exists && filterHistory(rows, { shard }).every(({ shards }) => shards.length === 0))
    throw notFound('shard', shard);
}

export const HISTORY_METHODS = [list];
