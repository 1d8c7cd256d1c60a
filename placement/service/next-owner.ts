// Chooses the next owner of a shard in every case that no layout decides.
import {
  compareStrings,
  isSuccessor,
  splitShard,
  listSuccessors,
  whyNoNewLeaders,
  type Assignment,
  type Broker,
  type Suspicion,
} from '../model/index.ts';
import { dividePortions, type Portion } from './portions.ts';
import type { Service, ServicePass } from './service.ts';
import { isIndependentOf } from './blame.ts';
import { isInCrashLoop } from './crash.ts';
import type { PassView } from './pass-view.ts';
import { resourcesOf } from './services.ts';
import { isSpare } from './spare.ts';
import { pickBest, compareRanks, successorRank, type Rank } from './tiers.ts';

/**
 * The progress of one pass in dividing the shards of a resource's stopping workers among the other workers.
 */
interface Division {
  readonly service: Service;
  /**
   * The workers that are to get the shards, with the next worker last. It is `null` until the first shard
   * needs a successor.
   */
  portions: Portion[] | null;
  /** Whether a portion is left for a later pass, because its worker has too many moves in flight. */
  awaitsSlot: boolean;
  /** Whether the resource has no worker left that could be a successor. */
  isEmpty: boolean;
}

/**
 * Chooses who takes over from an owner that stops, fails or must be emptied. The successor is another worker,
 * or a broker with a copy in sync.
 */
export class Successors {
  readonly #pass: ServicePass;
  /** The owners of failing shards. */
  readonly #failing: ReadonlySet<string>;
  /** The division of each resource, by the resource's key. */
  readonly #divisions = new Map<string, Division>();

  constructor(pass: ServicePass) {
    this.#pass = pass;
    this.#failing = new Set(Array.from(pass.cluster.failing.values(), ({ leader }) => leader));
  }

  count({ shard }: Assignment, id: string): void {
    const portion = this.#ensureDivision(shard).portions?.findLast((each) => each.id === id);
    if (portion !== undefined) portion.left--;
  }

