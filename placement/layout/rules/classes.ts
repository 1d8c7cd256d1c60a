// Sorts the shards that ask for nothing into classes, so that a rule reads one shard of a class in place of all.
// Example: 100,000 shards each have a copy in sync in three zones. They form 18 classes: the orders of the zones, times the
// position of the leader. After a drain, the 3,000 shards of that broker are in none, and only they are read one by one.
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { LED, type LayoutInput } from '../input/input.ts';
import { NONE, type Places } from '../input/sets.ts';
import { spanOf, Spread, type ZoneLimits } from './zones.ts';

/**
 * A shard has a class if it is led and whole, its copies are in sync on open brokers and keep the zone rules, and it has no
 * move, failure, home or pin. Shards of one class differ only in which brokers of a zone and rank they are on.
 */
export interface Classes {
  /** By shard; NONE if it has none. */
  readonly classOf: Int32Array;
  /** The shards without a class, ascending. */
  readonly classless: readonly number[];
  /** By shard: how many copies may double up in a zone before it has lost a zone. */
  readonly mayDouble: Uint8Array;
  /** Today's `zonesLost` of the shards that have a class. */
  readonly zonesLostInClasses: number;
}

/** Larger numbers are slow as keys. A shard that needs one spans many zones, and few others are like it. */
const MOST_KEY = 2 ** 30;

/** The classes of resources with the same pool, zone rule and durability. */
interface Family {
  /** By broker: a digit from 1 that stands for its zone and rank; 0 if a shard on it has no class. */
  readonly digits: Int32Array;
  readonly base: number;
  /** By the number that the position of a shard's leader and the digits of its brokers make. */
  readonly classes: Map<
    number,
    { readonly id: number; readonly mayDouble: number; readonly zonesLost: number }
  >;
}

/** @param zones By resource. Resources with the same pool and rule share one object. */
export function classesOf(cluster: LayoutInput, zones: readonly ZoneLimits[], regainsZones = false): Classes {
  const { brokers, shards, copies, pools, marked, state, leader } = cluster;
  const { first, end, broker } = copies;
  const classOf = new Int32Array(shards.count).fill(NONE);
  const mayDouble = new Uint8Array(shards.count);
  const classless: number[] = [];
  const families = [new Map<ZoneLimits, Family>(), new Map<ZoneLimits, Family>()];
  const spread = new Spread(cluster);
  let count = 0;
  let zonesLostInClasses = 0;
  const doublingOf = (s: number, r: number): number => {
    const { factor, tradesZones } = zones[r]!;
    const span = tradesZones && (regainsZones || cluster.isNew(s)) ? factor : spanOf(brokers, copies, s);
    return Math.max(0, factor - Math.min(span, pools[r]!.zones.length));
  };
  for (let r = 0; r < zones.length; r++) {
    const { durable, replicationFactor } = shards.resources[r]!;
    const known = families[Number(durable)]!;
    if (!known.has(zones[r]!)) known.set(zones[r]!, familyOf(pools[r]!));
    const { digits, base, classes } = known.get(zones[r]!)!;
    const most = Math.floor(MOST_KEY / base);
    for (let s = shards.first[r]!, last = shards.first[r + 1]!; s < last; s++) {
      const isWhole =
        state[s] === LED &&
        marked[s] === 0 &&
        replicationFactor === end[s]! - first[s]! &&
        replicationFactor === zones[r]!.factor;
      let key = isWhole ? copies.positionOf(s, leader[s]!) - first[s]! + 1 : 0;
      for (let position = first[s]!; key > 0 && position < end[s]!; position++) {
        const digit = digits[broker[position]!]!;
        key = digit > 0 && key < most ? key * base + digit : 0;
      }
      let own = key > 0 ? classes.get(key) : null;
      if (own === undefined) {
        const id = spread.read(copies, s).violations(zones[r]!) === 0 ? count++ : NONE;
        const doubling = doublingOf(s, r);
        const zonesLost = id === NONE ? 0 : spread.zonesLost(zones[r]!, doubling);
        classes.set(key, (own = { id, mayDouble: doubling, zonesLost }));
      }
      mayDouble[s] = own === null ? doublingOf(s, r) : own.mayDouble;
      if (own !== null) zonesLostInClasses += own.zonesLost;
      if (own === null || own.id === NONE) classless.push(s);
      else classOf[s] = own.id;
    }
  }
  return { classOf, classless, mayDouble, zonesLostInClasses };
}

function familyOf({ takes, groupOf, rank }: BrokerTable): Family {
  const kinds = new Map<number, number>();
  const digits = groupOf.map((group, b) => {
    if (takes[b] === 0 || rank[b] === RANK.barred) return 0;
    const kind = group * RANK.barred + rank[b]!;
    if (!kinds.has(kind)) kinds.set(kind, kinds.size + 1);
    return kinds.get(kind)!;
  });
  return { digits, base: kinds.size + 1, classes: new Map() };
}

/** The shards that have no class, or are not where they are today, ascending. No rule has anything to say of the others. */
export function touchedShards(today: Places, { classOf }: Classes, { leader, copies }: Places): number[] {
  const touched: number[] = [];
  const { first, end, broker } = copies;
  const { end: endToday, broker: brokerToday } = today.copies;
  const leaderToday = today.leader;
  for (let s = 0; s < classOf.length; s++) {
    let differs = (leader[s]! ^ leaderToday[s]!) | (end[s]! ^ endToday[s]!);
    for (let position = first[s]!; position < end[s]!; position++)
      differs |= broker[position]! ^ brokerToday[position]!;
    if (differs !== 0 || classOf[s] === NONE) touched.push(s);
  }
  return touched;
}
