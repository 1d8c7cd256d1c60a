import { bytesText } from '../../platform/text/byte-sizes.ts';
import type { LogDirs } from '../input/log-dirs.ts';
import { add, ascending, nameOf, topicOf, without, type Replicas } from '../model.ts';
import { capacityOf } from '../plan/capacity.ts';
import type { Move } from '../steps.ts';
import { CallFailure } from './call-failure.ts';
import type { Context } from './context.ts';
import { partitionIn, type Cluster } from './polls/cluster.ts';

/** Kafka deletes the files of a dropped replica a minute later by default, so space may lack only for this long, ms. */
const DELETION_MS = 180_000;

/** A partition that is being copied, or is about to be. */
interface Copying {
  readonly name: string;
  readonly origin: Replicas;
  readonly target: Replicas;
}

/**
 * Keeps the copies of one step from brokers that cannot take them. The bytes that a broker has yet to receive must fit
 * into its capacity, or else into the free space that it reports. A broker with neither takes any copy.
 *
 * The run keeps no reserve. The plan's reserve is for what producers write meanwhile, and a rollback must be able to refill a disk.
 */
export class Space {
  readonly #context: Context;
  /** Why each full broker cannot take its copies. It keeps its first figures, so that a wait has one message. */
  #full = new Map<number, string>();
  #sinceMs = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  get causes(): string[] {
    return [...this.#full.values()];
  }

  /** Whether the lack of space has outlasted the deletion of the replicas that earlier batches have dropped. */
  get isLasting(): boolean {
    return this.#full.size > 0 && this.#context.clock.now() - this.#sinceMs >= DELETION_MS;
  }

  /** Whether the last check has found a broker full that is to get a replica of this move. */
  blocks(move: Move, cluster: Cluster): boolean {
    return without(move.to, partitionIn(cluster, move)!.replicas).some((id) => this.#full.has(id));
  }

  /** Finds the brokers that cannot take the new replicas of these moves, beside those that are in flight. */
  async check(pending: readonly Move[], cluster: Cluster): Promise<void> {
    const starting = pending.map((move): Copying => ({
      name: nameOf(move),
      origin: partitionIn(cluster, move)!.replicas,
      target: move.to,
    }));
    const receivers = ascending(new Set(starting.flatMap(receiversOf)));
    const inFlight = [...cluster.moving].map(([name, flight]): Copying => ({ name, ...flight }));
    const copying = [...starting, ...inFlight];
    const logDirs = await this.#read(receivers, copying);
    const before = this.#full;
    if (before.size === 0) this.#sinceMs = this.#context.clock.now();
    this.#full = new Map();
    if (logDirs === null) return;
    const left = bytesLeft(copying, logDirs);
    for (const id of receivers) {
      const cause = this.#whyFull(id, left.get(id) ?? 0, logDirs);
      if (cause !== null) this.#full.set(id, before.get(id) ?? cause);
    }
  }

  async #read(receivers: readonly number[], copying: readonly Copying[]): Promise<LogDirs | null> {
    const { admin, noteOnce } = this.#context;
    const hasCapacity = receivers.some((id) => this.#capacityOf(id) !== null);
    if (receivers.length === 0 || !(hasCapacity || admin.showsFreeSpace)) return null;
    const topics = [...new Set(copying.map(({ name }) => topicOf(name)))];
    const logDirs = await admin.logDirs(hasCapacity ? {} : { topics });
    if (logDirs !== null && !(logDirs instanceof CallFailure)) return logDirs;
    noteOnce(`${logDirs?.message ?? 'kafka-log-dirs is missing'}. The run cannot check that its copies fit`);
    return null;
  }

  #capacityOf(id: number): number | null {
    const { options, plan } = this.#context;
    return capacityOf(options.capacity, id) ?? capacityOf(plan.capacity, id);
  }

  #whyFull(id: number, needed: number, { replicas, disks }: LogDirs): string | null {
    const capacity = this.#capacityOf(id);
    const stored = [...(replicas.get(id)?.values() ?? [])].reduce((total, size) => total + size, 0);
    const free = capacity === null ? (disks.get(id)?.usableBytes ?? Infinity) : capacity - stored;
    if (needed <= Math.max(0, free)) return null;
    const has =
      capacity === null
        ? `its disk has only ${bytesText(free)} free`
        : `it holds ${bytesText(stored)} of its capacity of ${bytesText(capacity)}`;
    return `broker ${id} is too full: it is to receive ${bytesText(needed)}, and ${has}. Unless Kafka is still deleting replicas there, free some space, make a new plan, or set another limit with --capacity ${id}=SIZE`;
  }
}

function receiversOf({ origin, target }: Copying): number[] {
  return without(target, origin);
}

/** Returns the bytes that each broker has yet to receive. What it has of a half-made copy is on its disk already. */
function bytesLeft(copying: readonly Copying[], { replicas }: LogDirs): Map<number, number> {
  const left = new Map<number, number>();
  for (const each of copying) {
    const sizeOn = (id: number): number => replicas.get(id)?.get(each.name) ?? 0;
    const size = Math.max(...each.origin.map(sizeOn));
    for (const id of receiversOf(each)) add(left, id, Math.max(0, size - sizeOn(id)));
  }
  return left;
}
