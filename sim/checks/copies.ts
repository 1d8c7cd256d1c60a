import { DEFAULT_BROKER_TIMINGS } from '../../src/control/index.ts';
import type { AssignmentRow } from '../../src/state/index.ts';
import { isNonExclusive } from '../scenario.ts';
import type { RecordChecks } from './records.ts';

/** A running broker as the checks see it: what it does, not what it reports. */
export interface RunningBroker {
  /** For failure messages. */
  readonly description: string;
  /** Whether it has registered with its current store. */
  readonly isRegistered: boolean;
  /** The shards for which it would answer a client now. */
  readonly serving: readonly string[];
  /** Returns how many records of the shard the broker has on disk. */
  endOf(shard: string): number;
  /** Shuts the broker down in a controlled way. */
  close(timeoutMs: number): Promise<void>;
}

/** A broker that was not heard for this long has no lease. */
const UNHEARD_MS = DEFAULT_BROKER_TIMINGS.leaseMs + DEFAULT_BROKER_TIMINGS.heartbeatMs;

/** Two brokers that reach the nodes may both serve a non-exclusive shard for this long: a backoff, a timeout and a registration. */
const TWO_OWNERS_MS = 15_000;

/** The records of each copy at the end of a run, by shard and broker. */
export type StoredCopies = ReadonlyMap<string, ReadonlyMap<string, readonly string[]>>;

/**
 * Checks copies from outside (`docs/concepts/guarantees.md`): two brokers never serve one shard at the same time, and
 * every copy in sync has all acknowledged records on disk.
 */
export class CopyChecks {
  /** Whether a fault has emptied or restored any broker's disk. */
  hasLostDisks = false;
  readonly #records: RecordChecks;
  /** Running brokers by id. */
  readonly #brokers: () => ReadonlyMap<string, RunningBroker>;
  /** The newest row of each shard that any node has applied. */
  readonly #rows = new Map<string, AssignmentRow>();
  /** Brokers whose disks a fault has emptied or restored and that have not registered since. */
  readonly #wiped = new Set<string>();
  /** By broker: the shards in which a snapshot of its running disk passes for a copy in sync, until it has caught up. */
  readonly #behind = new Map<string, Set<string>>();
  #nowMs = 0;
  #raftLeader: string | null = null;
  #ledSinceMs = 0;
  /** By broker: when it was last seen running. */
  readonly #ranAtMs = new Map<string, number>();
  /** By non-exclusive shard: since when two healthy brokers have served it under this Raft leader. */
  #sharedSinceMs = new Map<string, number>();

  constructor(records: RecordChecks, brokers: () => ReadonlyMap<string, RunningBroker>) {
    this.#records = records;
    this.#brokers = brokers;
  }

  get running(): ReadonlyMap<string, RunningBroker> {
    return this.#brokers();
  }

