import type { Clock } from '../platform/clock.ts';
import type { AboveShare, Spreads, ZoneLoss } from '../../placement/model/index.ts';
import type { StateView } from '../state/index.ts';
import {
  countBelowMinInSync,
  countLoads,
  countReplication,
  countRules,
  countSpreads,
  lackingCopies,
  perRevision,
  sumReplication,
  sumShardLoad,
  type Load,
  type LoadFigures,
  type RulesRow,
} from '../views/index.ts';

/** The figures about placement that metrics show. */
export interface PlacementFigures {
  readonly maxLeaderSpread: number;
  readonly outOfLevel: number;
  readonly leaderSpreadTotal: number;
  readonly copySpreadTotal: number;
  readonly actual: Spreads;
  readonly zoneLosses: readonly ZoneLoss[];
  readonly aboveShare: readonly AboveShare[];
  readonly underReplicated: number;
  readonly lackingCopies: number;
  readonly belowMinInSync: number;
  readonly leaderless: number;
  readonly handingOver: number;
  readonly rules: readonly RulesRow[];
  readonly protectedResources: number;
  readonly loads: ReadonlyMap<string, Load>;
  readonly load: LoadFigures;
  readonly moves: readonly MoveCount[];
}

interface MoveCount {
  readonly step: string;
  readonly reason: string;
  count: number;
}

/**
 * Returns the figures about placement. Counting visits every assignment, so it runs in slices, and only after
 * the state has changed.
 */
export const placementFigures = perRevision(takeFigures);

async function takeFigures(state: StateView, clock: Clock): Promise<PlacementFigures> {
  const moves = new Map<string, MoveCount>();
  for (const { move } of state.moving.values()) {
    if (move === null) continue;
    const { step, reason } = move;
    moves.getOrInsert(`${step} ${reason}`, { step, reason, count: 0 }).count += 1;
  }
  const spreads = await countSpreads(state, clock);
  const replication = await countReplication(state, clock);
  const { leaderless, handingOver, short } = sumReplication(replication);
  return {
    maxLeaderSpread: spreads.maxLeaderSpreadPerResource,
    outOfLevel: spreads.unbalancedResources,
    leaderSpreadTotal: spreads.leaderSpreadTotal,
    copySpreadTotal: spreads.copySpreadTotal,
    actual: spreads.actual,
    zoneLosses: spreads.zoneLosses ?? [],
    aboveShare: spreads.zoneTrade?.aboveShare ?? [],
    underReplicated: short,
    lackingCopies: sumReplication(lackingCopies(state, replication)).short,
    belowMinInSync: (await countBelowMinInSync(state, clock)).count,
    leaderless,
    handingOver,
    rules: await countRules(state, clock),
    protectedResources: [...state.resources.values()].filter((row) => row.protected === true).length,
    loads: await countLoads(state, clock),
    load: await sumShardLoad(state, clock),
    moves: [...moves.values()],
  };
}
