import type { BrokerList } from './input/brokers.ts';
import { ascending, without, type Listing, type Note, type Racks } from './model.ts';
import { brokersAre, brokersText, invalid, noteOn, unregisterText } from './words.ts';

export const CORDONED = 'is cordoned';

/** What the operator has said about the brokers. */
export interface BrokerOptions {
  readonly list?: BrokerList | undefined;
  /** `none`: plan without racks, whatever the list says. */
  readonly racks?: Racks | 'none' | undefined;
  readonly add?: Racks | undefined;
  readonly remove?: readonly number[] | undefined;
  readonly demote?: readonly number[] | undefined;
  /** The brokers that take no new replica. */
  readonly cordoned?: readonly number[] | undefined;
  /** The brokers with a log directory that reports an error. */
  readonly failedDisks?: ReadonlySet<number> | undefined;
}

/** The brokers of a cluster, before and after a plan. */
export interface Brokers {
  /** The brokers that are running, and those of `--add`, which will be running before the plan starts. */
  readonly live: ReadonlySet<number>;
  readonly removed: ReadonlySet<number>;
  /**
   * The brokers that are down and not removed, in ascending order. They are known from their replicas, or
   * from being listed as fenced. A fenced broker that is known to have no replica counts as retired, and is left out.
   */
  readonly down: readonly number[];
  /** The fenced brokers for which the listing shows no replica. */
  readonly vacant: readonly number[];
  /** The brokers that keep their replicas, but must lead no partition after the plan. */
  readonly demoted: ReadonlySet<number>;
  /**
   * The live brokers that are neither removed nor demoted, in ascending order. The plan balances leaders and
   * copies over these.
   */
  readonly targets: readonly number[];
  /**
   * The targets that are cordoned, look broken or are full. A plan gives them no new copy or leadership. Each has the reason, as a
   * phrase for messages, such as `is cordoned`.
   */
  readonly closed: ReadonlyMap<number, string>;
  /** The live brokers that are cordoned and not removed. Newer releases of Kafka refuse any target that names one. */
  readonly cordoned: ReadonlySet<number>;
  /**
   * The rack of each broker. The map is empty if the cluster has no racks, and otherwise has every target.
   */
  readonly racks: ReadonlyMap<number, string>;
  /**
   * The evidence that a broker outside `live` is down, as a phrase for messages, such as
   * `not live in brokers.txt`.
   */
  readonly whyNotLive: string;
  readonly notes: readonly Note[];
}

/** What the partitions show about their brokers. */
interface Seen {
  readonly withReplicas: ReadonlySet<number>;
  /** Brokers with replicas, none of which is in sync. They may be down. */
  readonly silent: readonly number[];
}

/**
 * Returns the brokers for a plan. Unlike `resolveBrokers`, it refuses input that does not say whether the
 * cluster has racks.
 * @throws EvenkeelError `invalid_argument`
 */
export function brokersToPlanOn(listing: Listing, options: BrokerOptions): Brokers {
  const makesCopies = (options.demote ?? []).length === 0;
  if (makesCopies && options.list === undefined && options.racks === undefined) {
    throw invalid(
      'the racks are unknown, and a plan without them could put all replicas of a partition on one rack. Give the output of kafka-broker-api-versions with --brokers, or --racks 1=a,2=b, or --no-racks',
    );
  }
  const brokers = resolveBrokers(listing, options);
  if (brokers.targets.length === 0) throw invalid('no live broker is left to take the partitions');
  return brokers;
}

/**
 * Works out which brokers are live, and their racks.
 * @throws EvenkeelError `invalid_argument` if the options contradict each other, or only some brokers have racks
 */
