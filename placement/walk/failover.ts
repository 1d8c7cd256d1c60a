// The one way in which a durable shard gets a new leader: one of its complete copies leads, chosen to keep the leaders of
// the stream even, and then the brokers' totals. That needs no layout, and the next layout does the rest.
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
import { chooseEvenly, type Candidate } from './even-choice.ts';
import { LeaderCounts } from './leader-counts.ts';
import { advanceMove } from './moves.ts';
import { Pass } from './pass.ts';
import { mayLead, promote, vacancies } from './promote.ts';

/** How many shards are decided together. The Raft leader writes each such slice as one entry. */
export const FAILOVER_SLICE = 500;

/** A broker that may take a shard over. */
interface Heir extends Candidate {
  readonly why: Why;
}

/** A shard without a leader, and its best heirs in the order of their rendezvous scores. */
interface Vacancy {
  readonly shard: string;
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
    return { shard: row.shard, row, heirs: aimed.length > 0 ? aimed : heirs };
  });
  return found.sort((a, b) => compareShards(a.shard, b.shard));
}

function promoteEvenly(pass: Pass, open: readonly Vacancy[], leaders: LeaderCounts): void {
  for (const [i, { id: to, why }] of chooseEvenly(open, leaders).entries()) {
    const { row } = open[i]!;
    leaders.add({ shard: row.shard, leader: to });
    promote(pass, row, { to, keeps: row.replicas }, why);
  }
}
