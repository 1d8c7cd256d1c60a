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
  type Deploy,
} from '../model/index.ts';
import type { Pass } from './pass.ts';

/** Chooses the brokers that take over, and counts what this pass has given to each. */
export class Successors {
  readonly #pass: Pass;
  readonly #given = new Map<string, number>();
  /** The resources for which no worker is left. */
  readonly #withoutWorker = new Set<string>();

  /** By resource. */
  readonly #deploys = new Map<string, Deploy | null>();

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
    const hasFailed = (id: string): boolean => row.failed?.on.includes(id) === true;
    const deploy = this.#deployOf(row);
    const isReplaced = (id: string): boolean => isReplacedBy(deploy, brokers.get(id));
    // Nothing ranks before such an aim, so the other workers need no look.
    const isIdeal = (id: string): boolean =>
      deploy === null && !hasFailed(id) && failed(id) === 0 && !pass.isLate(id) && !isLastChoice(id);
    if (aim !== undefined && isSuccessor(row, aim, brokers) && mayTake(aim) && isIdeal(aim)) return aim;
    return this.#all(row)
      .filter(mayTake)
      .sort(
        (a, b) =>
          Number(hasFailed(a)) - Number(hasFailed(b)) ||
          failed(a) - failed(b) ||
          Number(pass.isLate(a)) - Number(pass.isLate(b)) ||
          Number(isLastChoice(a)) - Number(isLastChoice(b)) ||
          Number(isReplaced(a)) - Number(isReplaced(b)) ||
          Number(deploy === null) * (Number(b === aim) - Number(a === aim)) ||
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

  #deployOf({ shard }: Assignment): Deploy | null {
    const { cluster, nowMs } = this.#pass;
    const { resource } = splitShard(shard);
    if (!this.#deploys.has(resource)) {
      const workers = [...cluster.brokers.values()].filter(({ labels }) => worksOn(labels, resource));
      this.#deploys.set(resource, deployAmong(workers, nowMs));
    }
    return this.#deploys.get(resource) ?? null;
  }

  #load(id: string): number {
    const { cluster } = this.#pass;
    return (cluster.leadershipsOf(id) + (this.#given.get(id) ?? 0)) / (cluster.brokers.get(id)?.weight ?? 1);
  }
}
