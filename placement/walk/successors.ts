import { worksOn } from '../model/broker/workers.ts';
import { compareStrings, isSuccessor, splitShard, successorsOf, type Assignment } from '../model/index.ts';
import { compareRanks, successorRank, type Rank } from '../service/index.ts';
import type { Pass } from './pass.ts';
import { portionsOf, type Portion } from './portions.ts';
import type { Service } from './service.ts';

/** How far one pass has come with the shards of a resource's stopping workers. */
interface Crew {
  readonly service: Service;
  /** Who is to get the shards of its stopping workers, the next one last; `null` until the first of them asks. */
  portions: Portion[] | null;
  /** Some portion is left for a later pass, because its worker has too many moves in flight. */
  awaitsSlot: boolean;
  /** No worker is left that could be a successor. */
  isEmpty: boolean;
}

/** Chooses the brokers that take over. */
export class Successors {
  readonly #pass: Pass;
  /** The owners of failing shards. */
  readonly #failing: ReadonlySet<string>;
  /** By resource. */
  readonly #crews = new Map<string, Crew>();

  constructor(pass: Pass) {
    this.#pass = pass;
    this.#failing = new Set(Array.from(pass.cluster.failing.values(), ({ leader }) => leader));
  }

  count({ shard }: Assignment, id: string): void {
    const portion = this.#crewOf(shard).portions?.findLast((each) => each.id === id);
    if (portion !== undefined) portion.left--;
  }

  /** @param hasSlot whether a move to this broker could start now */
  choose(row: Assignment, aim: string | undefined, hasSlot = (_id: string) => true): string | undefined {
    const { brokers } = this.#pass.cluster;
    const crew = this.#crewOf(row.shard);
    const isAimed =
      crew.service.deploy === null &&
      aim !== undefined &&
      isSuccessor(row, aim, brokers) &&
      this.#mayTake(row, aim);
    // Nothing ranks before such an aim, so the other workers need no look.
    if (isAimed && this.#drawbacks(row, aim).every((drawback) => drawback === 0)) return aim;
    if (isAimed || !this.#isLikeAny(row)) return this.#best(row, isAimed ? aim : undefined);
    const portions = (crew.portions ??= this.#portions(row, crew.service));
    for (let next = portions.at(-1); next !== undefined; next = portions.at(-1)) {
      if (next.left > 0 && this.#mayTake(row, next.id)) {
        if (hasSlot(next.id)) return next.id;
        crew.awaitsSlot = true;
      }
      portions.pop();
    }
    return crew.awaitsSlot ? undefined : this.#best(row, undefined);
  }

  /** Whether any worker of the resource could succeed the shard's leader. */
  #isForAnyWorker({ shard, leader, inSync, move }: Assignment): boolean {
    const labels = this.#pass.cluster.brokers.get(leader)?.labels;
    return move === null && inSync.includes(leader) && worksOn(labels, splitShard(shard).resource);
  }

  /** Whether the shard is a stopping worker's, and has the same choice as the others of its resource. */
  #isLikeAny(row: Assignment): boolean {
    const isStopping = this.#pass.cluster.brokers.get(row.leader)?.shutdown === 'stopping';
    const hasNoPast = row.failed === undefined && this.#pass.failures(row).length === 0;
    return isStopping && hasNoPast && row.replicas.length === 1 && this.#isForAnyWorker(row);
  }

  /**
   * Divides all shards of a resource's stopping workers. A worker then passes its shards to few others, and each message
   * of the hand-over carries many of them.
   */
  #portions(row: Assignment, service: Service): Portion[] {
    const pass = this.#pass;
    const { cluster } = pass;
    const ranked = this.#candidates(row).map((id) => ({ id, drawbacks: this.#drawbacks(row, id) }));
    const least = leastOf(ranked.map(({ drawbacks }) => drawbacks));
    const takers = ranked
      .filter(({ drawbacks }) => compareRanks(drawbacks, least) === 0)
      .map(({ id }) => ({
        id,
        weight: cluster.brokers.get(id)?.weight ?? 1,
        has: service.shardsOf(id),
        total: this.#leaderships(id),
        free: Math.min(pass.freeCapacity(id), this.#roomOn(service, id)),
      }));
    const shards = service.workers
      .filter(({ shutdown }) => shutdown === 'stopping')
      .reduce((sum, { id }) => sum + service.shardsOf(id), 0);
    return portionsOf(takers, shards).reverse();
  }

  /** Only a deploy prefers a worker so much that it could pass the bound. */
  #roomOn(service: Service, id: string): number {
    if (service.deploy === null) return Infinity;
    return Math.max(0, service.boundOf(this.#pass.cluster.brokers.get(id)!) - service.shardsOf(id));
  }

  #best(row: Assignment, aim: string | undefined): string | undefined {
    const { brokers } = this.#pass.cluster;
    const load = (id: string): number => this.#leaderships(id) / (brokers.get(id)?.weight ?? 1);
    return this.#candidates(row)
      .map((id) => ({ id, rank: [...this.#drawbacks(row, id), Number(id !== aim), load(id)] }))
      .sort((a, b) => compareRanks(a.rank, b.rank) || compareStrings(a.id, b.id))[0]?.id;
  }

  /** When a whole fleet stops, only the first of its shards looks at each of its workers in vain. */
  #candidates(row: Assignment): string[] {
    const { brokers } = this.#pass.cluster;
    const crew = this.#crewOf(row.shard);
    const isForAny = this.#isForAnyWorker(row);
    if (isForAny && crew.isEmpty) return [];
    const found = successorsOf(row, brokers);
    if (isForAny) crew.isEmpty = found.length === 0;
    return found.filter((id) => this.#mayTake(row, id));
  }

  #mayTake(row: Assignment, id: string): boolean {
    const pass = this.#pass;
    return pass.isHeard(id) && (row.replicas.includes(id) || (pass.mayHold(row, id) && pass.hasCapacity(id)));
  }

  #drawbacks(row: Assignment, id: string): Rank {
    const pass = this.#pass;
    const { service } = this.#crewOf(row.shard);
    return successorRank(pass.cluster.brokers.get(id)!, {
      deploy: service.deploy,
      hasFailedThere: row.failed?.on.includes(id) === true,
      failedMoves: pass.failures(row).find(({ to }) => to === id)?.times ?? 0,
      isLate: pass.isLate(id),
      isFailing: row.failed !== undefined && this.#failing.has(id),
      isFull: this.#roomOn(service, id) === 0,
    });
  }

  #crewOf(shard: string): Crew {
    const { resource } = splitShard(shard);
    let crew = this.#crews.get(resource);
    if (crew === undefined) {
      crew = { service: this.#pass.service(resource), portions: null, awaitsSlot: false, isEmpty: false };
      this.#crews.set(resource, crew);
    }
    return crew;
  }

  #leaderships(id: string): number {
    return this.#pass.cluster.leadershipsOf(id) + this.#pass.gained(null, id);
  }
}

function leastOf(ranks: readonly Rank[]): Rank {
  return ranks.reduce((least, rank) => (compareRanks(rank, least) < 0 ? rank : least), ranks[0] ?? []);
}
