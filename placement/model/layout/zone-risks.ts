// Compares what the loss of each zone would stop, before and after the moves of a plan.
import { isServing } from '../broker/broker.ts';
import { resourceKey, splitShard } from '../fields/names.ts';
import type { Assignment } from '../shard/assignment.ts';
import type { PlacementSnapshot } from '../snapshot.ts';
import type { PlannedMove } from './plan.ts';
import { raisedLosses, ZoneLosses, type ZoneLoss, type ZoneRisk } from './zone-losses.ts';

/** A warning names the worst zone, and at most this many further zones. */
const MOST_FURTHER_ZONES = 3;

type Rows = Pick<PlacementSnapshot, 'brokers' | 'resources' | 'assignments'>;
type Move = Pick<PlannedMove, 'shard' | 'to' | 'drops'>;

/**
 * Returns the zones whose loss would stop the appends of more shards once the moves have finished. New shards do not count.
 *
 * @param planned - the rows that the moves were planned for. They differ from `today` in a dry run.
 */
export function findZoneRisks(today: Rows, planned: Rows, moves: readonly Move[]): ZoneRisk[] {
  const changesCopies = today !== planned || moves.some(({ to, drops }) => to === null || drops !== null);
  if (!changesCopies || today.brokers.every(({ zone }) => zone === null)) return [];
  const movesOf = new Map<string, Move[]>();
  for (const move of moves) movesOf.set(move.shard, [...(movesOf.get(move.shard) ?? []), move]);
  const afterMoves = ({ shard, inSync }: Assignment): readonly string[] => {
    const own = movesOf.get(shard);
    if (own === undefined) return inSync;
    const arriving = own.flatMap(({ to }) => to ?? []);
    return [...new Set([...inSync, ...arriving])].filter((id) => own.every(({ drops }) => drops !== id));
  };
  const compare = (before: Rows, after: Rows): ZoneRisk[] =>
    raisedLosses(
      countZoneLosses(before, ({ inSync }) => inSync),
      countZoneLosses(after, afterMoves),
    );
  if (today === planned) {
    // Shards that do not move add the same numbers before and after. So count all shards only if the moving
    // shards alone raise a figure.
    const moved = { ...today, assignments: today.assignments.filter(({ shard }) => movesOf.has(shard)) };
    if (compare(moved, moved).length === 0) return [];
  }
  return compare(today, planned);
}

function countZoneLosses(
  { brokers, resources, assignments }: Rows,
  copiesOf: (row: Assignment) => readonly string[],
): ZoneLoss[] {
  const zoneOf = new Map(brokers.filter(isServing).map(({ id, zone }) => [id, zone]));
  const durable = new Map(resources.filter((row) => row.durable).map((row) => [resourceKey(row), row]));
  const losses = new ZoneLosses();
  for (const row of assignments) {
    const resource = durable.get(splitShard(row.shard).resource);
    if (resource === undefined) continue;
    const zones = copiesOf(row).flatMap((id) => (zoneOf.has(id) ? [zoneOf.get(id) ?? null] : []));
    losses.add(zones, resource.minInSync);
  }
  return losses.list();
}

/**
 * Says that a change makes the loss of a zone stop more shards, with both numbers.
 *
 * @param risks - the worst first
 * @returns one sentence, or none if there is no risk
 */
export function riskSentences(
  risks: readonly ZoneRisk[] = [],
  { zone, shard, appends } = { zone: 'zone', shard: 'shard', appends: 'appends' },
): string[] {
  const [worst, ...others] = risks;
  if (worst === undefined) return [];
  const stopped = `${worst.after} ${shard}${worst.after === 1 ? '' : 's'}`;
  const clauses = [
    `afterwards the loss of ${zone} ${worst.zone} would stop the ${appends} of ${stopped}, instead of ${worst.before}`,
    ...others
      .slice(0, MOST_FURTHER_ZONES)
      .map((risk) => `that of ${zone} ${risk.zone}, ${risk.after} instead of ${risk.before}`),
    ...(others.length > MOST_FURTHER_ZONES ? ['…'] : []),
  ];
  return [clauses.join('; ')];
}
