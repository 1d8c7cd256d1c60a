import { compareStrings, whyNoNewLeaders, zonesOf } from '../model/index.ts';
import { startMove } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import type { QueuedMove, MoveQueue } from './queue.ts';
import { lackOfSpace } from './space.ts';

/**
 * Handles the moves to full brokers once nothing else is moving. If those moves wait for each other in a
 * ring, one shard takes a detour through a broker with free capacity, which costs one more copy. Otherwise
 * the moves are listed as waiting.
 */
export function resolveFull(pass: Pass, blocked: readonly QueuedMove[]): void {
  const { brokers } = pass.cluster;
  const free = [...brokers.keys()].filter(
    (id) =>
      pass.isLive(id) &&
      pass.isHeard(id) &&
      !pass.isLate(id) &&
      pass.hasCapacity(id) &&
      whyNoNewLeaders(brokers.get(id)) === null,
  );
  // Prefer the detour of a follower, because a leader's detour would move the leadership twice.
  const leads = ({ row, drops }: QueuedMove): number => Number(drops === row.leader);
  for (const entry of findRing(pass, blocked).sort((a, b) => leads(a) - leads(b))) {
    const { row, drops } = entry;
    const zones = (id: string): number =>
      zonesOf([id, ...row.replicas.filter((one) => one !== drops)], brokers);
    const aimed = row.aim?.replicas ?? [];
    const fewestZones = Math.min(2, zonesOf(row.replicas, brokers), zonesOf(aimed, brokers));
    const stays = (id: string): number => Number(aimed.includes(id));
    const [via] = free
      .filter((id) => !row.replicas.includes(id) && !pass.failures(row).some(({ to }) => to === id))
      .filter(
        (id) => pass.mayHold(row, id) && zones(id) >= fewestZones && lackOfSpace(pass, row, id) === null,
      )
      .filter((to) => pass.stopped.by({ ...entry, to }) === undefined)
      .sort((a, b) => stays(b) - stays(a) || zones(b) - zones(a) || compareStrings(a, b));
    if (via === undefined) continue;
    const detail = `${entry.to} is in a ring of full brokers: it goes by way of ${via}, which costs one more copy`;
    const role = drops === row.leader ? 'leader' : 'follower';
    startMove(pass, row, { ...entry, role, from: drops, to: via }, byRule('detour', detail));
    return;
  }
  for (const { row, to } of blocked) {
    const until =
      pass.cluster.facts.layout?.discarded === true
        ? 'the moves that would free it were discarded'
        : 'no copy can leave it first';
    pass.wait(row, 'no_room', `${to} is at maxShards ${brokers.get(to ?? '')?.maxShards}, and ${until}`);
  }
}

/**
 * Finds a ring among the blocked moves, in which each move waits for the next move to free its destination.
 * Returns an empty list if there is no ring.
 */
function findRing({ cluster }: Pass, blocked: readonly QueuedMove[]): QueuedMove[] {
  // Only a broker that is exactly at its cap can be part of a ring. A broker above its cap is still full
  // after one copy has left.
  let open = blocked.filter(
    ({ drops }) => drops !== null && cluster.copiesOn(drops) === cluster.brokers.get(drops)?.maxShards,
  );
  let leaving: Map<string | null, QueuedMove>;
  for (;;) {
    const from = (leaving = new Map(open.map((entry) => [entry.drops, entry])));
    if (open.every(({ to }) => from.has(to))) break;
    open = open.filter(({ to }) => from.has(to));
  }
  const path: QueuedMove[] = [];
  for (let next = open[0]; next !== undefined; next = leaving.get(next.to)) {
    if (path.includes(next)) return path.slice(path.indexOf(next));
    path.push(next);
  }
  return [];
}

/**
 * Prevents deadlocks among full brokers. If some moves form a ring, the last free place in that ring must go
 * to a move of the ring.
 */
export class OpenRings {
  readonly #pass: Pass;
  readonly #queue: MoveQueue;
  /**
   * For each broker, the moves that take a copy off that broker. The map is built on demand, because few
   * passes need it.
   */
  #leaving: Map<string | null, QueuedMove[]> | undefined;

  constructor(pass: Pass, queue: MoveQueue) {
    this.#pass = pass;
    this.#queue = queue;
  }

  /**
   * Returns the moves that would need a detour if the given move took the last free place of its destination.
   */
  shutOutBy({ to, drops, adds }: QueuedMove): QueuedMove[] {
    if (to === null || !adds || this.#pass.freeCapacity(to) !== 1) return [];
    const full = new Set([to]);
    const closing: QueuedMove[] = [];
    for (const id of full) {
      for (const next of this.#movesOff(id)) {
        if (next.to === null || !next.adds || next.to === drops) return [];
        if (next.to === to) closing.push(next);
        else if (this.#pass.hasCapacity(next.to)) return [];
        full.add(next.to);
      }
    }
    return closing;
  }

  #movesOff(id: string): readonly QueuedMove[] {
    if (this.#leaving === undefined) {
      this.#leaving = new Map([...this.#pass.cluster.brokers.keys()].map((each) => [each, []]));
      for (const entry of Object.values(this.#queue.lanes).flat())
        this.#leaving.get(entry.drops)?.push(entry);
    }
    const { written } = this.#pass;
    return (this.#leaving.get(id) ?? []).filter(({ row }) =>
      (written.get(row.shard) ?? row).replicas.includes(id),
    );
  }
}
