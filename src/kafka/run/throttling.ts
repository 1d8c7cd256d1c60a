// Compares a cluster's throttle settings with those that the batch in flight needs. Kafka counts the traffic of every listed
// replica against the rate, even in sync, so no other entry of ours may stay on a list.
import { nameOf } from '../model.ts';
import { topicsOf, type Move } from '../steps.ts';
import type { Claims } from './claims.ts';
import { isDown, originIn, type Cluster } from './cluster.ts';
import {
  entriesOf,
  FOLLOWER_RATE,
  idOf,
  LEADER_LIST,
  LEADER_RATE,
  LISTS,
  listsFor,
  rateOn,
  ratesFor,
  receiversOf,
  valueOf,
  type Claim,
  type Setting,
} from './settings.ts';
import { brokersInUse, partitionOf } from './sharing.ts';
import { isRepair } from './standing.ts';

/** What the operator has asked for, and what the run has done about it. */
export interface Terms {
  readonly bytes: number;
  readonly throttlesRepairs: boolean;
  readonly claims: Claims;
  /** By `idOf`: the rates that this process has set. Another of ours whose value cannot be seen may be that of an earlier run. */
  readonly set: ReadonlyMap<string, string>;
}

/** A setting, the values of ours that it is to get, and its whole new value; `null` deletes it. */
export interface Change extends Claim {
  readonly value: string | null;
}

/** The rate that is to be in force on a broker: the run's, unless somebody has set a lower one. */
export interface Rate extends Claim {
  readonly bytes: number;
  /** What others allow, by a rate of the broker or a default; `Infinity` if nothing is known. */
  readonly theirs: number;
  /**
   * - `hidden`: somebody else's, of which Kafka does not show the value. It cannot be put back, so it stays.
   * - `shared`: a lower one of an earlier run of this plan. It stays while another reassignment copies under it.
   */
  readonly source: 'run' | 'broker' | 'default' | 'hidden' | 'shared';
}

export interface Throttling {
  /** The rates of the brokers that may send or receive a throttled copy. */
  readonly limits: readonly Rate[];
  /** The moves that lack a replica, and so get no throttle. */
  readonly repairs: readonly Move[];
  /** Those that a list of somebody else's throttles all the same. */
  readonly slowRepairs: readonly Move[];
  readonly changes: readonly Change[];
  /** The changes that take our entries off the lists of other topics. */
  readonly leftovers: readonly Change[];
  /** If `--execute --throttle` makes all `changes`, and harms nothing of others: its rate, and the settings that it makes. */
  readonly byExecute: { readonly bytes: number; readonly settings: readonly Claim[] } | null;
}

/** @param moves those in flight, and those about to start */
export function throttlingFor(moves: readonly Move[], cluster: Cluster, terms: Terms): Throttling {
  const { claims } = terms;
  const repairs = new Set(terms.throttlesRepairs ? [] : moves.filter((move) => isRepair(move, cluster)));
  const others = moves.filter((move) => !repairs.has(move));
  const throttled = others.some((move) => receiversOf(move, cluster).length > 0) ? others : [];
  const lists = listsFor(throttled, cluster);
  const involved = ratesFor(throttled, cluster);
  const inUse = brokersInUse(cluster, moves);
  const rates = involved
    .filter(({ name }) => !isDown(cluster, Number(name)))
    .map((rate) => rateOf(rate, cluster, terms))
    .map((rate) => (inUse.has(rate.name) ? unraised(rate, cluster) : rate));
  const names = new Set(throttled.map(nameOf));
  // Kafka's tool throttles every reassignment in flight with one rate, and times out on a broker that is down.
  const fitsExecute =
    repairs.size === 0 &&
    [...cluster.moving.keys()].every((name) => names.has(name)) &&
    lists.every((list) => claims.foreignEntries(list, cluster).length === 0) &&
    rates.length === involved.length &&
    rates.every(({ bytes, source }) => bytes === rates[0]!.bytes && source !== 'hidden');
  const useExecute = throttled.length > 0 && (fitsExecute || cluster.brokers === null);
  const staying = new Set([...names, ...cluster.moving.keys()]);
  for (const move of repairs) staying.delete(nameOf(move));
  const topics = new Set(topicsOf(moves));
  const ofLists = listChanges(
    [...new Set([...topics, ...claims.topics])],
    { lists, staying },
    cluster,
    claims,
  );
  const changes = [
    ...ofLists.filter(({ name }) => topics.has(name)),
    ...rates
      .filter((rate) => lacks(rate, cluster, terms))
      .map((rate) => ({ ...rate, value: String(rate.bytes) })),
  ];
  return {
    limits: limitsAmong(rates, throttled, cluster),
    repairs: [...repairs],
    slowRepairs: [...repairs].filter((move) => isListedByOthers(move, cluster, claims)),
    // Without `kafka-configs`, nothing else can change a setting.
    changes:
      cluster.brokers !== null ? changes : changes.filter(({ values }) => useExecute && values.length > 0),
    leftovers: ofLists.filter(({ name }) => !topics.has(name)),
    byExecute: useExecute ? executeFor(moves, cluster, terms) : null,
  };
}

