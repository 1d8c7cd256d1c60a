import {
  compareStrings,
  isSuccessor,
  SHUTDOWN_HANDOVERS,
  splitShard,
  successorsOf,
  whyNoNewLeaders,
  type AimRow,
  type Assignment,
} from '../model/index.ts';
import { worksOn } from '../model/broker/workers.ts';
import { startMove } from './moves.ts';
import { byRule, type Pass } from './pass.ts';

/**
 * Starts to hand over the leaderships of stopping brokers. Their processes end soon whatever the cluster does, so no
 * pause, approval or settle time holds these moves back, and they do not count against `maxConcurrentHandovers`.
 *
 * @param aims The aims of a layout that this pass has made.
 */
export function handOverForShutdown(pass: Pass, aims: readonly AimRow[]): void {
  const { cluster } = pass;
  if (![...cluster.brokers.values()].some(({ shutdown }) => shutdown === 'stopping')) return;
  const aimedAt = new Map(aims.map(({ shard, leader }) => [shard, leader]));
  const successors = new Successors(pass);
  for (const row of rowsInTurn(pass)) {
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
    if (!mayStart(from)) continue;
    const to = successors.choose(row, aimedAt.get(shard) ?? row.aim?.leader);
    if (to === undefined || !mayStart(to)) continue;
    successors.count(to);
    const hasCopy = row.replicas.includes(to);
    const move = {
      role: 'leader',
      from,
      to,
      drops: hasCopy ? null : from,
      copied: false,
      reason: 'shutdown',
    } as const;
    const why = hasCopy ? 'has a copy in sync' : 'works on the same resource';
    startMove(pass, row, move, byRule('shutdown', `${from} is stopping, and ${to} ${why}`));
  }
}

/**
 * Returns the rows that can start a hand-over. Those of one worker come together, so that it gets few messages and
 * answers with few.
 */
function rowsInTurn(pass: Pass): Assignment[] {
  const { cluster, written } = pass;
  return [...cluster.ofStopping.values()]
    .filter(({ shard, leader, state }) => state === 'active' && !written.has(shard) && pass.isHeard(leader))
    .map((row) => ({ row, group: cluster.hasOwnPace(row.shard) ? row.leader : '', ...splitShard(row.shard) }))
    .sort(
      (a, b) =>
        compareStrings(a.group, b.group) || compareStrings(a.resource, b.resource) || a.number - b.number,
    )
    .map(({ row }) => row);
}

/** Chooses the brokers that take over, and counts what this pass has given to each. */
class Successors {
  readonly #pass: Pass;
  readonly #given = new Map<string, number>();
  /** The resources for which no worker is left. */
  readonly #withoutWorker = new Set<string>();

  constructor(pass: Pass) {
    this.#pass = pass;
  }

  count(id: string): void {
    this.#given.set(id, (this.#given.get(id) ?? 0) + 1);
  }

  choose(row: Assignment, aim: string | undefined): string | undefined {
    const pass = this.#pass;
    const { brokers } = pass.cluster;
    const mayTake = (id: string): boolean =>
      pass.isHeard(id) && (row.replicas.includes(id) || (pass.mayHold(row, id) && pass.hasCapacity(id)));
    const failed = (id: string): number => pass.failures(row).find(({ to }) => to === id)?.times ?? 0;
    // A failover would give the shard to a cordoned or damped broker too, if no other has it.
    const isLastChoice = (id: string): boolean => whyNoNewLeaders(brokers.get(id)) !== null;
    // Nothing ranks before such an aim, so the other workers need no look.
    const isIdeal = (id: string): boolean => failed(id) === 0 && !pass.isLate(id) && !isLastChoice(id);
    if (aim !== undefined && isSuccessor(row, aim, brokers) && mayTake(aim) && isIdeal(aim)) return aim;
    return this.#all(row)
      .filter(mayTake)
      .sort(
        (a, b) =>
          failed(a) - failed(b) ||
          Number(pass.isLate(a)) - Number(pass.isLate(b)) ||
          Number(isLastChoice(a)) - Number(isLastChoice(b)) ||
          Number(b === aim) - Number(a === aim) ||
          this.#load(a) - this.#load(b) ||
          compareStrings(a, b),
      )[0];
  }

  /** When a whole fleet stops, each of its shards would look at each of its workers in vain. */
  #all(row: Assignment): string[] {
    const { brokers } = this.#pass.cluster;
    const { resource } = splitShard(row.shard);
    const isAsAny =
      row.move === null &&
      row.inSync.includes(row.leader) &&
      worksOn(brokers.get(row.leader)?.labels, resource);
    if (isAsAny && this.#withoutWorker.has(resource)) return [];
    const found = successorsOf(row, brokers);
    if (isAsAny && found.length === 0) this.#withoutWorker.add(resource);
    return found;
  }

  #load(id: string): number {
    const { cluster } = this.#pass;
    return (cluster.leadershipsOf(id) + (this.#given.get(id) ?? 0)) / (cluster.brokers.get(id)?.weight ?? 1);
  }
}