export function resolveBrokers(listing: Listing, options: BrokerOptions): Brokers {
  const { list, add = new Map<number, string | null>(), remove = [], demote = [] } = options;
  const { withReplicas, silent } = seenIn(listing);
  const withRack = options.racks === undefined || options.racks === 'none' ? [] : [...options.racks.keys()];
  const reported = list?.live ?? listing.liveBrokers;
  // Without a list of live brokers, a broker counts as running if it is in an Isr or was given a rack.
  const running = new Set(
    reported ?? [...[...withReplicas].filter((id) => !silent.includes(id)), ...withRack],
  );
  const live = new Set([...running, ...add.keys()]);
  const isUnknown = (id: number): boolean => !live.has(id) && !withReplicas.has(id) && !list?.racks.has(id);
  checkNamedBrokers(options, withRack, live, isUnknown);
  const targets = ascending(live).filter((id) => !remove.includes(id) && !demote.includes(id));
  const errors = [
    [`it did not answer when ${list?.source} was made`, list?.failed ?? []],
    ['a log directory has failed', [...(options.failedDisks ?? [])]],
  ] as const;
  const broken = brokenAmong(targets, [
    ...errors,
    ['a replica is offline', listing.withOfflineReplicas ?? []],
    ['no replica is in sync', silent],
  ]);
  const cordoned = targets.filter((id) => options.cordoned?.includes(id));
  const unconfirmed = reported === null ? silent.filter((id) => targets.includes(id)) : [];
  const unstarted = reported === null ? [] : ascending(add.keys()).filter((id) => !running.has(id));
  const source = list?.source ?? 'the output of kcat';
  const vacant = ascending(list?.racks.keys() ?? []).filter((id) => !live.has(id) && !withReplicas.has(id));
  // Kafka lists a retired broker as fenced until somebody unregisters it. Only the replicas tell it from one that has failed.
  const retired = listing.isWhole === false || withReplicas.size === 0 ? [] : vacant;
  const racks = resolveRacks(options, targets, retired);
  const known = ascending(new Set([...withReplicas, ...without(vacant, retired)]));
  return {
    live,
    removed: new Set(remove),
    down: known.filter((id) => !live.has(id) && !remove.includes(id)),
    vacant,
    demoted: new Set(demote),
    targets,
    closed: new Map([
      ...[...broken].map(([id, sign]) => [id, `looks broken (${sign})`] as const),
      ...cordoned.map((id) => [id, CORDONED] as const),
    ]),
    cordoned: new Set(options.cordoned?.filter((id) => live.has(id) && !remove.includes(id))),
    racks,
    whyNotLive: reported === null ? 'in no Isr, and perhaps down' : `not live in ${source}`,
    notes: [
      ...noteOn('maybe_down', 'these brokers count as live, but are in no Isr', unconfirmed),
      ...[...broken].map(([id, sign]): Note => ({
        code: 'broker_broken',
        detail: `broker ${id} looks broken (${sign}), so a plan gives it no new replica or leadership. Repair it, or empty it with --remove ${id}`,
        names: [String(id)],
      })),
      ...[...brokenAmong([...remove, ...demote], errors)].map(([id, sign]): Note => ({
        code: 'broker_broken',
        detail: `broker ${id} looks broken (${sign}), so the input may lack some of its replicas`,
        names: [String(id)],
      })),
      ...noteOn(
        'cordoned',
        'these brokers are cordoned, so a plan gives them no new replica or leadership',
        cordoned,
      ),
      ...retiredNotes(without(retired, remove)),
      ...noteOn('not_started', `start these brokers first, which are not live in ${source}`, unstarted),
      ...noteOn(
        'new_rack',
        'check the spelling of these racks, which only added brokers are on',
        newRacks(racks, add),
      ),
    ],
  };
}

function retiredNotes(ids: readonly number[]): Note[] {
  const detail = `${brokersAre(ids)} switched off and empty, and so ignored. To make Kafka forget a retired broker, run ${unregisterText(ids)}`;
  return ids.length === 0 ? [] : [{ code: 'broker_retired', detail, names: ids.map(String) }];
}

/** Returns the brokers as the planner sees them: a partition that changes must leave the cordoned brokers too. */
export function withCordonedRemoved(brokers: Brokers): Brokers {
  const { targets, removed, cordoned } = brokers;
  if (cordoned.size === 0) return brokers;
  return {
    ...brokers,
    targets: targets.filter((id) => !cordoned.has(id)),
    removed: new Set([...removed, ...cordoned]),
  };
}

/** Returns the brokers for a plan that gives these full ones nothing new. */
export function withFullClosed(brokers: Brokers, full: readonly number[]): Brokers {
  const text =
    'these brokers lack the space for their share, so the plan gives them no new replica or leadership';
  return {
    ...brokers,
    closed: new Map([...brokers.closed, ...full.map((id) => [id, 'is full'] as const)]),
    notes: [...brokers.notes, ...noteOn('broker_full', text, full)],
  };
}

/** Returns words such as `the broken broker 4`, for some of the closed brokers. */
export function closedText(ids: readonly number[], closed: Brokers['closed']): string {
  const kinds = new Set(ids.map((id) => (closed.get(id) === CORDONED ? 'cordoned' : 'broken')));
  return `the ${[...kinds].join(' or ')} ${brokersText(ids)}`;
}