  /**
   * Call it before an append. Returns the check of its acknowledgement: `minInSync` disks must have the record. A broker
   * that has stopped or started in between cannot be asked, and counts as having it.
   */
  expectCopies(shard: string, minInSync: number): (offset: number) => void {
    const before = this.#brokers();
    const sinceMs = this.#nowMs;
    return (offset) => {
      const running = this.#brokers();
      const holders = [...new Set([...running.keys(), ...this.#ranAtMs.keys()])].filter((id) => {
        const broker = running.get(id);
        if (broker !== before.get(id)) return true;
        if (broker === undefined) return (this.#ranAtMs.get(id) ?? 0) > sinceMs;
        return !broker.isRegistered || broker.endOf(shard) > offset;
      });
      if (minInSync === 1 || holders.length >= minInSync) return;
      throw new Error(
        `unsafe: record ${offset} of ${shard} is acknowledged below minInSync, on [${holders.join(', ')}]`,
      );
    };
  }

  /** Notes that a node has applied a row. Other nodes may have applied it, or newer ones, before. */
  applied(row: AssignmentRow): void {
    const before = this.#rows.get(row.shard);
    if ((before?.generation ?? -1) >= row.generation) return;
    this.#rows.set(row.shard, row);
    if (before?.generation === row.generation - 1) this.#keepsOneThatLives(before, row);
    const [only = ''] = row.inSync;
    const isGone = this.#wiped.has(only) && this.#brokers().get(only)?.isRegistered !== true;
    if (row.inSync.length === 1 && isGone) this.#records.lose(row.shard);
    this.#holdAcknowledged(row);
  }

  /**
   * Notes that a fault has emptied or restored a broker's disk. Faults never do that to the only copy in
   * sync. But another copy that is already silent may still leave the in-sync set before this broker
   * registers again.
   */
  wiped(broker: string): void {
    this.#wiped.add(broker);
    this.hasLostDisks = true;
  }

  /** Notes that a broker's disk went back in a way that the cluster cannot see when the broker registers. */
  wentBack(broker: string): void {
    this.#behind.set(broker, new Set(this.#rows.keys()));
  }

  /**
   * Notes that a client was told that its records are stored, and checks that the copies in sync have them.
   */
  acknowledged(shard: string): void {
    const row = this.#rows.get(shard);
    if (row !== undefined) this.#holdAcknowledged(row);
  }

  /**
   * Checks that at most one broker serves each exclusive shard now, and that the others soon have one owner again. A new Raft leader counts silence from its own
   * election.
   */
  check(nowMs: number, raftLeader: string | null, isHealthy = (_broker: string): boolean => true): void {
    this.#nowMs = nowMs;
    if (raftLeader === null || raftLeader !== this.#raftLeader) this.#ledSinceMs = nowMs;
    this.#raftLeader = raftLeader;
    const servedBy = new Map<string, string>();
    const shared = new Map<string, number>();
    for (const [id, { serving, isRegistered }] of this.#brokers()) {
      this.#ranAtMs.set(id, nowMs);
      if (isRegistered) this.#wiped.delete(id);
      for (const shard of serving) {
        const other = servedBy.get(shard);
        servedBy.set(shard, id);
        if (other === undefined) continue;
        const sinceMs = Math.max(this.#sharedSinceMs.get(shard) ?? nowMs, this.#ledSinceMs);
        if (!isNonExclusive(shard) || nowMs - sinceMs > TWO_OWNERS_MS)
          throw new Error(`unsafe: ${other} and ${id} both serve ${shard}`);
        if (isHealthy(id) && isHealthy(other)) shared.set(shard, sinceMs);
      }
    }
    this.#sharedSinceMs = shared;
  }

  /** Called when a broker answers a client. Throws unless the broker may serve the shard at this moment. */
  served(broker: string, type: 'append' | 'read', shard: string, mayServe: boolean): void {
    if (mayServe) return;
    throw new Error(`unsafe: ${broker} answers ${type} of ${shard} without the right to serve it`);
  }

  /**
   * At the end of a run: each copy in sync has exactly the acknowledged records, and no broker has a copy
   * that is not placed on it.
   */
  atRest(stored: StoredCopies): void {
    for (const [id, copies] of stored) {
      for (const shard of copies.keys()) {
        const replicas = this.#rows.get(shard)?.replicas ?? [];
        if (!replicas.includes(id)) {
          throw new Error(`unsafe: ${id} keeps a copy of ${shard}, which is on [${replicas.join(', ')}]`);
        }
      }
    }
    for (const { shard, inSync } of this.#rows.values()) {
      for (const id of inSync) this.#records.copy(shard, stored.get(id)?.get(shard) ?? [], id);
    }
  }

  /**
   * Throws if a decision drops an in-sync copy on a running broker while all other copies in sync have been
   * silent for longer than a lease.
   */
  #keepsOneThatLives(before: AssignmentRow, { shard, replicas, inSync, generation }: AssignmentRow): void {
    const dropped = before.inSync.find((id) => !replicas.includes(id));
    if (dropped === undefined || this.#nowMs - this.#ledSinceMs < UNHEARD_MS) return;
    // A broker may have started since the last check.
    const running = this.#brokers();
    const lives = inSync.some(
      (id) => running.has(id) || this.#nowMs - (this.#ranAtMs.get(id) ?? 0) < UNHEARD_MS,
    );
    if (lives || !running.has(dropped)) return;
    throw new Error(
      `unsafe: ${shard} loses its copy in sync on ${dropped} at generation ${generation}, and none of [${inSync.join(', ')}] lives`,
    );
  }

  #holdAcknowledged({ shard, inSync, eligible = [], generation }: AssignmentRow): void {
    const least = this.#records.acknowledgedEnd(shard);
    if (least === 0) return;
    for (const id of [...inSync, ...eligible]) {
      const broker = this.#brokers().get(id);
      if (broker?.isRegistered !== true) continue;
      const end = broker.endOf(shard);
      if (end >= least) this.#behind.get(id)?.delete(shard);
      else if (this.#behind.get(id)?.has(shard) !== true) {
        const counted = `counts as ${inSync.includes(id) ? 'in sync' : 'eligible'} of ${shard} at generation ${generation}`;
        throw new Error(`unsafe: ${id} ${counted} and holds ${end} records of ${least} acknowledged`);
      }
    }
  }
}
