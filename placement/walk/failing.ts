import { compareShards, failsEverywhere, splitShard } from '../model/index.ts';
import { startMove } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import { Successors } from './successors.ts';

/**
 * Starts to hand over the shards whose handler keeps failing, each to a worker on which it has not failed. Nobody serves
 * them, so no pause, approval or settle time holds these moves back.
 */
export function handOverFailing(pass: Pass): void {
  const { cluster, ephemeralSlots, written } = pass;
  const successors = new Successors(pass);
  for (const row of [...cluster.failing.values()].sort((a, b) => compareShards(a.shard, b.shard))) {
    const { shard, leader: from, failed } = row;
    if (ephemeralSlots.isSpent) return;
    if (row.move !== null || written.has(shard) || !pass.isHeard(from)) continue;
    const to = failsEverywhere(row, (id) => pass.serves(id)) ? undefined : successors.choose(row, undefined);
    if (to === undefined || failed?.on.includes(to) === true) {
      pass.wait(
        row,
        'handler_failed',
        `its handler has failed on ${failed?.on.join(', ')}, so it stays on ${from}`,
      );
    } else if (ephemeralSlots.allows(splitShard(shard).resource, { copied: false, from, to })) {
      successors.count(row, to);
      const drops = row.replicas.includes(to) ? null : from;
      const move = { role: 'leader', from, to, drops, copied: false, reason: 'failover' } as const;
      startMove(pass, row, move, byRule('handler_failed', `its handler keeps failing on ${from}`));
    }
  }
}
