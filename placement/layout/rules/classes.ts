// Sorts the shards that need nothing into classes, so that a rule can read one shard of a class in place of
// all.
// Example: 100,000 shards each have a copy in sync in three zones. They form 18 classes: the orders of the
// zones, times the position of the leader. After a drain, the 3,000 shards of the draining broker are in no
// class, and only those are read one by one.
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { LED, type LayoutInput } from '../input/input.ts';
import { NONE, type Places, type Sets } from '../input/sets.ts';
import { countZones, Spread, type ZoneLimits } from './zones.ts';

/**
 * The classes of a cluster's shards. A shard has a class if it has a leader and all its copies, the copies
 * are in sync on open brokers and keep the zone rules, and the shard has no move, failure, home or pin.
 * Shards of one class differ only in which brokers of a zone and rank they are on.
 */
export interface Classes {
  /** The class of each shard, or NONE. */
  readonly classOf: Int32Array;
  /** The shards without a class, ascending. */
  readonly classless: readonly number[];
  /**
   * For each shard, how many copies may share a zone with another copy before the shard counts as having lost
   * a zone.
   */
  readonly mayDouble: Uint8Array;
  /** The sum of the objective's `zonesLost` over the shards that have a class, at the start. */
  readonly zonesLostInClasses: number;
}

/**
 * The largest key of a class. Larger numbers are slow as keys of a map. A shard that would need a larger key
 * spans many zones and has few equals, so it gets no class.
 */
const MOST_KEY = 2 ** 30;

/** The classes of resources with the same pool, zone rule and durability. */
interface Family {
  /**
   * For each broker, a digit from 1 that stands for the broker's zone and rank. The digit is 0 if no shard on
   * the broker can have a class.
   */
  readonly digits: Int32Array;
  readonly base: number;
  /**
   * The classes by key. A key is a number in `base`: first the position of the shard's leader, and then the
   * digit of each broker.
   */
  readonly classes: Map<number, ShardClass>;
}

/** What the shards of one class have in common. */
interface ShardClass {
  readonly id: number;
  readonly mayDouble: number;
  readonly zonesLost: number;
}

/**
 * Sorts the shards into classes.
 *
 * @param zones - the zone rule of each resource. Resources with the same pool and rule must share one object
 */
export function classifyShards(
  cluster: LayoutInput,
  zones: readonly ZoneLimits[],
  regainsZones = false,
): Classes {
  const classifier = new Classifier(cluster, regainsZones);
  zones.forEach((rule, r) => classifier.addResource(r, rule));
  const { classOf, classless, mayDouble, zonesLostInClasses } = classifier;
  return { classOf, classless, mayDouble, zonesLostInClasses };
}

/** Assigns the classes, one resource after the other. */
class Classifier implements Classes {
  readonly classOf: Int32Array;
  readonly classless: number[] = [];
  readonly mayDouble: Uint8Array;
  zonesLostInClasses = 0;
  readonly #cluster: LayoutInput;
  readonly #regainsZones: boolean;
  readonly #spread: Spread;
  readonly #families = { durable: new Map<ZoneLimits, Family>(), ephemeral: new Map<ZoneLimits, Family>() };
  #nextId = 0;

  constructor(cluster: LayoutInput, regainsZones: boolean) {
    this.#cluster = cluster;
    this.#regainsZones = regainsZones;
    this.#spread = new Spread(cluster);
    this.classOf = new Int32Array(cluster.shards.count).fill(NONE);
    this.mayDouble = new Uint8Array(cluster.shards.count);
  }

