import { versionOf } from '../features.ts';
import { causeFields, isOutdated, type PendingEvent } from './event.ts';
import { costFields, gainFields, priceFields } from './price.ts';
import type { Aim, Assignment } from '../shard/assignment.ts';
import { MAX_COUNTER, type FieldTable, type RowOf } from '../fields/field.ts';
import { inOrder } from '../fields/order.ts';

const count = { type: 'counter', default: 0 } as const;
const unknown = { type: 'counter', nullable: true, default: null } as const;
const objective = { type: 'list', of: { type: 'counter' }, min: 7, max: 7 } as const;
const ratio = { type: 'number', min: 0, max: MAX_COUNTER } as const;

/**
 * The fields of the current layout's header. The rest of the layout is stored in the rows, as their `aim`.
 */
export const layoutFields = {
  id: { type: 'counter', meaning: 'counts the layouts of the cluster' },
  revision: { ...count, meaning: 'the revision at which it became visible; 0 outside a running cluster' },
  madeAtMs: { ...count, meaning: 'when it was made' },
  expiresAtMs: {
    ...unknown,
    meaning: 'when time alone asks for a new one, for example because re-replication is due; `null`: never',
  },
  because: {
    type: 'list',
    of: { type: 'record', of: causeFields },
    default: [],
    meaning:
      'the events that it answers, at most three of a kind: `event`, and `broker`, `resource` or `shard`',
  },
  approved: {
    type: 'boolean',
    default: false,
    meaning: 'whether its optional moves may start under `approval: rebalance`',
  },
  discarded: {
    type: 'boolean',
    default: false,
    meaning: 'whether an operator has given up its optional moves',
  },
  leaderMoves: { ...count, meaning: 'leaderships that it moves, including those in flight when it was made' },
  copies: { ...count, meaning: 'copies that it makes, including those in flight when it was made' },
  minimumLeaderMoves: { ...unknown, meaning: 'the proven minimum of `leaderMoves`; `null`: not proven' },
  copiesLowerBound: { ...count, meaning: 'no layout that is as balanced needs fewer copies' },
  minimumCopies: { ...unknown, meaning: 'the proven minimum of `copies`; `null`: not proven' },
  objective: {
    type: 'record',
    of: {
      before: { ...objective, meaning: 'its parts when the layout was made' },
      after: { ...objective, meaning: 'the same once every shard has arrived' },
    },
    meaning:
      'the objective `before` and `after`, each a list of `unmet`, `leadersPerResource`, `leaderTotals`, `zoneViolations`, `copiesPerResource`, `zonesLost` and `copyTotals`; lower is better',
  },
  sparesCopies: {
    type: 'oneOf',
    of: ['resting', 'returning'],
    optional: true,
    meaning:
      "set if it makes no copy to balance leaders, because a broker's leaderships are elsewhere for a while (`resting`) or on their way home (`returning`)",
  },
  copyBytes: {
    type: 'counter',
    optional: true,
    since: versionOf('measures'),
    meaning: 'the sum of the known sizes of its `copies`, unless that is 0',
  },
  unsizedCopies: {
    type: 'counter',
    optional: true,
    since: versionOf('measures'),
    meaning: 'beside `copyBytes`: the copies of unknown size that it leaves out, if there are any',
  },
  load: {
    type: 'record',
    of: {
      before: { ...ratio, meaning: 'when the layout was made' },
      after: { ...ratio, meaning: 'once every shard has arrived' },
    },
    optional: true,
    since: versionOf('measures'),
    meaning: "under a `loadTolerance`: the busiest broker's load divided by its bound, `before` and `after`",
  },
  minimumLeaderMovesForCopies: {
    type: 'counter',
    optional: true,
    since: versionOf('prices'),
    meaning:
      'only if `minimumLeaderMoves` is `null`: the proven minimum of `leaderMoves` among the layouts that have the same copies',
  },
  price: {
    type: 'record',
    of: priceFields,
    optional: true,
    since: versionOf('prices'),
    meaning:
      'if it makes copies: their `copies` and `bytes` by cause, which is `drain`, `repair`, `zones` or `levelling`',
  },
  gain: {
    type: 'record',
    of: gainFields,
    optional: true,
    since: versionOf('prices'),
    meaning:
      'if it makes optional copies: how balanced the cluster ends `without` its optional moves, and `with` them',
  },
  deferred: {
    type: 'record',
    of: costFields,
    optional: true,
    since: versionOf('prices'),
    meaning:
      'the `copies` and `bytes` that `copyBudget` or `copyBudgetBytes` leaves for later layouts, if there are any',
  },
} as const satisfies FieldTable;

export interface LayoutHeader extends RowOf<typeof layoutFields> {}

/** Returns the header with its fields in the order of the cluster file. */
export const layoutRow: (layout: LayoutHeader) => LayoutHeader = inOrder(layoutFields);

/** The aim of one shard, with the shard's home if it is to have one. */
export interface AimRow extends Aim, Pick<Assignment, 'home'> {
  readonly shard: string;
}

/**
 * The layout that the planner has decided in answer to events. It is written before the steps of the same
 * pass.
 */
export interface DecidedLayout {
  /**
   * The new header. If its id is that of the current layout, the current layout stays, and only takes the
   * new `expiresAtMs`.
   */
  readonly header: LayoutHeader;
  readonly aims: readonly AimRow[];
  /** The `serial` of the last event that the planner had seen. */
  readonly answers: number;
}

/** Returns why an operator cannot approve or discard the layout with this id, or `null`. */
export function verdictRefusal(
  { layout, events }: { readonly layout: LayoutHeader | null; readonly events: readonly PendingEvent[] },
  id: number | null,
): string | null {
  const advice = 'see `evenkeel placement plan`';
  if (layout === null) return 'the cluster has no layout yet';
  if (id !== null && id < layout.id) return `layout ${layout.id} has replaced layout ${id}: ${advice}`;
  if (id !== null && id > layout.id)
    return `there is no layout ${id} yet, layout ${layout.id} stands: ${advice}`;
  if (isOutdated(events)) return `an event is about to replace layout ${layout.id}: ${advice}`;
  if (!layout.discarded) return null;
  return `layout ${layout.id} was discarded: \`evenkeel placement rebalance\` makes a new one`;
}