  /**
   * Returns the broker that should take over the shard, or `undefined` if none can now.
   *
   * @param aim - the leader that the layout wants, if any
   * @param hasSlot - whether a move to this broker could start now
   */
  choose(row: Assignment, aim: string | undefined, hasSlot = (_id: string) => true): string | undefined {
    const { brokers } = this.#pass.cluster;
    const division = this.#ensureDivision(row.shard);
    const isAimed =
      division.service.deploy === null &&
      aim !== undefined &&
      isSuccessor(row, aim, brokers) &&
      this.#mayTake(row, aim);
    // No worker can rank before an aimed leader without drawbacks, so the other workers need not be compared.
    if (isAimed && this.#drawbacks(row, aim).every((drawback) => drawback === 0)) return aim;
    if (isAimed || !this.#isLikeAny(row)) return this.#best(row, isAimed ? aim : undefined);
    const portions = (division.portions ??= this.#portions(row, division.service));
    for (let next = portions.at(-1); next !== undefined; next = portions.at(-1)) {
      if (next.left > 0 && this.#mayTake(row, next.id)) {
        if (hasSlot(next.id)) return next.id;
        division.awaitsSlot = true;
      }
      portions.pop();
    }
    return division.awaitsSlot ? undefined : this.#best(row, undefined);
  }

  /** Whether any worker of the resource could succeed the shard's leader. */
  #isForAnyWorker({ shard, leader, inSync, move }: Assignment): boolean {
    const resources = resourcesOf(this.#pass.cluster.brokers.get(leader));
    return move === null && inSync.includes(leader) && resources.includes(splitShard(shard).resource);
  }

  /**
   * Whether the shard belongs to a stopping worker, and has the same possible successors as every other such
   * shard of its resource.
   */
  #isLikeAny(row: Assignment): boolean {
    const isStopping = this.#pass.cluster.brokers.get(row.leader)?.shutdown === 'stopping';
    const hasNoPast = row.failed === undefined && this.#pass.failures(row).length === 0;
    return isStopping && hasNoPast && row.replicas.length === 1 && this.#isForAnyWorker(row);
  }

  /**
   * Divides all shards of a resource's stopping workers at once. A worker then passes its shards to few other
   * workers, so each message of the hand-over carries many shards.
   */
  #portions(row: Assignment, service: Service): Portion[] {
    const pass = this.#pass;
    const { cluster } = pass;
    const ranked = this.#candidates(row).map((id) => ({ id, drawbacks: this.#drawbacks(row, id) }));
    const least = lowestRank(ranked.map(({ drawbacks }) => drawbacks));
    const takers = ranked
      .filter(({ drawbacks }) => compareRanks(drawbacks, least) === 0)
      .map(({ id }) => ({
        id,
        weight: cluster.brokers.get(id)?.weight ?? 1,
        has: service.shardsOf(id),
        total: this.#leaderships(id),
        free: Math.min(pass.freeCapacity(id), service.quotas.roomOn(id)),
      }));
    const shards = service.workers
      .filter(({ shutdown }) => shutdown === 'stopping')
      .reduce((sum, { id }) => sum + service.shardsOf(id), 0);
    return dividePortions(takers, shards).reverse();
  }

  #best(row: Assignment, aim: string | undefined): string | undefined {
    const { brokers } = this.#pass.cluster;
    const load = (id: string): number => this.#leaderships(id) / (brokers.get(id)?.weight ?? 1);
    return this.#candidates(row)
      .map((id) => ({ id, rank: [...this.#drawbacks(row, id), Number(id !== aim), load(id)] }))
      .sort((a, b) => compareRanks(a.rank, b.rank) || compareStrings(a.id, b.id))[0]?.id;
  }

  /**
   * Returns the brokers that can take over the shard. An empty result is remembered for the resource, so that
   * when a whole fleet stops, only the first shard checks every worker.
   */
  #candidates(row: Assignment): string[] {
    const { brokers } = this.#pass.cluster;
    const division = this.#ensureDivision(row.shard);
    const isForAny = this.#isForAnyWorker(row);
    if (isForAny && division.isEmpty) return [];
    const found = listSuccessors(row, brokers);
    if (isForAny) division.isEmpty = found.length === 0;
    return found.filter((id) => this.#mayTake(row, id));
  }

  #mayTake(row: Assignment, id: string): boolean {
    const pass = this.#pass;
    return pass.isHeard(id) && (row.replicas.includes(id) || (pass.mayHold(row, id) && pass.hasCapacity(id)));
  }

  #drawbacks(row: Assignment, id: string): Rank {
    const pass = this.#pass;
    const { service } = this.#ensureDivision(row.shard);
    const candidate = pass.cluster.brokers.get(id)!;
    const cutOff = pass.reports.links?.cutOff.get(id);
    const isUnchecked = pass.reports.links?.unchecked.has(id) === true;
    const needsLinks =
      (isUnchecked || (candidate.unreachable ?? cutOff) !== undefined) &&
      pass.cluster.resources.get(splitShard(row.shard).resource)?.durable === true;
    return successorRank(candidate, {
      isUnreachable: needsLinks && candidate.unreachable === true,
      copiesCutOff: needsLinks ? row.inSync.filter((copy) => cutOff?.has(copy)).length : 0,
      isUnchecked: needsLinks && isUnchecked,
      deploy: service.deploy,
      hasFailedThere: row.failed?.on.includes(id) === true,
      failedMoves: pass.failures(row).find(({ to }) => to === id)?.times ?? 0,
      isLate: pass.isLate(id),
      isFailing: row.failed !== undefined && this.#failing.has(id),
      isFull: service.quotas.roomOn(id) === 0,
    });
  }

  #ensureDivision(shard: string): Division {
    const { resource } = splitShard(shard);
    let division = this.#divisions.get(resource);
    if (division === undefined) {
      division = { service: this.#pass.service(resource), portions: null, awaitsSlot: false, isEmpty: false };
      this.#divisions.set(resource, division);
    }
    return division;
  }

  #leaderships(id: string): number {
    return this.#pass.cluster.leadershipsOf(id) + this.#pass.gained(null, id);
  }
}

/**
 * Chooses the worker that gets a shard from a worker over its quota. The `takers` are all under their share.
 */
export function ownerForSurplus(service: Service, takers: readonly Broker[]): Broker | undefined {
  return pickBest(takers, (to) => [...successorRank(to, service), service.shardsOf(to.id) / to.weight]);
}

/**
 * Returns the workers of a release on trial that can take a shard. They all have the same tier, so the
 * caller may use the first.
 */
export function ownersForTrial(pass: PassView, untried: readonly Broker[]): Broker[] {
  return untried.filter(
    (worker) => pass.isHeard(worker.id) && whyNoNewLeaders(worker) === null && pass.hasCapacity(worker.id),
  );
}

/** A shard that has been in several crashes. */
interface Suspect {
  readonly row: Assignment;
  readonly suspicion: Suspicion;
  /** Whether this shard has been in more crashes than any other shard, and so is the last suspect. */
  readonly isLast: boolean;
  /** The suspects that this pass has dealt out: by the number of crashes, and then by worker. */
  readonly dealt: ReadonlyMap<number, ReadonlyMap<string, number>>;
}

/** Chooses the worker for a suspect shard: the worker whose crash would reveal most, and cost least. */
export function ownerForSuspect(
  service: Service,
  able: readonly Broker[],
  { row, suspicion, isLast, dealt }: Suspect,
): Broker | undefined {
  const { crashes, independent } = suspicion;
  // A shard on its way to a trial goes on if only workers in a crash loop could have it instead. They may crash before each
  // hand-over ends, and then a hotfix would never be tried.
  const trial = able.find(({ id, untried }) => untried === true && id === row.move?.to);
  if (trial !== undefined && able.every((each) => each.untried === true || isInCrashLoop(each))) return trial;
  return pickBest(able, (worker) => [
    Number(worker.untried === true),
    // Prefer an empty spare. The spare counts as empty even if the suspect's own row still names it as the
    // leader.
    Number(!isSpare(worker, 'trying') || service.shardsOf(worker.id) > Number(row.leader === worker.id)),
    // Avoid a damped worker while all crashes so far may have been the fault of one machine.
    Number(worker.damping !== undefined && independent < 2),
    Number(isLast && !isIndependentOf(suspicion, worker)),
    [...dealt].filter(([others, counts]) => others > crashes && counts.has(worker.id)).length,
    dealt.get(crashes)?.get(worker.id) ?? 0,
    service.shardsOf(worker.id),
  ]);
}

/**
 * Chooses the next owner of a shard that its worker has given up. This runs outside a pass. Among equal
 * workers it takes the next by id, so a shard that fails on several workers does not swing between two.
 */
export function ownerForGivenUp(row: Assignment, brokers: ReadonlyMap<string, Broker>): string | undefined {
  return pickBest(listSuccessors(row, brokers).sort(), (id) => [
    ...successorRank(brokers.get(id)!, { deploy: null }),
    Number(id < row.leader),
  ]);
}

function lowestRank(ranks: readonly Rank[]): Rank {
  return ranks.reduce((least, rank) => (compareRanks(rank, least) < 0 ? rank : least), ranks[0] ?? []);
}