/** Throws if the options contradict each other, or name a broker that the cluster does not have. */
function checkNamedBrokers(
  { add, remove = [], demote = [], cordoned = [] }: BrokerOptions,
  withRack: readonly number[],
  live: ReadonlySet<number>,
  isUnknown: (id: number) => boolean,
): void {
  const both = remove.filter((id) => add?.has(id));
  if (both.length > 0) throw invalid(`${brokersAre(both)} in both --add and --remove`);
  const naming = (flag: string, ids: readonly number[], state: string): string[] => {
    const unknown = ids.filter(isUnknown);
    const verb = unknown.length === 1 ? 'is' : 'are';
    return unknown.length === 0 ? [] : [`${flag} names ${brokersText(unknown)}, which ${verb} ${state}`];
  };
  const mistakes = Object.entries({ '--remove': remove, '--demote': demote, '--cordoned': cordoned }).flatMap(
    ([flag, ids]) => naming(flag, ids, 'unknown'),
  );
  const texts = [
    ...(mistakes.length === 0
      ? []
      : [`${mistakes.join(', and ')}: the cluster has ${brokersText(ascending(live))}`]),
    ...naming('--racks', withRack, 'not live: name a new broker with --add'),
  ];
  if (texts.length > 0) throw invalid(texts.join('; '));
}

function brokenAmong(
  targets: readonly number[],
  signs: readonly (readonly [sign: string, ids: readonly number[]])[],
): Map<number, string> {
  return new Map(
    targets.flatMap((id) => {
      const [sign] = signs.find(([, ids]) => ids.includes(id)) ?? [];
      return sign === undefined ? [] : [[id, sign] as const];
    }),
  );
}

/**
 * Returns the racks that only added brokers are on. Such a rack may be a typing mistake, which would put two
 * replicas on one real rack unnoticed.
 */
function newRacks(racks: ReadonlyMap<number, string>, add: Racks): string[] {
  const known = new Set([...racks].filter(([id]) => !add.has(id)).map(([, rack]) => rack));
  return known.size === 0 ? [] : [...new Set(racks.values())].filter((rack) => !known.has(rack)).sort();
}

function seenIn({ topics }: Listing): Seen {
  const withReplicas = new Set<number>();
  const active = new Set<number>();
  for (const { partitions } of topics) {
    for (const { replicas, state, adding = [] } of partitions) {
      // Kafka starts a copy only on a live broker, which may have no other replica yet.
      for (const id of adding) active.add(id);
      for (const id of replicas) withReplicas.add(id);
      // The Isr of an offline partition still names the broker that went down last, so it does not show that
      // a broker is live.
      if (state?.leader === null) continue;
      for (const id of state?.isr ?? replicas) active.add(id);
      if (state !== null) active.add(state.leader);
    }
  }
  return { withReplicas, silent: ascending(withReplicas).filter((id) => !active.has(id)) };
}

function resolveRacks(
  { list, racks: given, add }: BrokerOptions,
  targets: readonly number[],
  retired: readonly number[],
): Map<number, string> {
  const racks = new Map<number, string>();
  if (given === 'none') return racks;
  for (const [id, rack] of [...(list?.racks ?? []), ...(given ?? [])]) if (rack !== null) racks.set(id, rack);
  for (const id of retired) racks.delete(id);
  const conflicts: string[] = [];
  for (const [id, rack] of add ?? []) {
    const known = racks.get(id);
    if (rack !== null && known !== undefined && known !== rack)
      conflicts.push(`--add puts broker ${id} on rack ${rack}, but it is on rack ${known}`);
    if (rack !== null) racks.set(id, rack);
  }
  if (conflicts.length > 0) throw invalid(conflicts.join('; '));
  const lacking = targets.filter((id) => !racks.has(id));
  if (lacking.length === 0 || racks.size === 0) return racks;
  const flags = [...Map.groupBy(lacking, (id) => (add?.has(id) === true ? '--add' : '--racks'))].map(
    ([flag, ids]) => `${flag} ${ids.map((id) => `${id}=RACK`).join()}`,
  );
  throw invalid(
    `no rack is known for ${brokersText(lacking)}, although other brokers have one. Give it as in ${flags.join(' ')}, or ignore all racks with --no-racks`,
  );
}
