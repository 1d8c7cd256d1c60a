import { worksOn } from '../model/broker/workers.ts';
import {
  compareStrings,
  deployAmong,
  isReplacedBy,
  isSuccessor,
  splitShard,
  successorsOf,
  whyNoNewLeaders,
  type Assignment,
  type Broker,
  type Deploy,
} from '../model/index.ts';
import type { Pass } from './pass.ts';
import { portionsOf, type Portion } from './portions.ts';

/** What one pass knows about the workers of a resource. */
interface Crew {
  readonly workers: readonly Broker[];
  readonly deploy: Deploy | null;
  /** Who is to get the shards of its stopping workers, the next one last; `null` until the first of them asks. */
  portions: Portion[] | null;
  /** By worker: the shards of this resource that the pass has given to it. */
  readonly given: Map<string, number>;
  /** Some portion is left for a later pass, because its worker has too many moves in flight. */
  awaitsSlot: boolean;
  /** No worker is left that could be a successor. */
  isEmpty: boolean;
}

/** Chooses the brokers that take over, and counts what this pass has given to each. */
export class Successors {
  readonly #pass: Pass;
  readonly #given = new Map<string, number>();
  /** By resource. */
  readonly #crews = new Map<string, Crew>();

  constructor(pass: Pass) {
    this.#pass = pass;
  }

  count({ shard }: Assignment, id: string): void {
    this.#given.set(id, (this.#given.get(id) ?? 0) + 1);
    const { given, portions } = this.#crewOf(shard);
    given.set(id, (given.get(id) ?? 0) + 1);
    const portion = portions?.findLast((each) => each.id === id);
    if (portion !== undefined) portion.left--;
  }

  /** @param hasSlot whether a move to this broker could start now */
  choose(row: Assignment, aim: string | undefined, hasSlot = (_id: string) => true): string | undefined {
    const { brokers } = this.#pass.cluster;
    const crew = this.#crewOf(row.shard);
    const isAimed =
      crew.deploy === null && aim !== undefined && isSuccessor(row, aim, brokers) && this.#mayTake(row, aim);
    // Nothing ranks before such an aim, so the other workers need no look.
    if (isAimed && this.#drawbacks(row, aim).every((drawback) => drawback === 0)) return aim;
    if (isAimed || !this.#isLikeAny(row)) return this.#best(row, isAimed ? aim : undefined);
    const portions = (crew.portions ??= this.#portions(row, crew));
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
  #portions(row: Assignment, crew: Crew): Portion[] {
    const pass = this.#pass;
    const { cluster } = pass;
    const { resource } = splitShard(row.shard);
    const ranked = this.#candidates(row).map((id) => ({ id, drawbacks: this.#drawbacks(row, id) }));
    const least = leastOf(ranked.map(({ drawbacks }) => drawbacks));
    const takers = ranked
      .filter(({ drawbacks }) => compareRanks(drawbacks, least) === 0)
      .map(({ id }) => ({
        id,
        weight: cluster.brokers.get(id)?.weight ?? 1,
        has: cluster.leadershipsIn(resource, id) + (crew.given.get(id) ?? 0),
        total: this.#leaderships(id),
        free: pass.freeCapacity(id),
      }));
    const shards = crew.workers
      .filter(({ shutdown }) => shutdown === 'stopping')
      .reduce((sum, { id }) => sum + cluster.leadershipsIn(resource, id), 0);
    const given = [...crew.given.values()].reduce((sum, count) => sum + count, 0);
    return portionsOf(takers, Math.max(0, shards - given)).reverse();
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

  /** What speaks against a broker, the weightiest first. */
  #drawbacks(row: Assignment, id: string): number[] {
    const pass = this.#pass;
    const broker = pass.cluster.brokers.get(id);
    return [
      Number(row.failed?.on.includes(id) === true),
      pass.failures(row).find(({ to }) => to === id)?.times ?? 0,
      Number(pass.isLate(id)),
      // A failover would give the shard to a cordoned or damped broker too, if no other has it.
      Number(whyNoNewLeaders(broker) !== null),
      Number(isReplacedBy(this.#crewOf(row.shard).deploy, broker)),
    ];
  }

  #crewOf(shard: string): Crew {
    const { cluster, nowMs } = this.#pass;
    const { resource } = splitShard(shard);
    let crew = this.#crews.get(resource);
    if (crew === undefined) {
      const workers = [...cluster.brokers.values()].filter(({ labels }) => worksOn(labels, resource));
      crew = {
        workers,
        deploy: deployAmong(workers, nowMs),
        portions: null,
        given: new Map(),
        awaitsSlot: false,
        isEmpty: false,
      };
      this.#crews.set(resource, crew);
    }
    return crew;
  }

  #leaderships(id: string): number {
    return this.#pass.cluster.leadershipsOf(id) + (this.#given.get(id) ?? 0);
  }
}

type Rank = readonly number[];

function compareRanks(a: Rank, b: Rank): number {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0);
}

function leastOf(ranks: readonly Rank[]): Rank {
  return ranks.reduce((least, rank) => (compareRanks(rank, least) < 0 ? rank : least), ranks[0] ?? []);
}
