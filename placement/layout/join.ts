// Joins the layouts of parts that share no broker into the layout of the whole cluster.
import {
  compareShards,
  isCutOff,
  isService,
  namedObjective,
  OBJECTIVE_PARTS,
  type Objective,
  type PlacementSnapshot,
} from '../model/index.ts';
import type { ComputedLayout } from './computed.ts';
import type { LoadRatios } from './load/findings.ts';
import type { LayoutFigures } from './report/figures.ts';
import { reasonsByPart } from './report/reasons.ts';

/**
 * @param parts - in the order of `partsOf`. Only the first can copy data, so it alone has a price, a gain and deferred copies
 * @param made - the layout of each part
 */
export function joinLayouts(
  parts: readonly PlacementSnapshot[],
  made: readonly ComputedLayout[],
): ComputedLayout {
  const { minimumLeaderMovesForCopies: _own, ...first } = made[0]!;
  const hasStreams = !parts[0]!.resources.every(isService);
  const conflicts = made.flatMap((each) => each.conflicts);
  // An absent worker puts off no copy of a stream.
  const skips = new Set((hasStreams ? [first] : made).map((each) => each.skipBalancingCopies));
  const expiresAtMs = Math.min(...made.map((each) => each.expiresAtMs ?? Infinity));
  const loads = made.flatMap(({ load }) => load ?? []);
  const sized = made.flatMap(({ bytes }) => bytes ?? []);
  const bytesAt = (when: 'before' | 'after'): Record<string, number> => ({
    ...Object.fromEntries(parts.flatMap(({ brokers }) => brokers.map(({ id }) => [id, 0]))),
    ...Object.fromEntries(sized.flatMap((each) => Object.entries(each[when]))),
  });
  return {
    ...first,
    ...joinHandOvers(made),
    aims: made.flatMap(({ aims }) => aims).sort((a, b) => compareShards(a.shard, b.shard)),
    awayFromHome: made.flatMap((each) => each.awayFromHome),
    absent: made.flatMap((each) => each.absent),
    reasons: reasonsByPart(parts, (i) => made[i]!.reasons),
    objective: {
      before: sumObjectives(made.map(({ objective }) => objective.before)),
      after: sumObjectives(made.map(({ objective }) => objective.after)),
    },
    ...(hasStreams && { objectiveOfStreams: first.objectiveOfStreams ?? first.objective }),
    ...(loads.length > 0 && { load: joinLoads(loads) }),
    ...(sized.length > 0 && { bytes: { before: bytesAt('before'), after: bytesAt('after') } }),
    unspread: made.flatMap((each) => each.unspread),
    waiting: made.flatMap((each) => each.waiting),
    unplaceable: made.flatMap((each) => each.unplaceable),
    conflicts: [...conflicts.filter((row) => !isCutOff(row)), ...conflicts.filter(isCutOff).slice(0, 1)],
    skipBalancingCopies: (['resting', 'returning'] as const).find((kind) => skips.has(kind)),
    expiresAtMs: expiresAtMs === Infinity ? null : expiresAtMs,
  };
}

/** A minimum is proven for the whole cluster if it is proven for every part. */
function joinHandOvers(
  made: readonly LayoutFigures[],
): Pick<LayoutFigures, 'leaderMoves' | 'minimumLeaderMoves' | 'minimumLeaderMovesForCopies'> {
  const leaderMoves = made.reduce((sum, each) => sum + each.leaderMoves, 0);
  const unproven = made.filter(({ minimumLeaderMoves }) => minimumLeaderMoves === null);
  if (unproven.length === 0) return { leaderMoves, minimumLeaderMoves: leaderMoves };
  const isFewestForCopies = unproven.every((each) => each.minimumLeaderMovesForCopies !== undefined);
  return {
    leaderMoves,
    minimumLeaderMoves: null,
    ...(isFewestForCopies && { minimumLeaderMovesForCopies: leaderMoves }),
  };
}

function joinLoads(loads: readonly LoadRatios[]): LoadRatios {
  return {
    before: Math.max(...loads.map(({ before }) => before)),
    after: Math.max(...loads.map(({ after }) => after)),
    suitsCurrent: loads.every(({ suitsCurrent }) => suitsCurrent),
  };
}

function sumObjectives(all: readonly Objective[]): Objective {
  return namedObjective(OBJECTIVE_PARTS.map((name) => all.reduce((sum, each) => sum + each[name], 0)));
}
