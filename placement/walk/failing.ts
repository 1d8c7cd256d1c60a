import { compareShards, failsEverywhere } from '../model/index.ts';
import { handOver } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import { Successors } from './successors.ts';

/**
 * Starts to hand over the shards whose handler keeps failing, each to a worker on which it has not failed. Nobody serves
 * them, so no pause, approval or settle time holds these moves back.
 */
export function handOverFailing(pass: Pass): void {
  const { cluster, reports, written } = pass;
  const successors = new Successors(pass);
  for (const row of [...cluster.failing.values()].sort((a, b) => compareShards(a.shard, b.shard))) {
    const { shard, leader: from, failed } = row;
    if (pass.ephemeralSlots.isSpent) return;
    if (row.move !== null || written.has(shard) || !pass.isHeard(from)) continue;
    const mayLeave = reports.mayLeave?.has(shard) ?? !failsEverywhere(row, (id) => pass.serves(id));
    const to = mayLeave ? successors.choose(row, undefined) : undefined;
    // Its failure would count against a release on trial.
    if (to === undefined || failed?.on.includes(to) === true || cluster.brokers.get(to)?.untried === true) {
      const detail = `its handler has failed on ${failed?.on.join(', ')}, and no other worker is likely to do better`;
      pass.wait(row, 'handler_failed', `${detail}, so it stays on ${from}`);
    } else {
      const why = byRule('handler_failed', `its handler keeps failing on ${from}`);
      handOver(pass, row, { to, reason: 'failover' }, why);
    }
  }
}
