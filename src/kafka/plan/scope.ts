import { counted } from '../../platform/text/counted.ts';
import { closedText, type Brokers } from '../brokers.ts';
import { brokersToStart } from '../input-check.ts';
import {
  ascending,
  nameOf,
  partitionsOf,
  type Listing,
  type Note,
  type Partition,
  type Topic,
} from '../model.ts';
import { brokersText, inFlightText, invalid, listed, noteOn } from '../words.ts';

/**
 * The values of `--only`. `leaders` makes no copy at all, and `remove` only replaces the replicas of removed
 * brokers.
 */
export const ONLY = ['leaders', 'remove'] as const;

/** What a plan may change. */
export interface ScopeOptions {
  /** Names of topics, in which `*` stands for any text. Default: all. */
  readonly include?: readonly string[] | undefined;
  readonly exclude?: readonly string[] | undefined;
  /** Default: each partition keeps its number of replicas. */
  readonly replicationFactor?: number | undefined;
  readonly only?: (typeof ONLY)[number] | undefined;
}

export interface Scope {
  /** The topics that the plan is about. */
  readonly topics: readonly Topic[];
  /** The partitions of those topics that may change, each with the number of replicas that it is to have. */
  readonly movable: ReadonlyMap<Partition, number>;
  /** The partitions that keep their replicas because one is on a cordoned broker. They can still have an election. */
  readonly besideCordon: readonly Partition[];
  /** The partitions that stay as they are because a replica is down or lags. */
  readonly outOfSync: readonly Partition[];
  readonly notes: readonly Note[];
}

/**
 * What a plan does with a partition.
 *
 * - `movable`: the plan may change it.
 * - `awaitsSync`: it must change although a replica lags, so its batch may have to wait.
 * - `outOfSync`, `offline`, `noRoom`, `inFlight`, `inDoubt`, `besideCordon`: it stays as it is, and a note says why.
 * - `brokerDown`: it would keep a replica on a broker that is down, so the plan is refused.
 * - `unconcerned`: it stays as it is, because the options ask nothing of it that could be done.
 */
const FATES = [
  'movable',
  'awaitsSync',
  'outOfSync',
  'offline',
  'noRoom',
  'inFlight',
  'inDoubt',
  'besideCordon',
  'brokerDown',
  'unconcerned',
] as const;
type Fate = (typeof FATES)[number];

/** Whether a removed broker has a replica of the partition that is dead or out of sync. */
export function needsRepair({ replicas, state }: Partition, { live, removed }: Brokers): boolean {
  return replicas.some((id) => removed.has(id) && (!live.has(id) || state?.isr.includes(id) === false));
}

/**
 * Decides which partitions may change. The others stay as they are, and count as load on their brokers.
 * @throws EvenkeelError `invalid_argument` if Kafka could not run the plan, or the plan would stop producers
 */
export function decideScope(listing: Listing, brokers: Brokers, options: ScopeOptions): Scope {
  return collectScope(listing, brokers, options, decideFate);
}

/** Like `decideScope`, for the repairs alone. A partition that cannot be repaired keeps no other from it. */
export function decideRepairScope(listing: Listing, brokers: Brokers, options: ScopeOptions): Scope {
  return collectScope(listing, brokers, options, decideRepair);
}

