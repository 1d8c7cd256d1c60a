import {
  afterMove,
  compareShards,
  compareStrings,
  SHUTDOWN_HANDOVERS,
  successorsOf,
  whyNoNewLeaders,
  type AimRow,
  type Assignment,
} from '../model/index.ts';
import { startMove } from './moves.ts';
import { byRule, type Pass } from './pass.ts';

/**
 * Starts to hand over the leaderships of stopping brokers. Their processes end soon whatever the cluster does, so no
 * pause, approval or settle time holds these moves back, and they do not count against `maxConcurrentHandovers`.
 *
 * @param aims The aims of a layout that this pass has made.
 */
export function handOverForShutdown(pass: Pass, aims: readonly AimRow[]): void {
  const { brokers, assignments } = pass.cluster;
  const stopping = new Set(
    [...brokers.keys()].filter((id) => brokers.get(id)?.shutdown === 'stopping' && pass.isHeard(id)),
  );
  if (stopping.size === 0 || pass.slots.handovers >= SHUTDOWN_HANDOVERS) return;
  const led = new Map<string, number>();
  const count = (id: string): unknown => led.set(id, (led.get(id) ?? 0) + 1);
  const rows: Assignment[] = [];
  for (const row of assignments.values()) {
    count(row.move === null ? row.leader : afterMove(row).leader);
    if (stopping.has(row.leader) && row.state === 'active' && !pass.written.has(row.shard)) rows.push(row);
  }
  const aimedAt = new Map(aims.map(({ shard, leader }) => [shard, leader]));
  const load = (id: string): number => (led.get(id) ?? 0) / (brokers.get(id)?.weight ?? 1);
  // A failover would give the shard to a cordoned or damped broker too, if no other has it.
  const isLastChoice = (id: string): boolean => whyNoNewLeaders(brokers.get(id)) !== null;
  for (const row of rows.sort((a, b) => compareShards(a.shard, b.shard))) {
    if (pass.slots.handovers >= SHUTDOWN_HANDOVERS) return;
    const aim = aimedAt.get(row.shard) ?? row.aim?.leader;
    const failed = (id: string): number => pass.failures(row).find(({ to }) => to === id)?.times ?? 0;
    const [to] = successorsOf(row, brokers)
      .filter((id) => pass.isHeard(id))
      .filter((id) => row.replicas.includes(id) || (pass.mayHold(row, id) && pass.hasCapacity(id)))
      .sort(
        (a, b) =>
          failed(a) - failed(b) ||
          Number(pass.isLate(a)) - Number(pass.isLate(b)) ||
          Number(isLastChoice(a)) - Number(isLastChoice(b)) ||
          Number(b === aim) - Number(a === aim) ||
          load(a) - load(b) ||
          compareStrings(a, b),
      );
    if (to === undefined) continue;
    count(to);
    const hasCopy = row.replicas.includes(to);
    const move = {
      role: 'leader',
      from: row.leader,
      to,
      drops: hasCopy ? null : row.leader,
      copied: false,
      reason: 'shutdown',
    } as const;
    const why = hasCopy ? 'has a copy in sync' : 'works on the same resource';
    startMove(pass, row, move, byRule('shutdown', `${row.leader} is stopping, and ${to} ${why}`));
  }
}
