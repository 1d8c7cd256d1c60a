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
  /** No worker can take a shard. */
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
    const portion = this.#crewOf(shard).portions?.findLast((each) => each.id === id);
    if (portion !== undefined) portion.left--;
  }

  choose(row: Assignment, aim: string | undefined): string | undefined {
    const { brokers } = this.#pass.cluster;
    const crew = this.#crewOf(row.shard);
    const isAimed =
      crew.deploy === null && aim !== undefined && isSuccessor(row, aim, brokers) && this.#mayTake(row, aim);
    // Nothing ranks before such an aim, so the other workers need no look.
    if (isAimed && this.#drawbacks(row, aim).every((drawback) => drawback === 0)) return aim;
    if (isAimed || !this.#isLikeAny(row)) return this.#best(row, isAimed ? aim : undefined);
    const portions = (crew.portions ??= this.#portions(row, crew));
    if (crew.isEmpty) return undefined;
    for (let next = portions.at(-1); next !== undefined; next = portions.at(-1)) {
      if (next.left > 0 && this.#mayTake(row, next.id)) return next.id;
      portions.pop();
    }
    return this.#best(row, undefined);
  }

  /** Whether the shard is a stopping worker's, and has the same choice as the others of its resource. */
  #isLikeAny(row: Assignment): boolean {
    const leader = this.#pass.cluster.brokers.get(row.leader);
    const isPlain = row.move === null && row.replicas.length === 1 && row.inSync.includes(row.leader);
    const hasNoPast = row.failed === undefined && this.#pass.failures(row).length === 0;
    const { resource } = splitShard(row.shard);
    return isPlain && hasNoPast && leader?.shutdown === 'stopping' && worksOn(leader.labels, resource);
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
    crew.isEmpty = ranked.length === 0;
    const least = leastOf(ranked.map(({ drawbacks }) => drawbacks));
    const takers = ranked
      .filter(({ drawbacks }) => compareRanks(drawbacks, least) === 0)
      .map(({ id }) => ({
        id,
        weight: cluster.brokers.get(id)?.weight ?? 1,
        has: cluster.leadershipsIn(resource, id),
        total: this.#leaderships(id),
        free: pass.freeCapacity(id),
      }));
    const shards = crew.workers
      .filter(({ shutdown }) => shutdown === 'stopping')
      .reduce((sum, { id }) => sum + cluster.leadershipsIn(resource, id), 0);
    return portionsOf(takers, shards).reverse();
  }

  #best(row: Assignment, aim: string | undefined): string | undefined {
    const { brokers } = this.#pass.cluster;
    const load = (id: string): number => this.#leaderships(id) / (brokers.get(id)?.weight ?? 1);
    return this.#candidates(row)
      .map((id) => ({ id, rank: [...this.#drawbacks(row, id), Number(id !== aim), load(id)] }))
      .sort((a, b) => compareRanks(a.rank, b.rank) || compareStrings(a.id, b.id))[0]?.id;
  }

  #candidates(row: Assignment): string[] {
    return successorsOf(row, this.#pass.cluster.brokers).filter((id) => this.#mayTake(row, id));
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
      crew = { workers, deploy: deployAmong(workers, nowMs), portions: null, isEmpty: false };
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