function collectScope(
  listing: Listing,
  brokers: Brokers,
  options: ScopeOptions,
  decide: typeof decideFate,
): Scope {
  const chosen = chosenTopics(listing.topics, options);
  const topics = chosen.filter(({ leftAlone }) => leftAlone === null);
  const movable = new Map<Partition, number>();
  const byFate = new Map<Fate, Partition[]>(FATES.map((fate) => [fate, []]));
  checkFactor(topics, options.replicationFactor);
  for (const topic of topics) {
    for (const partition of topic.partitions) {
      const size = options.replicationFactor ?? partition.replicas.length;
      const fate = decide(partition, size, brokers, options);
      byFate.get(fate)!.push(partition);
      if (fate === 'movable' || fate === 'awaitsSync') movable.set(partition, size);
    }
  }
  checkNoneIsDown(byFate.get('brokerDown')!, topics, brokers);
  const offline = byFate.get('offline')!;
  const besideCordon = byFate.get('besideCordon')!;
  const outOfSync = byFate.get('outOfSync')!;
  const cordoned = brokersText(ascending(brokers.cordoned));
  const orUncordon = brokers.cordoned.size === 0 ? '' : `, or uncordon ${cordoned}`;
  const notes = [
    ...noteOn(
      'no_match',
      '--exclude takes * for any text, and no topic matches',
      (options.exclude ?? []).filter((pattern) => !listing.topics.some(({ name }) => matches(pattern, name))),
    ),
    ...leftAloneNotes(chosen),
    ...noteOn(
      'offline',
      `offline partitions stay as they are, since no replica can be copied. Start ${brokersToStart(offline, listing, brokers)}, and plan again`,
      offline.map(nameOf),
    ),
    ...noteOn(
      'out_of_sync',
      'partitions with a replica out of sync stay as they are, since a change could stall, and Kafka refuses one that names a broker that is down. Plan again once they have caught up',
      outOfSync.map(nameOf),
    ),
    ...noteOn(
      'cordoned',
      `these partitions stay as they are, since Kafka may refuse any change that keeps a replica on a cordoned broker. To change them, uncordon ${cordoned}, or add --remove ${ascending(brokers.cordoned).join()}`,
      besideCordon.map(nameOf),
    ),
    ...noteOn(
      'cordoned',
      `these partitions must change, so they also leave the cordoned ${cordoned}, which Kafka may refuse in any new list of replicas`,
      [...movable.keys()].filter((each) => isBesideCordon(each, brokers)).map(nameOf),
    ),
    ...noteOn(
      'awaits_sync',
      'these partitions must change but have a replica out of sync. If that stays, their batch waits until it has caught up',
      byFate.get('awaitsSync')!.map(nameOf),
    ),
    ...noteOn(
      'not_repaired',
      `too few brokers are left to repair these partitions. Plan them with --add, or a lower --replication-factor${orUncordon}`,
      byFate.get('noRoom')!.map(nameOf),
    ),
    ...noteOn(
      'not_repaired',
      'these partitions keep a dead replica, because they are being reassigned. Cancel that or wait for it, and plan again',
      byFate.get('inFlight')!.map(nameOf),
    ),
    ...noteOn(
      'not_repaired',
      'these partitions keep a dead replica, because the input contradicts itself on their other brokers. List the topics and the brokers again',
      byFate.get('inDoubt')!.map(nameOf),
    ),
    ...noteOn(
      'mixed_factors',
      'the partitions of these topics differ in their number of replicas, and each keeps its own. Before Kafka 2.6 a reassignment in flight looks the same',
      options.replicationFactor === undefined ? topics.filter(hasMixedFactors).map(({ name }) => name) : [],
    ),
  ];
  return { topics, movable, besideCordon, outOfSync, notes };
}

/**
 * Decides what the plan may do with one partition, which is to have `size` replicas.
 * @throws EvenkeelError `invalid_argument` if the partition is in flight, or needs more brokers than are left
 */
