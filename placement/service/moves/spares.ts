import { Successors } from '../next-owner.ts';
import type { ServiceMove } from '../pass-view.ts';
import type { ServicePass } from '../service.ts';
import { isSpare } from '../spare.ts';
import { isTrusted } from '../tiers.ts';

/** Yields the hand-overs that empty a spare, which is a worker that is about to try a parked shard. */
export function* spareMoves(pass: ServicePass): Iterable<ServiceMove> {
  const { workersOf, brokers } = pass.cluster;
  for (const [resource, workers] of workersOf) {
    const spares = workers.filter((worker) => isSpare(worker, 'emptying'));
    if (spares.length === 0) continue;
    const successors = new Successors(pass);
    for (const row of pass.service(resource).movable()) {
      if (pass.ephemeralSlots.isSpent) return;
      if (!spares.some(({ id }) => id === row.leader)) continue;
      const to = successors.choose(row, undefined);
      if (to === undefined || !isTrusted(brokers.get(to)!)) continue;
      yield { row, to, rule: 'suspect', detail: `${row.leader} makes room to try a parked shard` };
    }
  }
}
