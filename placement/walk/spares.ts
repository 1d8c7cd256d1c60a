import { isSound, isSpare } from '../service/index.ts';
import { handOver } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import { Successors } from './successors.ts';

/** Hands over the shards of the workers that are about to try a parked shard. */
export function emptySpares(pass: Pass): void {
  const { workersOf, brokers } = pass.cluster;
  for (const [resource, workers] of workersOf) {
    const spares = workers.filter((worker) => isSpare(worker, 'emptying'));
    if (spares.length === 0) continue;
    const successors = new Successors(pass);
    for (const row of pass.service(resource).movable()) {
      if (pass.ephemeralSlots.isSpent) return;
      if (!spares.some(({ id }) => id === row.leader)) continue;
      const to = successors.choose(row, undefined);
      if (to === undefined || !isSound(brokers.get(to)!)) continue;
      const why = byRule('suspect', `${row.leader} makes room to try a parked shard`);
      handOver(pass, row, { to, reason: 'balance' }, why);
    }
  }
}