function decideFate(partition: Partition, size: number, brokers: Brokers, { only }: ScopeOptions): Fate {
  const { live, removed, demoted } = brokers;
  const { replicas, state } = partition;
  const isLedByDemoted = demoted.has(replicas[0]!) || demoted.has(state?.leader ?? -1);
  const mustChange = isLedByDemoted || size !== replicas.length || replicas.some((id) => removed.has(id));
  const isLeaving = partition.removing?.some((id) => removed.has(id)) === true;
  if (only === 'remove' && !mustChange && !isLeaving) return 'unconcerned';
  const onlyDemotes = demoted.size > 0 && only === undefined;
  if (onlyDemotes && !replicas.some((id) => demoted.has(id))) return 'unconcerned';
  if (partition.adding !== undefined) throw invalid(inFlightText(partition));
  if (partition.flaw !== undefined) throw invalid(partition.flaw);

  // A listing without the state of its partitions counts every replica as in sync.
  const isr = state?.isr ?? replicas;
  if (isOffline(partition, brokers)) return 'offline';

  const makesCopies = only !== 'leaders' && demoted.size === 0;
  if (replicas.some((id) => !removed.has(id) && !live.has(id)))
    return makesCopies ? 'brokerDown' : 'outOfSync';
  const lags = isr !== replicas && replicas.some((id) => !removed.has(id) && !isr.includes(id));
  if (lags && !mustChange) return 'outOfSync';
  const hasNoOtherLeader = isr.every((id) => demoted.has(id));
  if (hasNoOtherLeader) return 'unconcerned';
  if (isBesideCordon(partition, brokers) && !(mustChange && makesCopies)) return 'besideCordon';
  const shortage = makesCopies ? describeShortage(partition, size, brokers) : null;
  if (shortage !== null) throw invalid(shortage);
  return lags ? 'awaitsSync' : 'movable';
}

/** Kafka refuses a target that names a broker that is down, so a repair replaces all dead replicas of its partition. */
function decideRepair(partition: Partition, size: number, brokers: Brokers): Fate {
  const { replicas, state, adding, flaw } = partition;
  if (!needsRepair(partition, brokers)) return 'unconcerned';
  if (isOffline(partition, brokers)) return 'offline';
  if (adding !== undefined) return 'inFlight';
  if (flaw !== undefined || state?.isr.some((id) => brokers.down.includes(id))) return 'inDoubt';
  if (describeShortage(partition, size, brokers) !== null) return 'noRoom';
  const lags = replicas.some((id) => brokers.targets.includes(id) && state?.isr.includes(id) === false);
  return lags ? 'awaitsSync' : 'movable';
}

function isBesideCordon({ replicas }: Partition, { cordoned }: Brokers): boolean {
  return cordoned.size > 0 && replicas.some((id) => cordoned.has(id));
}

function isOffline({ replicas, state }: Partition, { live }: Brokers): boolean {
  return state?.leader === null || !(state?.isr ?? replicas).some((id) => live.has(id));
}

/** @throws EvenkeelError `invalid_argument` if the options contradict each other */
export function checkScopeOptions(
  { only, replicationFactor }: ScopeOptions,
  { removed, demoted }: Brokers,
): void {
  if (demoted.size > 0 && (removed.size > 0 || replicationFactor !== undefined))
    throw invalid(
      '--demote copies nothing, so it cannot remove a broker or change the replication factor: make two plans',
    );
  if (only !== undefined && replicationFactor !== undefined)
    throw invalid(`--only ${only} cannot change the replication factor: make two plans`);
  if (only === 'leaders' && removed.size > 0)
    throw invalid('--only leaders makes no copy, so it cannot empty a broker: use --only remove');
  if (only === 'remove' && removed.size === 0) throw invalid('--only remove needs brokers in --remove');
}

function chosenTopics(topics: readonly Topic[], { include, exclude = [] }: ScopeOptions): Topic[] {
  const matching = (flag: string, patterns: readonly string[]): Set<Topic> =>
    new Set(
      patterns.flatMap((pattern) => {
        const found = topics.filter(({ name }) => matches(pattern, name));
        // A habitual exclusion such as `__*` need not match in every cluster.
        const isOptional = flag === '--exclude' && /^[\w.-]*\*[\w.*-]*$/.test(pattern);
        if (found.length > 0 || isOptional) return found;
        const rule = 'It takes names, in which * stands for any text, and no regular expressions';
        throw invalid(`${flag} ${JSON.stringify(pattern)} matches no topic. ${rule}`);
      }),
    );
  const included = matching('--include', include ?? ['*']);
  const excluded = matching('--exclude', exclude);
  const chosen = topics.filter((topic) => included.has(topic) && !excluded.has(topic));
  if (chosen.length === 0) throw invalid('--exclude leaves no topic to plan');
  return chosen;
}

