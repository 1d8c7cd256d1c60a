import {
  compareStrings,
  hasWorkerLabel,
  SHUTDOWN_HANDOVERS,
  splitShard,
  type AimRow,
  type Assignment,
} from '../model/index.ts';
import { ANY_OWNER } from './cluster.ts';
import { handOver } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import { Successors } from '../service/index.ts';
import { waitsForSaves } from './saves.ts';

/** Workers divide their shards evenly by themselves. Brokers have few successors to choose from, so they follow a layout. */
type Stopping = 'workers' | 'brokers';

/**
 * Starts to hand over the leaderships of stopping brokers. Those processes end soon whatever the cluster
 * does. So no pause, approval or settle time delays these moves, and they do not count against
 * `maxConcurrentHandovers`.
 *
 * @param aims The aims of a layout that this pass has made.
 */
export function handOverForShutdown(pass: Pass, of: Stopping, aims: readonly AimRow[] = []): void {
  const { cluster } = pass;
  if (!cluster.brokers.values().some(({ shutdown }) => shutdown === 'stopping')) return;
  const aimedAt = new Map(aims.map(({ shard, leader }) => [shard, leader]));
  const successors = new Successors(pass);
  for (const row of rowsInTurn(pass, of)) {
    const { shard, leader: from } = row;
    const mayStart = (to: string): boolean =>
      cluster.hasOwnPace(shard)
        ? pass.ephemeralSlots.allows(splitShard(shard).resource, {
            copied: false,
            from,
            to,
            reason: 'shutdown',
          })
        : pass.slots.handovers < SHUTDOWN_HANDOVERS;
    if (!mayStart(from) || waitsForSaves(pass, row)) continue;
    const to = successors.choose(row, aimedAt.get(shard) ?? row.aim?.leader, mayStart);
    if (to === undefined || !mayStart(to)) continue;
    const dueAtMs = pass.service(splitShard(shard).resource).verdictDueAtMs;
    if (pass.nowMs < dueAtMs && cluster.brokers.get(to)?.untried !== true) {
      pass.wakeAt(dueAtMs);
      continue;
    }
    successors.count(row, to);
    const why = row.replicas.includes(to) ? 'has a copy in sync' : 'works on the same resource';
    handOver(
      pass,
      row,
      { to, reason: 'shutdown' },
      byRule('shutdown', `${from} is stopping, and ${to} ${why}`),
    );
  }
}

/**
 * Yields the rows of stopping brokers that can start a hand-over. The rows of one worker come together, so
 * that the worker gets and sends few messages. Once the pass has started enough moves, the rows of further
 * workers are not read.
 */
function* rowsInTurn(pass: Pass, of: Stopping): Generator<Assignment> {
  const { cluster, written } = pass;
  const mayStart = ({ shard, leader, state }: Assignment): boolean =>
    state === 'active' && !written.has(shard) && pass.isHeard(leader);
  for (const [owner, rows] of [...cluster.ofStopping].sort(([a], [b]) => compareStrings(a, b))) {
    if (hasWorkerLabel(cluster.brokers.get(owner)?.labels) !== (of === 'workers')) continue;
    if (owner !== ANY_OWNER && pass.ephemeralSlots.isSpent) return;
    yield* [...rows.values()]
      .filter(mayStart)
      .map((row) => ({ row, place: splitShard(row.shard) }))
      .sort(({ place: a }, { place: b }) => compareStrings(a.resource, b.resource) || a.number - b.number)
      .map(({ row }) => row);
  }
}