  addResource(r: number, rule: ZoneLimits): void {
    const { shards, pools } = this.#cluster;
    const { durable, replicationFactor } = shards.resources[r]!;
    const families = durable ? this.#families.durable : this.#families.ephemeral;
    if (!families.has(rule)) families.set(rule, createFamily(pools[r]!));
    const family = families.get(rule)!;
    const hasEnoughBrokers = replicationFactor === rule.factor;
    for (let s = shards.first[r]!, last = shards.first[r + 1]!; s < last; s++) {
      const key = hasEnoughBrokers ? this.#computeKey(s, rule.factor, family) : 0;
      const found = key === 0 ? null : (family.classes.get(key) ?? this.#addClass(s, rule, family, key));
      this.mayDouble[s] = found === null ? this.#allowedDoubles(s, rule) : found.mayDouble;
      if (found !== null) this.zonesLostInClasses += found.zonesLost;
      if (found === null || found.id === NONE) this.classless.push(s);
      else this.classOf[s] = found.id;
    }
  }

  /** Returns the key of the shard's class in `Family.classes`, or 0 if the shard must be read by itself. */
  #computeKey(s: number, factor: number, { digits, base }: Family): number {
    const { copies, state, marked, leader } = this.#cluster;
    const { first, end, broker } = copies;
    if (state[s] !== LED || marked[s] === 1 || end[s]! - first[s]! !== factor) return 0;
    let key = copies.positionOf(s, leader[s]!) - first[s]! + 1;
    for (let position = first[s]!; key > 0 && position < end[s]!; position++) {
      const digit = digits[broker[position]!]!;
      key = digit > 0 && (key + 1) * base <= MOST_KEY ? key * base + digit : 0;
    }
    return key;
  }

  /** Adds the class whose first shard is `s`. If that shard breaks a zone rule, the class has the id NONE. */
  #addClass(s: number, rule: ZoneLimits, family: Family, key: number): ShardClass {
    const spread = this.#spread.read(this.#cluster.copies, s);
    const id = spread.violations(rule) === 0 ? this.#nextId++ : NONE;
    const mayDouble = this.#allowedDoubles(s, rule);
    const added = { id, mayDouble, zonesLost: id === NONE ? 0 : spread.zonesLost(rule, mayDouble) };
    family.classes.set(key, added);
    return added;
  }

  /** Computes the shard's entry of `mayDouble`. */
  #allowedDoubles(s: number, { factor, tradesZones }: ZoneLimits): number {
    const cluster = this.#cluster;
    const wantsAllZones = tradesZones && (this.#regainsZones || cluster.isNew(s));
    const span = wantsAllZones ? factor : countZones(cluster.brokers, cluster.copies, s);
    return Math.max(0, factor - Math.min(span, cluster.pool(s).zones.length));
  }
}

function createFamily({ takes, groupOf, rank }: BrokerTable): Family {
  const kinds = new Map<number, number>();
  const digits = groupOf.map((group, b) => {
    if (takes[b] === 0 || rank[b] === RANK.barred) return 0;
    const kind = group * (RANK.unreachable + 1) + rank[b]!;
    if (!kinds.has(kind)) kinds.set(kind, kinds.size + 1);
    return kinds.get(kind)!;
  });
  return { digits, base: kinds.size + 1, classes: new Map() };
}

/**
 * Returns the shards that have no class or differ from the current placement, in ascending order. No rule
 * needs to read the other shards.
 */
export function touchedShards(
  today: Places,
  { classOf, classless }: Classes,
  { leader, copies }: Places,
): readonly number[] {
  if (leader === today.leader && copies === today.copies) return classless;
  return listTouched(classOf, today.leader, today.copies, leader, copies);
}

/** The loop of `touchedShards`. It takes the arrays themselves, because `Places` come in many hidden classes. */
function listTouched(
  classOf: Int32Array,
  leaderToday: Int32Array,
  copiesToday: Sets,
  leader: Int32Array,
  copies: Sets,
): number[] {
  const touched: number[] = [];
  for (let s = 0; s < classOf.length; s++)
    if (classOf[s] === NONE || leader[s] !== leaderToday[s] || !copies.isSame(s, copiesToday))
      touched.push(s);
  return touched;
}

/** Returns the shards whose given leader is not today's, in ascending order. */
export function changedLeaders(today: Int32Array, leader: Int32Array): number[] {
  const changed: number[] = [];
  for (let s = 0; s < leader.length; s++) if (leader[s] !== today[s]) changed.push(s);
  return changed;
}
