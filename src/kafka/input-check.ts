// The checks of incomplete input that `plan`, `assign` and `levels` share. They treat a broker that is down,
// or a missing size, as unknown and not as zero.
import { CORDONED, type Brokers } from './brokers.ts';
import {
  add,
  ascending,
  nameOf,
  partitionsOf,
  type Listing,
  type Note,
  type Partition,
  type Replicas,
  type Sizes,
} from './model.ts';
import { brokersAre, brokersText, invalid, noteOn, unregisterText } from './words.ts';

interface Input {
  readonly listing: Listing;
  readonly brokers: Brokers;
  readonly sizes?: Sizes | undefined;
  readonly minInsyncReplicas?: number | undefined;
}

/** Returns the notes on the brokers, on the partitions without a size, and on a `min.insync.replicas` that is not known. */
export function inputNotes({ listing, brokers, sizes, minInsyncReplicas }: Input): Note[] {
  const partitions = partitionsOf(listing.topics);
  // The formats of kcat and of reassignment JSON show no topic settings. Only kcat lists brokers, and only
  // the JSON has no state.
  const lacksSettings = listing.liveBrokers !== null || partitions[0]?.state === null;
  const isAssumed = lacksSettings && minInsyncReplicas === undefined && brokers.racks.size > 0;
  const assumed =
    "this listing cannot show min.insync.replicas, so the cost of a rack's loss assumes 1. Give yours with --min-insync-replicas";
  const { down, whyNotLive } = brokers;
  const isOne = down.length === 1;
  const detail = `${brokersAre(down)} down (${whyNotLive}), and ${isOne ? 'gets' : 'get'} no new replicas${ifRetired(down, brokers)}`;
  return [
    ...brokers.notes,
    ...(down.length === 0 ? [] : [{ code: 'broker_down', detail, names: down.map(String) } as const]),
    ...(isAssumed ? [{ code: 'min_isr_unknown', detail: assumed, names: [] } as const] : []),
    ...noteOn(
      'sizes_missing',
      'the bytes leave out partitions that no log directory lists',
      sizes === undefined ? [] : partitions.map(nameOf).filter((name) => !sizes.has(name)),
    ),
  ];
}

/** Returns a sentence on those of the brokers that may be retired, or nothing. */
function ifRetired(ids: readonly number[], { vacant }: Brokers): string {
  const empty = ids.filter((id) => vacant.includes(id));
  return empty.length === 0 ? '' : `. If ${brokersAre(empty)} retired, run ${unregisterText(empty)}`;
}

/** Returns the brokers that can bring offline partitions back, such as `brokers 3, 4`. */
export function brokersToStart(
  offline: readonly Partition[],
  { eligibleLeaders }: Listing,
  { live }: Brokers,
): string {
  const ids = offline.flatMap((partition) => {
    const isr = partition.state?.isr ?? [];
    return isr.length > 0 ? isr : (eligibleLeaders?.get(nameOf(partition)) ?? partition.replicas);
  });
  const stopped = ids.filter((id) => !live.has(id));
  return brokersText(ascending(new Set(stopped.length > 0 ? stopped : ids)));
}

/** The replicas of a new or changed partition, before and after the plan. */
export interface Placement {
  /** The replicas before the plan. A new partition has none. */
  readonly from: Replicas;
  readonly to: Replicas;
}

/** Returns the brokers that are down or closed, and with which these placements would crowd fewer replicas into a rack. */
export function findMissedBrokers(placements: readonly Placement[], brokers: Brokers): number[] {
  const { down, closed, targets, racks } = brokers;
  const absent = [...down, ...closed.keys()];
  if (absent.length === 0 || racks.size === 0) return [];
  const healthy = targets.filter((id) => !closed.has(id));
  const helps = (id: number, factor: number): boolean =>
    leastCrowding([...healthy, id], factor, racks) < leastCrowding(healthy, factor, racks);
  const narrow = placements.filter(({ from, to }) => countRackPairs(to, racks) > countRackPairs(from, racks));
  const factors = [...new Set(narrow.map(({ to }) => to.length))];
  return absent.filter((id) => factors.some((factor) => helps(id, factor)));
}

/**
 * Refuses to crowd replicas into a rack only because a broker is down or closed at this moment. They would stay there for good.
 * It is not for repairs, since a live replica on a shared rack is safer than a dead one.
 *
 * @throws EvenkeelError `invalid_argument`
 */
export function checkRacksAreNotLost(placements: readonly Placement[], brokers: Brokers): void {
  const { closed, racks, whyNotLive } = brokers;
  const missed = findMissedBrokers(placements, brokers);
  if (missed.length === 0) return;
  const causes = missed.map((id) => `broker ${id} ${closed.get(id) ?? `is down (${whyNotLive})`}`);
  const cures = Map.groupBy(missed, (id) => (closed.get(id) === CORDONED ? 'uncordon' : 'start'));
  const cure = [...cures].map(([verb, ids]) => `${verb} ${brokersText(ids)}`).join(', ');
  const unracked = missed.filter((id) => !racks.has(id)).map((id) => `${id}=RACK`);
  const ask =
    unracked.length === 0
      ? ''
      : `, say with --racks ${unracked.join()} that other brokers are on the same rack`;
  throw invalid(
    `${causes.join(' and ')}, so new replicas ${unracked.length < missed.length ? 'would' : 'may'} share a rack that they need not share, and stay there. ` +
      `${cure[0]!.toUpperCase()}${cure.slice(1)} and list the cluster again${ask}, or${cures.has('uncordon') ? ', if it is to go for good,' : ''} give up on ${missed.length === 1 ? 'it' : 'them'} with --remove ${ascending(missed).join()}${ifRetired(missed, brokers)}`,
  );
}

/**
 * Returns the number of these brokers on each rack. A broker with an unknown rack counts as a rack of its
 * own.
 */
function countByRack(ids: readonly number[], racks: Brokers['racks']): number[] {
  const counts = new Map<string | number, number>();
  for (const id of ids) add(counts, racks.get(id) ?? id);
  return [...counts.values()];
}

/** Returns how many pairs of the replicas share a rack. */
function countRackPairs(replicas: Replicas, racks: Brokers['racks']): number {
  return countByRack(replicas, racks).reduce((pairs, count) => pairs + (count * (count - 1)) / 2, 0);
}

/**
 * Returns the fewest pairs of replicas that must share a rack, given these brokers. Dealing the replicas out
 * rack by rack reaches that minimum.
 */
function leastCrowding(ids: readonly number[], factor: number, racks: Brokers['racks']): number {
  const sharers = countByRack(ids, racks).flatMap((size) =>
    Array.from({ length: size }, (_, before) => before),
  );
  return sharers
    .sort((a, b) => a - b)
    .slice(0, factor)
    .reduce((pairs, count) => pairs + count, 0);
}
