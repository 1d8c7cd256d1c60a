import type { BrokerPush, WatchedAssignment, WatchedBroker } from '../../protocol/index.ts';
import { hasDeparted } from '../../../placement/model/broker/shutdown.ts';
import type { Owner } from '../owner.ts';

/** What one push changed in the view. `all` means that the push completed a snapshot. */
export type ViewUpdate =
  | { readonly kind: 'all' }
  | { readonly kind: 'some'; readonly shards: readonly string[]; readonly brokers: readonly string[] };

/** The cluster as one broker knows it from its watch. Within a lineage it never goes back to an older revision. */
export class BrokerView {
  /** Assignments that name this broker, by the id of the shard. */
  assignments: ReadonlyMap<string, WatchedAssignment> = new Map();
  brokers: ReadonlyMap<string, WatchedBroker> = new Map();
  /** The view includes every change up to this revision. 0 before the first snapshot. */
  revision = 0;
  readonly #broker: string;
  #highestEpoch = 0;
  #gathering: { assignments: Map<string, WatchedAssignment>; brokers: Map<string, WatchedBroker> } | null =
    null;
  #shards = new Map<string, WatchedAssignment>();
  #byId = new Map<string, WatchedBroker>();
  /** The ids of renamed shards, keyed by their present names. It is `null` until the next use rebuilds it. */
  #ids: Map<string, string> | null = null;
  /** For each shard that has left this broker, the leader in its last row. A snapshot clears the map. */
  readonly #successors = new Map<string, Owner>();

  constructor(broker: string) {
    this.#broker = broker;
  }

  /** The highest epoch of any row so far, in any lineage. */
  get highestEpoch(): number {
    return this.#highestEpoch;
  }

  /**
   * Adds a push to the view. Returns what changed; `null` until the last part of a snapshot has arrived.
   *
   * @internal
   */
  take(push: BrokerPush): ViewUpdate | null {
    switch (push.type) {
      case 'watch.resync':
        this.#gathering = null;
        return null;
      case 'watch.extended':
        // Only routers extend their watches.
        return null;
      case 'watch.progress':
        this.revision = Math.max(this.revision, push.revision);
        return null;
      case 'watch.snapshot':
        return this.#gather(push);
      case 'watch.changes':
        return this.#apply(push);
    }
  }

  /**
   * Returns the row of the shard with this present name, such as `stream:orders/3`, if the row names this
   * broker.
   */
  named(name: string): WatchedAssignment | undefined {
    if (this.#ids === null) {
      this.#ids = new Map();
      for (const row of this.#shards.values()) if (row.name !== undefined) this.#ids.set(row.name, row.shard);
    }
    const row = this.#shards.get(this.#ids.get(name) ?? name);
    return (row?.name ?? name) === name ? row : undefined;
  }

  /** Returns the leader of a shard as this broker last heard of it, also after its row has stopped naming this broker. */
  ownerOf(shard: string): Owner | null {
    const known = this.#shards.get(shard) ?? this.#successors.get(shard);
    return known === undefined ? null : { leader: known.leader, epoch: known.epoch };
  }

  /**
   * Returns the lowest incarnation of a broker whose copies may count as in sync, or `undefined` for an
   * unknown broker.
   */
  countsFrom(broker: string): number | undefined {
    const row = this.brokers.get(broker);
    return row && row.incarnation + Number(hasDeparted(row));
  }

  /** Drops a partly received snapshot. Call it when the connection has ended. */
  interrupt(): void {
    this.#gathering = null;
  }

  /**
   * Forgets the revision, so that the next watch begins with a snapshot. A cluster of another lineage needs
   * that, since its revisions are unrelated.
   */
  startOver(): void {
    this.revision = 0;
  }

  #gather(push: Extract<BrokerPush, { type: 'watch.snapshot' }>): ViewUpdate | null {
    this.#gathering ??= { assignments: new Map(), brokers: new Map() };
    for (const row of push.assignments) this.#gathering.assignments.set(row.shard, row);
    for (const row of push.brokers) this.#gathering.brokers.set(row.id, row);
    if (!push.done) return null;
    this.#shards = this.#gathering.assignments;
    for (const { epoch } of this.#shards.values()) this.#highestEpoch = Math.max(this.#highestEpoch, epoch);
    this.#byId = this.#gathering.brokers;
    this.#ids = null;
    this.#successors.clear();
    this.#gathering = null;
    this.#publish(push.revision);
    return { kind: 'all' };
  }

  #apply(push: Extract<BrokerPush, { type: 'watch.changes' }>): ViewUpdate {
    const shards: string[] = [];
    const brokers: string[] = [];
    for (const change of push.changes) {
      switch (change.kind) {
        case 'assignment': {
          const row = change.assignment;
          this.#highestEpoch = Math.max(this.#highestEpoch, row.epoch);
          const isMine = namesBroker(row, this.#broker);
          this.#put(row.shard, isMine ? row : undefined);
          if (!isMine) this.#successors.set(row.shard, { leader: row.leader, epoch: row.epoch });
          shards.push(row.shard);
          break;
        }
        case 'removed':
          this.#put(change.shard, undefined);
          shards.push(change.shard);
          break;
        case 'broker':
          this.#byId.set(change.broker.id, change.broker);
          brokers.push(change.broker.id);
          break;
        case 'brokerRemoved':
          this.#byId.delete(change.id);
          brokers.push(change.id);
          break;
        case 'resource':
        case 'resourceRemoved':
        // A broker's watch does not ask for these changes.
      }
    }
    // The revision advances only with its last part, since a new watch resumes after it.
    this.#publish(push.more === true ? this.revision : push.revision);
    return { kind: 'some', shards, brokers };
  }

  #put(shard: string, row: WatchedAssignment | undefined): void {
    if (this.#shards.get(shard)?.name !== row?.name) this.#ids = null;
    this.#successors.delete(shard);
    if (row === undefined) this.#shards.delete(shard);
    else this.#shards.set(shard, row);
  }

  #publish(revision: number): void {
    this.assignments = this.#shards;
    this.brokers = this.#byId;
    this.revision = Math.max(this.revision, revision);
  }
}

function namesBroker(row: WatchedAssignment, broker: string): boolean {
  return row.replicas.includes(broker) || row.move?.to === broker;
}