function matches(pattern: string, name: string): boolean {
  const [head = '', ...parts] = pattern.split('*');
  const tail = parts.pop();
  if (tail === undefined) return name === head;
  let at = head.length;
  for (const part of parts) {
    const found = name.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return name.startsWith(head) && name.slice(at).endsWith(tail);
}

function checkFactor(topics: readonly Topic[], factor = Infinity): void {
  const below = topics.filter(
    ({ minInSync, partitions }) =>
      factor < (minInSync ?? 1) && partitions.some(({ replicas }) => replicas.length > factor),
  );
  if (below.length === 0) return;
  const settings = below.map(({ name, minInSync }) => `topic ${name} has min.insync.replicas=${minInSync}`);
  throw invalid(
    `${settings.join(', ')}, so with ${counted(factor, 'replica')} producers with acks=all could fail. Lower that setting first, or add --exclude ${below.map(({ name }) => name).join()}`,
  );
}

/** Throws if any partition is `blocked` by a broker that is down, and names every broker that stands in the way. */
function checkNoneIsDown(blocked: readonly Partition[], topics: readonly Topic[], brokers: Brokers): void {
  if (blocked.length === 0) return;
  const downIn = ({ replicas }: Partition): number[] => replicas.filter((id) => brokers.down.includes(id));
  const ids = new Set(blocked.flatMap(downIn));
  // Removing a broker brings its other partitions into the plan, and with them their brokers that are down.
  const online = partitionsOf(topics).filter((each) => !isOffline(each, brokers));
  for (const id of ids)
    for (const each of online)
      if (each.replicas.includes(id)) for (const other of downIn(each)) ids.add(other);
  const down = ascending(ids);
  const [it, its] = down.length === 1 ? ['it', 'its'] : ['them', 'their'];
  throw invalid(
    `${listed(blocked.map(nameOf))} ${blocked.length === 1 ? 'has a replica' : 'have replicas'} on ${brokersText(down)}, which ${down.length === 1 ? 'is' : 'are'} ${brokers.whyNotLive}. Kafka refuses a reassignment that names a broker that is down. Start ${it} and plan again, with a new listing if you give --brokers, or replace ${its} replicas with --remove ${down.join()}`,
  );
}

/** Says why too few brokers are left for the partition, or returns `null`. */
function describeShortage(
  partition: Partition,
  size: number,
  { targets, closed, cordoned }: Brokers,
): string | null {
  if (size <= targets.length - closed.size) return null;
  const barred = [...closed.keys()].filter((id) => cordoned.has(id) || !partition.replicas.includes(id));
  const left = targets.length - barred.length;
  if (size <= left) return null;
  const toUncordon = barred.filter((id) => cordoned.has(id));
  const why = barred.length === 0 ? '' : `, not counting ${closedText(barred, closed)}`;
  return `${nameOf(partition)} needs ${size} brokers for its replicas, but only ${left} would be left${why}. Use --add, or a lower --replication-factor${toUncordon.length === 0 ? '' : `, or uncordon ${brokersText(toUncordon)}`}`;
}

function leftAloneNotes(topics: readonly Topic[]): Note[] {
  return [...Map.groupBy(topics, ({ leftAlone }) => leftAlone)].flatMap(([why, own]) => {
    const names = own.map(({ name }) => name);
    return why === null
      ? []
      : [{ code: 'left_alone', detail: `left alone (${why}): ${names.join(', ')}`, names }];
  });
}

function hasMixedFactors({ partitions }: Topic): boolean {
  return new Set(partitions.map(({ replicas }) => replicas.length)).size > 1;
}
