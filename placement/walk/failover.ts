// The one way in which a durable shard gets a new leader: of its complete copies, the one leads whose broker leads the
// fewest shards of the stream, and then the fewest in all. That needs no layout, and the next layout does the rest.
// Example: b1 has led four shards of a stream, and b2 and b3 have copies of all four. Each gets two.
import { BrokerTable, explainPromotion } from '../layout/index.ts';
import {
  compareShards,
  entryOf,
  hashText,
  preferLoaded,
  scoreOf,
  type Assignment,
  type PassResult,
  type PlacementSnapshot,
  type Reports,
  type Why,
} from '../model/index.ts';
import { Cluster } from './cluster.ts';
import { LeaderCounts } from './leader-counts.ts';
import { advanceMove } from './moves.ts';
import { Pass } from './pass.ts';
import { mayLead, promote, vacancies } from './promote.ts';

/** How many shards are decided together. The Raft leader writes each such slice as one entry. */
export const FAILOVER_SLICE = 500;

/** A broker that may take a shard over. */
interface Heir {
  readonly id: string;
  readonly weight: number;
  readonly why: Why;
}

/** A shard without a leader, and its best heirs in the order of their rendezvous scores. */
interface Vacancy {
  readonly row: Assignment;
  readonly heirs: readonly Heir[];
}

/**
 * Decides one slice of a failover: promotions, and the ends of fences.
 *
 * @param snapshot All brokers, but only the shards in question and their resources.
 * @param leaders The leaders of the whole cluster. The promotions are added to them.
 */
export function failover(
  snapshot: PlacementSnapshot,
  reports: Reports,
  leaders: LeaderCounts,
): Pick<PassResult, 'steps' | 'nextDeadlineMs'> {
  const pass = new Pass(new Cluster(snapshot), snapshot.nowMs, reports);
  promoteEvenly(pass, findHeirs(pass, vacancies(pass)), leaders);
  for (const row of pass.cluster.moving) {
    if (row.state === 'draining' && !pass.written.has(row.shard)) advanceMove(pass, row);
  }
  return { steps: pass.steps, nextDeadlineMs: pass.nextDeadlineMs };
}

/** Adds to a pass over a whole cluster the promotions that `failover` decides for it, slice by slice. */
export function failOverAll(pass: Pass, vacant: ReadonlyMap<string, Assignment>): void {
  const open = findHeirs(pass, vacant);
  if (open.length === 0) return;
  const leaders = new LeaderCounts();
  for (const row of pass.cluster.assignments.values()) leaders.add(row);
  for (let at = 0; at < open.length; at += FAILOVER_SLICE)
    promoteEvenly(pass, open.slice(at, at + FAILOVER_SLICE), leaders);
}

/** Returns the durable shards that some broker may take over, in shard order. */
function findHeirs(pass: Pass, vacant: ReadonlyMap<string, Assignment>): Vacancy[] {
  const { cluster, reports } = pass;
  // Many shards have the same candidates, and their table costs more than the choice.
  const tables = new Map<string, BrokerTable>();
  const tableOf = (ids: readonly string[]): BrokerTable =>
    entryOf(tables, ids.toSorted().join('\n'), () => {
      const rows = ids.map((id) => cluster.brokers.get(id)!);
      return new BrokerTable(rows, null, { late: reports.late, nowMs: pass.nowMs });
    });
  const found = [...vacant.values()].flatMap((row) => {
    const resource = cluster.resourceOf(row.shard);
    if (!resource.durable || pass.written.has(row.shard)) return [];
    const complete = row.replicas.filter((id) => mayLead(pass, row, id));
    const able = preferLoaded(complete, reports.loading?.get(row.shard));
    if (able.length === 0) return [];
    const pool = tableOf(able).poolOf(resource, pass.policy);
    const hash = hashText(row.shard);
    const heirs = pool
      .best([...able.keys()])
      .sort((a, b) => scoreOf(hash, pool.hash[b]!) - scoreOf(hash, pool.hash[a]!))
      .map((b) => ({ id: pool.id(b), weight: pool.weight[b]!, why: explainPromotion(pool, b) }));
    // The stored layout would hand the shard to the broker at which it aims anyway.
    const aimed = heirs.filter(({ id }) => id === row.aim?.leader);
    return { row, heirs: aimed.length > 0 ? aimed : heirs };
  });
  return found.sort((a, b) => compareShards(a.row.shard, b.row.shard));
}

/**
 * An early choice may take the only heir of a later shard. So each shard chooses again until none changes its mind.
 * Every change lowers the sum of the squared counts, so that ends.
 */
function promoteEvenly(pass: Pass, open: readonly Vacancy[], leaders: LeaderCounts): void {
  const chosen: Heir[] = [];
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const [i, { row, heirs }] of open.entries()) {
      const { shard } = row;
      const last = chosen[i];
      if (last !== undefined) leaders.add({ shard, leader: last.id }, -1);
      const best = heirs.reduce(
        (a, b) => (compareHeirs(leaders, shard, b, a) < 0 ? b : a),
        last ?? heirs[0]!,
      );
      leaders.add({ shard, leader: best.id });
      chosen[i] = best;
      hasChanged ||= best !== last;
    }
  }
  for (const [i, { id: to, why }] of chosen.entries()) {
    const { row } = open[i]!;
    promote(pass, row, { to, keeps: row.replicas }, why);
  }
}

function compareHeirs(leaders: LeaderCounts, shard: string, a: Heir, b: Heir): number {
  const ofStream = ({ id, weight }: Heir): number => (leaders.beside(shard, id) + 1) / weight;
  const inAll = ({ id, weight }: Heir): number => (leaders.total(id) + 1) / weight;
  return ofStream(a) - ofStream(b) || inAll(a) - inAll(b);
}
