import type { ShareRow } from '../../../placement/layout/index.ts';
import type { Broker } from '../../../placement/model/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { isGone } from '../brokers/state.ts';
import { offsetOf } from '../heat/cells.ts';
import { COMPARED_STREAMS, type Side, type Sides } from './comparison.tsx';

type Plan = AdminResult<'placement.plan'>;
type Shares = AdminResult<'placement.shares'>;
type Counts = Readonly<Record<string, number>>;

/**
 * Compares the cluster with what its plan leads to. All counts come from the plan, so they agree with its moves.
 * Floors and ceilings come from the shares, which no move changes.
 */
export function sidesOf(plan: Plan, leaders: Shares, copies: Shares, known: readonly Broker[]): Sides | null {
  const byId = new Map(known.map((broker) => [broker.id, broker]));
  const brokers = leaders.brokers.flatMap((id) => byId.get(id) ?? []);
  // A broker came or went between the reads. The next ones agree again.
  if (brokers.length !== leaders.brokers.length || leaders.brokers.join() !== copies.brokers.join())
    return null;
  const shown = leaders.items.slice(0, COMPARED_STREAMS);

  const withCounts = (share: ShareRow, now: Counts | undefined, change?: Map<string, number>): ShareRow => {
    const counts = brokers.map(
      ({ id }) => (now && Object.hasOwn(now, id) ? now[id]! : 0) + (change?.get(id) ?? 0),
    );
    const offsets = brokers.map((broker, b) => (isGone(broker) ? 0 : offsetOf({ ...share, counts }, b)));
    const beyond = (side: 1 | -1): number =>
      offsets.reduce((sum, offset) => sum + Math.max(0, side * offset), 0);
    return { ...share, counts, distance: Math.max(beyond(1), beyond(-1)) };
  };
  const side = (changes: Changes): Side => ({
    brokers,
    leaders: withCounts(leaders.total, plan.levels.leadersTotal, changes.get('leaders')),
    copies: withCounts(copies.total, plan.levels.copiesTotal, changes.get('copies')),
    streams: shown.map(({ resource, ...share }) => ({
      resource,
      ...withCounts(share, plan.levels.leaders[resource], changes.get(resource)),
    })),
  });
  const moving = Object.keys(plan.totals.byResource);
  return {
    before: side(new Map()),
    after: side(changesOf(plan)),
    more: moving.length - shown.filter(({ resource }) => resource in plan.totals.byResource).length,
  };
}

/** By row (`leaders`, `copies`, or the key of a resource), then by broker. */
type Changes = Map<string, Map<string, number>>;

function changesOf({ moves }: Plan): Changes {
  const changes: Changes = new Map();
  const add = (row: string, broker: string | null, change: number): void => {
    if (broker === null) return;
    const counts = changes.get(row) ?? new Map<string, number>();
    changes.set(row, counts.set(broker, (counts.get(broker) ?? 0) + change));
  };
  for (const { shard, role, from, to, drops, copies, state } of moves) {
    // The destination of a move in flight is counted as a copy already.
    if (copies && state !== 'in_flight') add('copies', to, 1);
    add('copies', drops, -1);
    if (role !== 'leader') continue;
    for (const row of ['leaders', shard.slice(0, shard.lastIndexOf('/'))]) {
      add(row, from, -1);
      add(row, to, 1);
    }
  }
  return changes;
}
