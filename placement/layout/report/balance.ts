// Measures how balanced a cluster is, comparing only brokers that the rules treat alike.
import { addTo, isLive, whyNoNewCopies, type LeftOut, type Levels, type Spreads } from '../../model/index.ts';
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { leaderShares, memoized } from '../rules/targets.ts';
import type { Steps } from '../steps.ts';
import { distanceOf, type ShareTable } from './share-table.ts';
import { Peers, SparseSpread, spreadOf } from './spreads.ts';
import type { Level, ResourceTally } from './tally.ts';

export interface Balance extends Spreads, Pick<Levels, 'actual' | 'leftOut'> {
  /** The number of resources of which some broker leads more or less than its share. */
  readonly outOfLevel: number;
}

/** The brokers that the `actual` spreads compare: the live ones, and the draining ones that still have copies. */
interface Present {
  readonly ids: ReadonlySet<string>;
  readonly draining: string;
}

/** Measures the balance. It measures a resource again only if its counts or its pool have changed. */
export function* measureBalance(table: ShareTable): Steps<Balance> {
  const { pools, tally } = table;
  const { brokers } = pools;
  const draining = brokers.rows.filter(({ id }, b) => brokers.isDraining(b) && tally.totals.has(id));
  const present: Present = {
    ids: new Set([...brokers.rows.filter(isLive), ...draining].map(({ id }) => id)),
    draining: draining.map(({ id }) => id).join(' '),
  };
  const measure = levelMeasure(table, present);
  const widest = { leaders: 0, copies: 0, actualLeaders: 0, actualCopies: 0 };
  const resourcesIn = new Map<BrokerTable, number>();
  let outOfLevel = 0;
  for (const [key, resource] of table.rows.resources) {
    const own = tally.of(key);
    const pool = pools.of(resource);
    if (own.level?.pool !== pool || own.level.draining !== present.draining) own.level = measure(own, pool);
    widest.leaders = Math.max(widest.leaders, own.level.leaderSpread);
    widest.copies = Math.max(widest.copies, own.level.copySpread);
    widest.actualLeaders = Math.max(widest.actualLeaders, own.level.actualLeaderSpread);
    widest.actualCopies = Math.max(widest.actualCopies, own.level.actualCopySpread);
    outOfLevel += Number(own.level.isOutOfLevel);
    addTo(resourcesIn, pool, 1);
    yield;
  }
  const [leading, open] = [new Peers(brokers, 'leading'), new Peers(brokers, 'open')];
  for (const pool of resourcesIn.keys()) {
    leading.add(pool);
    open.add(pool);
    yield;
  }
  const [led, copies] = [table.totals('leaders'), table.totals('copies')];
  const among = Array.from(present.ids, (id) => brokers.indexOf(id));
  return {
    outOfLevel,
    maxLeaderSpreadPerResource: widest.leaders,
    leaderSpreadTotal: leading.spread(led),
    copySpreadTotal: open.spread(copies),
    maxCopySpreadPerResource: widest.copies,
    actual: {
      maxLeaderSpreadPerResource: widest.actualLeaders,
      leaderSpreadTotal: spreadOf(led, among),
      copySpreadTotal: spreadOf(copies, among),
      maxCopySpreadPerResource: widest.actualCopies,
    },
    leftOut: yield* listLeftOut(brokers, resourcesIn, present),
  };
}

function levelMeasure(table: ShareTable, present: Present): (own: ResourceTally, pool: BrokerTable) => Level {
  const sharesOf = memoized(leaderShares);
  const { brokers } = table.pools;
  return ({ held }, pool) => {
    const [leaders, copies] = [new SparseSpread(pool.leading.length), new SparseSpread(pool.open.length)];
    const actual = {
      leaders: new SparseSpread(present.ids.size),
      copies: new SparseSpread(present.ids.size),
    };
    for (const [id, own] of held) {
      const b = pool.find(id) ?? pool.nowhere;
      if (pool.isLeading(b)) leaders.add(own.leaders);
      if (pool.takes[b] === 1) copies.add(own.copies);
      if (!present.ids.has(id)) continue;
      actual.leaders.add(own.leaders);
      actual.copies.add(own.copies);
    }
    const counted = table.counted(held, pool);
    const shares = sharesOf(pool, counted.shards, counted.leaders);
    return {
      pool,
      draining: present.draining,
      leaderSpread: leaders.value,
      copySpread: copies.value,
      actualLeaderSpread: actual.leaders.value,
      actualCopySpread: actual.copies.value,
      isOutOfLevel: distanceOf(held, 'leaders', { shares, pool, brokers }) > 0,
    };
  };
}

function* listLeftOut(
  brokers: BrokerTable,
  resourcesIn: ReadonlyMap<BrokerTable, number>,
  present: Present,
): Steps<LeftOut[]> {
  const counts = brokers.rows.map(() => new Map<string, number>());
  // A broker has the same reason in all pools that it is not in, so those are counted by subtraction.
  const inPools = brokers.counts();
  let all = 0;
  for (const [pool, resources] of resourcesIn) {
    all += resources;
    for (const own of pool.liveList) {
      const b = pool.inWhole[own]!;
      inPools[b]! += resources;
      if (!pool.isLeading(own)) addTo(counts[b]!, whyNotLeading(pool, own), resources);
    }
    yield;
  }
  return counts.flatMap((byReason, b) => {
    const broker = brokers.id(b);
    addTo(byReason, whyNotInPool(brokers, b, present.ids.has(broker)), all - inPools[b]!);
    return [...byReason.keys()]
      .sort()
      .map((reason) => ({ broker, reason, resources: byReason.get(reason)! }));
  });
}

function whyNotInPool(brokers: BrokerTable, b: number, isPresent: boolean): string {
  if (isLive(brokers.rows[b])) return 'constraints';
  return brokers.serving[b] === 1 && !isPresent ? 'drained' : brokers.lifecycle(b);
}

function whyNotLeading(pool: BrokerTable, b: number): string {
  const row = pool.rows[b]!;
  if (pool.rank[b] === RANK.unreachable) return 'unreachable';
  return whyNoNewCopies(row) ?? (row.damping === undefined ? 'leader_zones' : 'damping');
}
