import { compareShards, splitShard, whyNoNewCopies, type Assignment, type Broker } from '../model/index.ts';
import { bestOf, isIndependentOf, isSpare } from '../service/index.ts';
import { byRule, type Pass } from './pass.ts';
import { mayLead, promote } from './promote.ts';

/** How long after a crash balance leaves a suspect where it was put, ms. */
const WATCHED_MS = 20_000;

/** Until when a move for balance could bring suspects together again, cluster time in ms. */
export function watchedUntilMs({ reports }: Pass, { shard }: Assignment): number {
  const suspicion = reports.suspects?.get(shard);
  return suspicion === undefined ? 0 : suspicion.atMs + WATCHED_MS;
}

/**
 * Deals the shards that have been in several crashes out to as many workers as possible, so that the next crash narrows
 * them down. The last suspect goes where a crash costs least. Removes those that get an owner from `vacant`, and
 * returns their number.
 */
export function spreadSuspects(pass: Pass, vacant: Map<string, Assignment>): number {
  const vacancies = vacant.size;
  const suspects = [...(pass.reports.suspects ?? [])]
    .filter(([shard]) => vacant.has(shard) && !pass.written.has(shard))
    .sort(([a, x], [b, y]) => y.crashes - x.crashes || compareShards(a, b));
  /** By the number of crashes, and then by worker. */
  const dealt = new Map<number, Map<string, number>>();
  suspects.forEach(([shard, suspicion], at) => {
    const { crashes, independent } = suspicion;
    const row = vacant.get(shard)!;
    const service = pass.service(splitShard(shard).resource);
    const equals = dealt.get(crashes) ?? new Map<string, number>();
    const isLast = at === 0 && suspects[1]?.[1].crashes !== crashes;
    const rankOf = (worker: Broker): number[] => [
      Number(worker.untried === true),
      // An empty spare may still be named by the shard that it is to try.
      Number(!isSpare(worker, 'trying') || service.shardsOf(worker.id) > Number(row.leader === worker.id)),
      // So far, the crashes may all be those of one machine.
      Number(worker.damping !== undefined && independent < 2),
      Number(isLast && !isIndependentOf(suspicion, worker)),
      [...dealt].filter(([others, counts]) => others > crashes && counts.has(worker.id)).length,
      equals.get(worker.id) ?? 0,
      service.shardsOf(worker.id),
    ];
    const able = service.workers.filter(
      (each) => mayLead(pass, row, each.id) && pass.mayHold(row, each.id) && !whyNoNewCopies(each),
    );
    const to = bestOf(able, rankOf);
    if (to === undefined) return;
    const why = byRule('suspect', `it is a suspect in ${crashes} crashes of its workers`);
    promote(pass, row, { to: to.id, keeps: [] }, why);
    dealt.set(crashes, equals.set(to.id, (equals.get(to.id) ?? 0) + 1));
    vacant.delete(shard);
  });
  return vacancies - vacant.size;
}