/** Brokers up to Kafka 3.8 ignore a default (KAFKA-10190), so each gets a rate of its own. */
function rateOf(rate: Setting, cluster: Cluster, terms: Terms): Rate {
  const foreign = terms.claims.foreignRate(rate, cluster);
  const theirs = Number(foreign ?? cluster.defaults.get(rate.key) ?? Infinity);
  const isLower = theirs < terms.bytes;
  const bytes = isLower ? theirs : terms.bytes;
  const source =
    foreign === null ? 'hidden' : !isLower ? 'run' : foreign === undefined ? 'default' : 'broker';
  return { ...rate, bytes, theirs, source, values: [String(bytes)], before: foreign ?? undefined };
}

function unraised(rate: Rate, cluster: Cluster): Rate {
  const bytes = Number(valueOf(rate, cluster) ?? Infinity);
  return bytes < rate.bytes ? { ...rate, bytes, values: [String(bytes)], source: 'shared' } : rate;
}

function lacks(rate: Rate, cluster: Cluster, { set }: Terms): boolean {
  const value = cluster.brokers === null ? null : valueOf(rate, cluster);
  return rate.source !== 'hidden' && Number(value === null ? set.get(idOf(rate)) : value) !== rate.bytes;
}

function limitsAmong(rates: readonly Rate[], moves: readonly Move[], cluster: Cluster): Rate[] {
  const used = moves.flatMap((move) => [
    ...originIn(cluster, move).map((id) => rateOn(id, LEADER_RATE)),
    ...receiversOf(move, cluster).map((id) => rateOn(id, FOLLOWER_RATE)),
  ]);
  const ids = new Set(used.map(idOf));
  return rates.filter((rate) => ids.has(idOf(rate)));
}

/** Returns the lists of these topics that lack a wanted entry, or have one of ours for a partition that is not `staying`. */
function listChanges(
  topics: readonly string[],
  wanted: { readonly lists: readonly Claim[]; readonly staying: ReadonlySet<string> },
  cluster: Cluster,
  claims: Claims,
): Change[] {
  const needed = new Map(wanted.lists.map((list) => [idOf(list), list.values]));
  return topics.flatMap((name) =>
    LISTS.flatMap((key): Change[] => {
      const list = { type: 'topics', name, key } as const;
      const before = entriesOf(list, cluster);
      const foreign = new Set(claims.foreignEntries(list, cluster));
      const kept = new Set(
        before.filter((entry) => foreign.has(entry) || wanted.staying.has(partitionOf(name, entry))),
      );
      const values = kept.has('*') ? [] : (needed.get(idOf(list)) ?? []).filter((entry) => !kept.has(entry));
      const isSame = values.length === 0 && before.every((entry) => kept.has(entry));
      return isSame ? [] : [{ ...list, values, value: [...kept, ...values].join() || null }];
    }),
  );
}

function isListedByOthers({ topic: name, partition }: Move, cluster: Cluster, claims: Claims): boolean {
  const entries = LISTS.flatMap((key) => claims.foreignEntries({ type: 'topics', name, key }, cluster));
  return entries.some((entry) => entry === '*' || entry.startsWith(`${partition}:`));
}

function executeFor(moves: readonly Move[], cluster: Cluster, terms: Terms): Throttling['byExecute'] {
  const rates = ratesFor(moves, cluster).map((rate) => rateOf(rate, cluster, terms));
  // If a move ends just before `--execute`, Kafka's tool lists its new replicas as the senders.
  const sendersAfter = moves.map(({ topic: name, partition, to }): Claim => ({
    type: 'topics',
    name,
    key: LEADER_LIST,
    values: to.map((id) => `${partition}:${id}`),
  }));
  return { bytes: rates[0]!.bytes, settings: [...listsFor(moves, cluster), ...rates, ...sendersAfter] };
}
