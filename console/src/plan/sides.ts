import type { ShareRow } from '../../../placement/layout/index.ts';
import { splitShard, type Broker } from '../../../placement/model/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { isGone } from '../brokers/state.ts';
import { offsetOf } from '../heat/cells.ts';
import { compareNames } from '../ui/text.ts';
import { COMPARED_STREAMS, type Side, type Sides } from './comparison.tsx';

type Plan = AdminResult<'placement.plan'>;
type Shares = AdminResult<'placement.shares'>;
type Counts = Readonly<Record<string, number>>;

/** Returns the resources that are compared: those with the most moves. */
export function mostMoved({ moves }: Pick<Plan, 'moves'>): string[] {
  return [...Map.groupBy(moves, ({ shard }) => splitShard(shard).resource)]
    .sort(([a, ofA], [b, ofB]) => ofB.length - ofA.length || compareNames(a, b))
    .slice(0, COMPARED_STREAMS)
    .map(([resource]) => resource)
    .sort(compareNames);
}

/**
 * Compares the cluster with what its plan leads to. The planner has computed all counts.
 * Floors and ceilings come from the shares, which no move changes.
 */
export function sidesOf(plan: Plan, leaders: Shares, copies: Shares, known: readonly Broker[]): Sides | null {
  const byId = new Map(known.map((broker) => [broker.id, broker]));
  const brokers = leaders.brokers.flatMap((id) => byId.get(id) ?? []);
  const { afterMoves } = plan.levels;
  if (afterMoves === undefined) return null;
  // A broker came or went between the reads. The next ones agree again.
  if (brokers.length !== leaders.brokers.length || leaders.brokers.join() !== copies.brokers.join())
    return null;
  const shown = leaders.items.slice(0, COMPARED_STREAMS);

  const withCounts = (share: ShareRow, found: Counts = {}): ShareRow => {
    const counts = brokers.map(({ id }) => (Object.hasOwn(found, id) ? found[id]! : 0));
    const offsets = brokers.map((broker, b) => (isGone(broker) ? 0 : offsetOf({ ...share, counts }, b)));
    const beyond = (side: 1 | -1): number =>
      offsets.reduce((sum, offset) => sum + Math.max(0, side * offset), 0);
    return { ...share, counts, distance: Math.max(beyond(1), beyond(-1)) };
  };
  const side = (levels: NonNullable<Plan['levels']['afterMoves']>): Side => ({
    brokers,
    leaders: withCounts(leaders.total, levels.leadersTotal),
    copies: withCounts(copies.total, levels.copiesTotal),
    streams: shown.map(({ resource, ...share }) => ({
      resource,
      ...withCounts(share, levels.leaders[resource] ?? plan.levels.leaders[resource]),
    })),
  });
  const moving = Object.keys(plan.totals.byResource);
  return {
    before: side(plan.levels),
    after: side(afterMoves),
    more: moving.length - shown.filter(({ resource }) => resource in plan.totals.byResource).length,
  };
}
