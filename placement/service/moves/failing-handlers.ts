import { compareShards, failsEverywhere } from '../../model/index.ts';
import { Successors } from '../next-owner.ts';
import type { ServiceMove } from '../pass-view.ts';
import type { ServicePass } from '../service.ts';
import { resourcesOf } from '../services.ts';
import { isTrusted } from '../tiers.ts';

/**
 * Yields a hand-over for each shard whose handler keeps failing, to a worker on which the shard has not
 * failed. Nobody serves these shards, so no pause, approval or settle time delays the moves.
 */
export function* failingMoves(pass: ServicePass): Iterable<ServiceMove> {
  const { cluster, reports, written } = pass;
  const successors = new Successors(pass);
  for (const row of [...cluster.failing.values()].sort((a, b) => compareShards(a.shard, b.shard))) {
    const { shard, leader: from, failed } = row;
    if (pass.ephemeralSlots.isSpent) return;
    if (row.move !== null || written.has(shard) || !pass.isHeard(from)) continue;
    const mayLeave = reports.mayLeave?.has(shard) ?? !failsEverywhere(row, (id) => pass.serves(id));
    const to = mayLeave ? successors.choose(row, undefined) : undefined;
    // The shard does not go to a release on trial, because its failure would count against that release.
    if (to === undefined || failed?.on.includes(to) === true || cluster.brokers.get(to)?.untried === true) {
      const detail = `its handler has failed on ${failed?.on.join(', ')}, and no other worker is likely to do better`;
      pass.wait(row, 'handler_failed', `${detail}, so it stays on ${from}`);
    } else {
      yield { row, to, rule: 'handler_failed', detail: `its handler keeps failing on ${from}` };
    }
  }
}

/**
 * Yields a hand-over for each shard of a worker that cannot load keys, or that nobody has ever reached. The callers of
 * these shards fail, so no pause, approval or settle time delays the moves.
 */
export function* movesOffFailingWorkers(pass: ServicePass): Iterable<ServiceMove> {
  const { cannotLoad = [], neverReached = [] } = pass.reports;
  for (const [resource, workers] of cannotLoad)
    yield* movesOff(pass, resource, workers, 'cannot load keys, and other workers can');
  for (const worker of neverReached)
    for (const resource of resourcesOf(pass.cluster.brokers.get(worker)))
      if (pass.cluster.resources.has(resource))
        yield* movesOff(pass, resource, [worker], 'has never been reached by another worker');
}

function* movesOff(
  pass: ServicePass,
  resource: string,
  workers: readonly string[],
  why: string,
): Iterable<ServiceMove> {
  const successors = new Successors(pass);
  for (const row of pass.service(resource).movable()) {
    if (pass.ephemeralSlots.isSpent) return;
    if (!workers.includes(row.leader)) continue;
    const to = successors.choose(row, undefined);
    if (to === undefined || !isTrusted(pass.cluster.brokers.get(to)!)) continue;
    yield { row, to, rule: 'handler_failed', detail: `${row.leader} ${why}` };
  }
}
