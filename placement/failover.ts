import { BrokerTable } from './layout/index.ts';
import type { LeaderCounts } from './meanwhile/leader-counts.ts';
import {
  compareShards,
  hashText,
  preferLoaded,
  scoreOf,
  WITHOUT_LAYOUT,
  type Reports,
  type PlacementSnapshot,
  type Step,
} from './model/index.ts';
import { advanceMove, byRule, Cluster, mayLead, Pass, promote, vacancies } from './walk/index.ts';

const WHY = byRule(WITHOUT_LAYOUT, 'it had no leader, and no layout came in time; the next one balances');
const WHY_FIRST = byRule(
  WITHOUT_LAYOUT,
  'it had no leader, and a large cluster is served before its next layout',
);

/**
 * Returns the steps that let shards serve again without a layout: promotions of existing copies, and the ends
 * of fences. These steps are as safe as the steps of a full pass, but only roughly balanced.
 *
 * @param snapshot All brokers, but only the shards in question and their resources.
 */
export function failover(snapshot: PlacementSnapshot, reports: Reports): readonly Step[] {
  return failoverBy(snapshot, reports, null);
}

/**
 * Like `failover`. With the `leaders` of the whole cluster, each shard goes to the copy whose broker leads the fewest shards of its
 * resource, and then the fewest in all. The promotions are added to those counts.
 */
export function failoverBy(
  snapshot: PlacementSnapshot,
  reports: Reports,
  leaders: LeaderCounts | null,
): readonly Step[] {
  const cluster = new Cluster(snapshot);
  const pass = new Pass(cluster, snapshot.nowMs, reports);
  const promoted = new Map<string, number>();
  // Many shards have the same candidates, and their table costs more than the choice.
  const tables = new Map<string, BrokerTable>();
  for (const row of [...vacancies(pass).values()].sort((a, b) => compareShards(a.shard, b.shard))) {
    const able = preferLoaded(
      row.replicas.filter((id) => mayLead(pass, row, id)),
      reports.loading?.get(row.shard),
    );
    if (able.length === 0) continue;
    const key = able.toSorted().join('\n');
    const table =
      tables.get(key) ??
      new BrokerTable(
        able.map((id) => cluster.brokers.get(id)!),
        null,
        { late: reports.late },
      );
    tables.set(key, table);
    const pool = table.poolOf(cluster.resourceOf(row.shard), pass.policy);
    const withOneMore = (b: number, count: number): number =>
      pool.id(b) === row.aim?.leader ? 0 : (count + 1) / pool.weight[b]!;
    const own = (b: number): number =>
      leaders === null ? 0 : withOneMore(b, leaders.beside(row.shard, pool.id(b)));
    const load = (b: number): number =>
      withOneMore(b, leaders?.total(pool.id(b)) ?? promoted.get(pool.id(b)) ?? 0);
    const score = (b: number): number => scoreOf(hashText(row.shard), pool.hash[b]!);
    const to = pool.id(
      pool
        .best([...able.keys()])
        .sort((a, b) => own(a) - own(b) || load(a) - load(b) || score(b) - score(a))[0]!,
    );
    promote(pass, row, { to, keeps: row.replicas }, leaders === null ? WHY : WHY_FIRST);
    leaders?.add({ shard: row.shard, leader: to });
    promoted.set(to, (promoted.get(to) ?? 0) + 1);
  }
  for (const row of cluster.moving) {
    if (row.state === 'draining' && !pass.written.has(row.shard)) advanceMove(pass, row);
  }
  return pass.steps;
}
