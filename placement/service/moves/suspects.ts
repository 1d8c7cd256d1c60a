import { compareShards, splitShard, whyNoNewCopies, type Assignment } from '../../model/index.ts';
import { ownerForSuspect } from '../next-owner.ts';
import type { ServiceMove } from '../pass-view.ts';
import type { ServicePass } from '../service.ts';
import { TIMES } from '../times.ts';

/**
 * Returns until when the shard must not move for balance, cluster time in ms. Such a move could bring the
 * suspects of a crash together again.
 */
export function watchedUntilMs({ reports }: ServicePass, { shard }: Assignment): number {
  const suspicion = reports.suspects?.get(shard);
  return suspicion === undefined ? 0 : suspicion.atMs + TIMES.watchedMs;
}

/**
 * Deals the shards that have been in several crashes out to as many workers as possible, so that the next
 * crash narrows the suspects down. The last suspect goes to the worker whose crash costs least.
 */
export function* suspectMoves(
  pass: ServicePass,
  vacant: ReadonlyMap<string, Assignment>,
  mayLead: (row: Assignment, id: string) => boolean,
): Iterable<ServiceMove> {
  const suspects = [...(pass.reports.suspects ?? [])]
    .filter(([shard]) => vacant.has(shard) && !pass.written.has(shard))
    .sort(([a, x], [b, y]) => y.crashes - x.crashes || compareShards(a, b));
  /** Counts the suspects that each worker has got in this pass, separately for each number of crashes. */
  const dealt = new Map<number, Map<string, number>>();
  for (const [at, [shard, suspicion]] of suspects.entries()) {
    const { crashes } = suspicion;
    const row = vacant.get(shard)!;
    const service = pass.service(splitShard(shard).resource);
    const equals = dealt.get(crashes) ?? new Map<string, number>();
    const isLast = at === 0 && suspects[1]?.[1].crashes !== crashes;
    const able = service.workers.filter(
      (each) => mayLead(row, each.id) && pass.mayHold(row, each.id) && !whyNoNewCopies(each),
    );
    const to = ownerForSuspect(service, able, { row, suspicion, isLast, dealt });
    if (to === undefined) continue;
    yield { row, to: to.id, rule: 'suspect', detail: `it is a suspect in ${crashes} crashes of its workers` };
    dealt.set(crashes, equals.set(to.id, (equals.get(to.id) ?? 0) + 1));
  }
}
