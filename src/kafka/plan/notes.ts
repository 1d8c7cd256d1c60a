import { counted } from '../../platform/text/counted.ts';
import { inputNotes } from '../input-check.ts';
import { rackCount, type Levels } from '../levels.ts';
import { ascending, nameOf, type Note, type Partition, type Topic } from '../model.ts';
import { brokersText, listed, noteOn } from '../words.ts';
import type { Change } from './change.ts';
import type { Plan } from './plan.ts';

/** Nearly every cluster has this topic, so a listing without it is probably not of all topics. */
const OFFSETS_TOPIC = '__consumer_offsets';

/** Returns what the operator should know about a plan and its input. */
export function collectNotes(plan: Plan, all: readonly Partition[], after: Levels): Note[] {
  const { listing, scope } = plan;
  return [
    ...plan.notes,
    ...listing.notes,
    ...inputNotes(plan),
    ...scope.notes,
    ...partialNotes(plan),
    ...partialCapacityNotes(all, plan),
    ...unlistedNotes(all, plan),
    ...fewerReplicasNotes(plan),
    ...belowMinimumNotes(plan),
    ...notDemotedNotes(all, plan),
    ...noteOn(
      'size_uneven',
      `these brokers stay more than ${plan.spending.sizeTolerance} % above their share of bytes, since no further exchange was found that keeps the counts, the racks and any budget`,
      ascending(plan.tooFull),
    ),
    ...outcomeNotes(plan, after, new Set(scope.topics.map(({ name }) => name))),
  ];
}

function partialNotes({ listing: { topics, isWhole }, brokers: { removed, demoted } }: Plan): Note[] {
  const ids = ascending([...removed, ...demoted]);
  if (ids.length === 0 || (isWhole ?? looksWhole(topics))) return [];
  const sign =
    isWhole === false
      ? 'is not of all topics'
      : `${topics.length === 1 ? 'has only one topic' : `lacks ${OFFSETS_TOPIC}`}, and may not be of all topics`;
  const detail = `the listing ${sign}, so ${brokersText(ids)} may have replicas that this plan does not know. The run checks all topics at its end`;
  return [{ code: 'maybe_partial', detail, names: ids.map(String) }];
}

function looksWhole(topics: readonly Topic[]): boolean {
  return topics.length > 1 && topics.some(({ name }) => name === OFFSETS_TOPIC);
}

/**
 * Warns that `--capacity` may have missed data, if the listing seems to lack topics. Sizes with more
 * partitions than the listing probably cover all topics, so they need no warning.
 */
function partialCapacityNotes(all: readonly Partition[], { listing, disks, sizes }: Plan): Note[] {
  const checked = disks.filter(({ capacity }) => capacity !== null).map(({ id }) => id);
  if ((listing.isWhole ?? looksWhole(listing.topics)) || (sizes?.size ?? 0) > all.length) return [];
  const text = `the input lacks ${OFFSETS_TOPIC}, and may not be of all topics, so --capacity may miss data on these brokers`;
  return noteOn('maybe_partial', text, checked);
}

/**
 * Returns a note on the topics that lose replicas. It names all of them, because a replica that is dropped by
 * mistake must be copied again.
 */
function fewerReplicasNotes({ changes }: Plan): Note[] {
  const lowered = changes.filter(({ partition, to }) => to.length < partition.replicas.length);
  const byTopic = Map.groupBy(lowered, ({ partition }) => partition.topic);
  if (byTopic.size === 0) return [];
  const texts = [...byTopic].map(([topic, own]) => {
    const most = own.reduce((count, { partition }) => Math.max(count, partition.replicas.length), 0);
    return `${topic} (${most} to ${own[0]!.to.length})`;
  });
  const detail = `these topics lose replicas. If that is not intended, choose topics with --include: ${texts.join(', ')}`;
  return [{ code: 'fewer_replicas', detail, names: [...byTopic.keys()] }];
}

/**
 * Returns a note on the partitions that would end below `min.insync.replicas`, counting new replicas as in
 * sync. It names all of them, since each would refuse writes.
 */
function belowMinimumNotes({ changes, listing }: Plan): Note[] {
  const minimums = new Map(listing.topics.map(({ name, minInSync }) => [name, minInSync ?? 1]));
  const names = changes.flatMap(({ partition, to }) => {
    const { topic, replicas, state } = partition;
    const isr = state?.isr ?? replicas;
    const inSync = to.filter((id) => isr.includes(id) || !replicas.includes(id)).length;
    return inSync < Math.min(isr.length, minimums.get(topic) ?? 1) ? [nameOf(partition)] : [];
  });
  const detail = `these partitions would fall below min.insync.replicas, since a replica that stays is out of sync. The run waits for that replica: ${names.join(', ')}`;
  return names.length === 0 ? [] : [{ code: 'below_min_isr', detail, names }];
}

function notDemotedNotes(all: readonly Partition[], { brokers, scope }: Plan): Note[] {
  return ascending(brokers.demoted).flatMap((id): Note[] => {
    const leads = (each: Partition): boolean => each.replicas[0] === id || each.state?.leader === id;
    const names = all.filter((each) => leads(each) && !scope.movable.has(each)).map(nameOf);
    const detail = `broker ${id} stays the leader or preferred leader of partitions that have no other replica in sync, or that this plan leaves alone: ${listed(names)}`;
    return names.length === 0 ? [] : [{ code: 'not_demoted', detail, names }];
  });
}

/**
 * Returns a note on partitions that the log directories have and the listing lacks. A listing alone cannot
 * show that whole topics are missing.
 */
function unlistedNotes(all: readonly Partition[], { sizes }: Plan): Note[] {
  if (sizes === undefined) return [];
  const listed = new Set(all.map(nameOf));
  return noteOn(
    'maybe_cut',
    'the log directories have partitions that the list of topics lacks. They stay where they are, even on a removed broker',
    [...sizes.keys()].filter((name) => !listed.has(name)).sort(),
  );
}

function outcomeNotes({ brokers, changes }: Plan, after: Levels, planned: ReadonlySet<string>): Note[] {
  const kept = after.brokers.filter(({ id, copies }) => brokers.removed.has(id) && copies > 0);
  const down = new Set<number>();
  for (const { partition } of changes)
    for (const id of partition.replicas) if (!brokers.live.has(id)) down.add(id);
  const narrower = changes.filter(({ partition: { replicas }, to }) => {
    const racks = rackCount(to, brokers);
    return brokers.racks.size > 0 && racks < to.length && racks < rackCount(replicas, brokers);
  });
  const uneven = after.topics.filter(({ topic, leaderSpread }) => planned.has(topic) && leaderSpread > 1);
  const names = (list: readonly Change[]): string[] => list.map(({ partition }) => nameOf(partition));
  return [
    ...kept.map(({ id, copies }): Note => ({
      code: 'not_emptied',
      detail: `do not retire ${brokersText([id])} yet: it keeps ${counted(copies, 'replica')} of partitions that this plan leaves alone`,
      names: [String(id)],
    })),
    ...noteOn(
      'broker_down',
      'replicas on brokers that are down are replaced first, and without a throttle. A rollback needs these brokers back',
      ascending(down),
    ),
    ...noteOn('fewer_racks', 'these partitions end on fewer racks than they are on now', names(narrower)),
    ...noteOn(
      'uneven',
      'the leaders of these topics stay uneven, because of the partitions or copies that this plan may not change',
      uneven.map(({ topic }) => topic),
    ),
  ];
}
