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
  const withRoom = [...pass.cluster.brokers.keys()].filter((id) => mayTakeDetours(pass, id));
  // Prefer the detour of a follower, because a leader's detour would move the leadership twice.
  const movesLeader = ({ row, drops }: QueuedMove): boolean => drops === row.leader;
  const ring = findRing(pass, blocked).sort((a, b) => Number(movesLeader(a)) - Number(movesLeader(b)));
  for (const entry of ring) {
    const via = chooseDetour(pass, entry, withRoom);
    if (via === undefined) continue;
    const detail = `${entry.to} is in a ring of full brokers: it goes by way of ${via}, which costs one more copy`;
    const role = movesLeader(entry) ? 'leader' : 'follower';
    startMove(pass, entry.row, { ...entry, role, from: entry.drops, to: via }, byRule('detour', detail));
    return;
  }
  listWithoutRoom(pass, blocked);
}

function mayTakeDetours(pass: Pass, id: string): boolean {
  const isResponsive = pass.isLive(id) && pass.isHeard(id) && !pass.isLate(id);
  return isResponsive && pass.hasCapacity(id) && whyNoNewLeaders(pass.cluster.brokers.get(id)) === null;
}

/**
 * Returns the broker through which a blocked move can make its detour, if there is one. A broker that the shard
 * is aimed at anyway comes first, and then the one that keeps the shard in the most zones.
 */
function chooseDetour(pass: Pass, entry: QueuedMove, withRoom: readonly string[]): string | undefined {
  const { row, drops } = entry;
  const { brokers } = pass.cluster;
  const staying = row.replicas.filter((id) => id !== drops);
  const aimed = row.aim?.replicas ?? [];
  const zonesWith = (id: string): number => zonesOf([id, ...staying], brokers);
  // The detour must not leave a shard in a single zone if the shard has two now and is to have two.
  const fewestZones = Math.min(2, zonesOf(row.replicas, brokers), zonesOf(aimed, brokers));
  const suits = (id: string): boolean =>
    !row.replicas.includes(id) &&
    !pass.failures(row).some(({ to }) => to === id) &&
    pass.mayHold(row, id) &&
    zonesWith(id) >= fewestZones &&
    lackOfSpace(pass, row, id) === null &&
    pass.stopped.by({ ...entry, to: id }) === undefined;
  const isAimed = (id: string): number => Number(aimed.includes(id));
  return withRoom
    .filter(suits)
    .sort((a, b) => isAimed(b) - isAimed(a) || zonesWith(b) - zonesWith(a) || compareStrings(a, b))[0];
}

function listWithoutRoom(pass: Pass, blocked: readonly QueuedMove[]): void {
  const { brokers, facts } = pass.cluster;
  const why =
    facts.layout?.discarded === true
      ? 'the moves that would free it were discarded'
      : 'no copy can leave it first';
  for (const { row, to } of blocked)
    pass.wait(row, 'no_room', `${to} is at maxShards ${brokers.get(to ?? '')?.maxShards}, and ${why}`);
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
