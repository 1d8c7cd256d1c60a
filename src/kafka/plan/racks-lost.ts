import type { Brokers } from '../brokers.ts';
import { checkRacksAreNotLost, findMissedBrokers, type Placement } from '../input-check.ts';
import { ascending, nameOf, type Listing, type Note, type Topic } from '../model.ts';
import { brokersText, noteOn } from '../words.ts';
import type { Change } from './change.ts';
import { needsRepair } from './scope.ts';

/**
 * Judges the changes that share a rack only because a broker is down or closed. Returns a note on such repairs.
 *
 * @param planned The topics that the plan is about.
 * @throws EvenkeelError `invalid_argument` for any other such change, since that can wait
 */
export function judgeLostRacks(
  changes: readonly Change[],
  listing: Listing,
  planned: readonly Topic[],
  all: Brokers,
): Note[] {
  const brokers = {
    ...all,
    down: all.down.filter((id) => all.racks.has(id) || isInUse(id, listing, planned)),
  };
  const isRepair = ({ partition, to }: Change): boolean =>
    needsRepair(partition, brokers) && to.length <= partition.replicas.length;
  checkRacksAreNotLost(changes.filter((change) => !isRepair(change)).map(toPlacement), brokers);

  const crowded = changes
    .filter(isRepair)
    .filter((change) => findMissedBrokers([toPlacement(change)], brokers).length > 0);
  const missed = ascending(findMissedBrokers(crowded.map(toPlacement), brokers));
  const share = missed.every((id) => brokers.racks.has(id)) ? 'share' : 'may share';
  return noteOn(
    'racks_given_up',
    `without ${brokersText(missed)}, some new replicas ${share} a rack that they need not share. That is safer than a dead replica. After you have started or repaired ${missed.length === 1 ? 'it' : 'them'}, run \`evenkeel kafka plan\` on a new listing, without --only, to spread these partitions again`,
    crowded.map(({ partition }) => nameOf(partition)),
  );
}

const toPlacement = ({ partition, to }: Change): Placement => ({ from: partition.replicas, to });

/** A broker counts as long gone if only offline partitions outside the plan name it. */
function isInUse(id: number, { topics }: Listing, planned: readonly Topic[]): boolean {
  const isPlanned = new Set(planned);
  return topics.some((topic) =>
    topic.partitions.some(
      ({ replicas, state }) => replicas.includes(id) && (isPlanned.has(topic) || state?.leader !== null),
    ),
  );
}
