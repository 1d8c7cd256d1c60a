import { hopKeyOf, takesCalls } from '../../../placement/model/broker/traits.ts';
import { splitShard } from '../../../placement/model/fields/names.ts';
import {
  diagnoseShard,
  isWorthTrying,
  rowCause,
  shardOwnerOf,
  type ShardCause,
  type ShardOwner,
} from '../../../placement/model/shard/condition.ts';
import {
  SERVICE_ADDRESS,
  type WatchedAssignment,
  type WatchedBroker,
  type WatchedChange,
  type WatchedRun,
} from '../../protocol/index.ts';
import { shardOf } from '../keys.ts';
import type { Owner } from '../owner.ts';

/** Where the shard of a key is served. */
export interface Target {
  /** The number of the shard, from 0. */
  readonly shard: number;
  /** The id of the shard, such as `stream:orders/3`. No rename changes it, so name the shard by it in a request to a broker. */
  readonly shardId: string;
  readonly epoch: number;
  /** The id of the worker or broker that leads the shard. */
  readonly leader: string;
  /**
   * A worker's `address`. For a broker, the address named `data`, or else its first address. It is empty if
   * there is none.
   */
  readonly address: string;
  /** All addresses of the worker or broker, by name. */
  readonly addresses: Readonly<Record<string, string>>;
  /** With the router's option `copies`: the address of the leader's copy, if that has one of its own. */
  readonly copyAddress?: string;
  /** With the router's option `copies`: the followers that are in sync, and whose brokers are up. */
  readonly followers?: readonly Follower[];
}

/** A follower of a shard. Its data may be stale, and may include writes that are never acknowledged. */
export interface Follower extends Pick<Target, 'address' | 'addresses'> {
  /** The id of its broker, which `address` and `addresses` belong to. */
  readonly broker: string;
  /** The address of its copy, if that has one of its own. */
  readonly copyAddress?: string;
}

/** A worker that makes and takes calls. */
export type Caller = Pick<Target, 'leader' | 'address' | 'addresses'>;

type Copies = Pick<WatchedAssignment, 'inSync' | 'copyAddresses'>;

/** A broker as routes need it. All shards that the broker leads share one such object. */
interface Leader extends Pick<Target, 'leader' | 'address' | 'addresses'>, ShardOwner {
  readonly hopKey: string | undefined;
  readonly takesCalls: boolean;
}

/**
 * The routes of one resource. They are two arrays indexed by shard number, which takes less memory than an
 * object for each shard.
 */
interface Table {
  /** What the ids of the shards begin with. */
  id: string;
  shards: number;
  isExclusive: boolean;
  /** The leader of each shard, or `null` until the shard is placed. */
  readonly leaders: ({ current: Leader | null } | null)[];
  readonly epochs: number[];
  /** For each shard that its row shows as not served, the cause. */
  readonly causes: Map<number, ShardCause>;
  /**
   * For each shard, a newer owner that a refusal has named. The hint holds until the watch brings a new row,
   * or that owner fails too.
   */
  readonly hints: Map<number, Owner>;
  /** The copies of each shard that has a follower in sync or a copy's address. It is `null` unless routes name copies. */
  readonly copies: Map<number, Copies> | null;
  /** The brokers that were loaded with the table. A later snapshot of other resources may lack them. */
  readonly brokers: ReadonlyMap<string, { current: Leader | null }>;
}

/** The leaders of the shards of some resources, with only the fields that a router needs. */
export class Routes {
  readonly #tables = new Map<string, Table>();
  #brokers = new Map<string, { current: Leader | null }>();
  readonly #namesCopies: boolean;

  constructor({ copies = false }: { readonly copies?: boolean | undefined } = {}) {
    this.#namesCopies = copies;
  }

  has(resource: string): boolean {
    return (this.#tables.get(resource)?.shards ?? 0) > 0;
  }

  /** @param orLeaving Whether an owner that is handing the shard over is returned too. */
  find(resource: string, key: string, orLeaving = false): Target | null {
    const table = this.#tables.get(resource);
    const shard = shardOf(key, Math.max(1, table?.shards ?? 1));
    if (table === undefined || table.shards === 0) return null;
    const hint = table.hints.size === 0 ? undefined : table.hints.get(shard);
    const broker = (hint === undefined ? table.leaders[shard] : this.#brokers.get(hint.leader))?.current;
    const cause = hint ? null : causeIn(table, resource, shard);
    if (!broker || !(isWorthTrying(cause) || (orLeaving && cause === 'fenced'))) return null;
    if (hint !== undefined && broker.presence !== 'up') return null;
    const { leader, address, addresses } = broker;
    const epoch = hint?.epoch ?? table.epochs[shard] ?? 0;
    const target = { shard, shardId: `${table.id}/${shard}`, epoch, leader, address, addresses };
    return table.copies === null ? target : this.#withCopies(target, table);
  }

  /**
   * Whether a later leadership has replaced the target. A higher epoch alone does not show that: it also
   * rises when a hand-over begins, while the old owner still finishes its work.
   */
  isSuperseded(resource: string, { shard, epoch, leader }: Target): boolean {
    const table = this.#tables.get(resource);
    if (table === undefined || (table.epochs[shard] ?? 0) <= epoch) return false;
    return table.leaders[shard]?.current?.leader !== leader || !table.causes.has(shard);
  }

  /** Whether the target's worker may still answer. One that has left the cluster passes requests on for a while. */
  isUp({ leader }: Target): boolean {
    return this.#brokers.get(leader)?.current?.presence !== 'down';
  }

  hopKeyOf({ leader }: Target): string | undefined {
    return this.#brokers.get(leader)?.current?.hopKey;
  }

  /** Like `hopKeyOf`, but `undefined` for a worker that takes no calls. */
  callKeyOf({ leader }: Caller): string | undefined {
    const worker = this.#brokers.get(leader)?.current;
    return worker?.takesCalls === true ? worker.hopKey : undefined;
  }

  /** Returns the running workers that can call a key of one of these resources. */
  callersOf(resources: readonly string[]): Caller[] {
    return [...this.#brokers.values()]
      .flatMap(({ current }) => (current?.presence === 'up' && current.takesCalls ? current : []))
      .filter((worker) => resources.some((resource) => worker.resources?.has(resource)));
  }

  /** Whether a worker of the resource has registered the key. */
  hasHopKey(hopKey: string, resource: string): boolean {
    return this.#brokers
      .values()
      .some(({ current }) => current?.hopKey === hopKey && current.resources?.has(resource));
  }

  /** Returns why the shard of a key is not being served normally, as far as the rows show, or `null`. */
  causeOf(resource: string, key: string): ShardCause | null {
    const table = this.#tables.get(resource);
    return table?.shards ? causeIn(table, resource, shardOf(key, table.shards)) : null;
  }

  hasWorkers(resource: string): boolean {
    return this.#brokers
      .values()
      .some(({ current }) => current?.presence === 'up' && current.resources?.has(resource));
  }

  /**
   * Routes a shard to the owner that a refusal has named, if that owner is newer and known to be up. Returns
   * whether the route changed.
   */
  redirect(resource: string, { shard, epoch }: Target, owner: Owner): boolean {
    const table = this.#tables.get(resource);
    const isNewer = owner.epoch > Math.max(epoch, table?.epochs[shard] ?? 0);
    if (table === undefined || !isNewer || this.#brokers.get(owner.leader)?.current?.presence !== 'up')
      return false;
    table.hints.set(shard, owner);
    return true;
  }

  /**
   * Drops the hint behind a target that has failed, so that the watch's route applies again. Returns whether
   * the target came from a hint.
   */
  undoRedirect(resource: string, { shard, epoch }: Target): boolean {
    const hints = this.#tables.get(resource)?.hints;
    return hints?.get(shard)?.epoch === epoch && hints.delete(shard);
  }

  apply(change: WatchedChange): void {
    switch (change.kind) {
      case 'assignment':
        return this.#assign(change.assignment);
      case 'broker':
        this.#broker(change.broker.id).current = leaderOf(change.broker);
        return;
      case 'brokerRemoved':
        this.#brokers.delete(change.id);
        return;
      case 'resource':
        this.#table(change.resource.key).shards = change.resource.shards;
        return;
      case 'resourceRemoved':
        this.#tables.delete(change.key);
        return;
      case 'removed':
      // Nothing is to do: a row is removed only together with its resource.
    }
  }

  /** Adds one run of a snapshot: the shards of a resource that have the same leader. */
  addRun({ resource, resourceId = resource, leader, shards, epochs, exclusive }: WatchedRun): void {
    const table = this.#table(resource);
    const broker = this.#broker(leader);
    table.id = resourceId;
    table.isExclusive = exclusive !== false;
    shards.forEach((shard, at) => setRoute(table, shard, broker, epochs[at] ?? 0));
  }

  /** Returns routes without resources that share these brokers. Further resources are loaded into them. */
  branch(): Routes {
    const branch = new Routes({ copies: this.#namesCopies });
    branch.#brokers = this.#brokers;
    return branch;
  }

  /** Replaces the routes of some resources with those of a branch. A resource that the branch lacks is removed. */
  merge(branch: Routes, resources: Iterable<string>): void {
    for (const resource of resources) this.#tables.delete(resource);
    this.inherit(branch, () => true);
  }

  /** Takes over the routes of those resources of an earlier view that `isKept` selects. */
  inherit(earlier: Routes, isKept: (resource: string) => boolean): void {
    for (const [resource, table] of earlier.#tables) if (isKept(resource)) this.#tables.set(resource, table);
  }

  #withCopies(target: Target, table: Table): Target {
    const copies = table.copies?.get(target.shard);
    const copyOn = (id: string): Pick<Target, 'copyAddress'> => {
      const copy = copies?.copyAddresses?.find(({ broker }) => broker === id);
      return copy === undefined ? {} : { copyAddress: copy.address };
    };
    const followers = (copies?.inSync ?? []).flatMap((id): Follower[] => {
      const broker = table.brokers.get(id)?.current;
      if (id === target.leader || broker?.presence !== 'up') return [];
      return [{ broker: id, address: broker.address, addresses: broker.addresses, ...copyOn(id) }];
    });
    return { ...target, ...copyOn(target.leader), followers };
  }

  #assign(row: WatchedAssignment): void {
    const { shard, name = shard, leader, epoch, resourceRevision } = row;
    if (resourceRevision === null) return;
    const { resource, number } = splitShard(name);
    const table = this.#table(resource);
    const { causes, hints } = table;
    table.id = name === shard ? resource : splitShard(shard).resource;
    table.isExclusive = row.exclusive !== false;
    hints.delete(number);
    const cause = rowCause(row);
    if (cause === null) causes.delete(number);
    else causes.set(number, cause);
    setRoute(table, number, this.#broker(leader), epoch);
    if (table.copies !== null) setCopies(table.copies, number, row);
  }

  #table(resource: string): Table {
    return this.#tables.getOrInsertComputed(resource, () => ({
      id: resource,
      shards: 0,
      isExclusive: true,
      leaders: [],
      epochs: [],
      causes: new Map(),
      hints: new Map(),
      copies: this.#namesCopies ? new Map() : null,
      brokers: this.#brokers,
    }));
  }

  #broker(id: string): { current: Leader | null } {
    return this.#brokers.getOrInsertComputed(id, () => ({ current: null }));
  }
}

function setRoute(
  { leaders, epochs }: Table,
  shard: number,
  leader: Table['leaders'][number],
  epoch: number,
): void {
  // The arrays are padded, since arrays with holes are slower and larger.
  while (leaders.length <= shard) {
    leaders.push(null);
    epochs.push(0);
  }
  leaders[shard] = leader;
  epochs[shard] = epoch;
}

function setCopies(copies: Map<number, Copies>, shard: number, { inSync, copyAddresses }: Copies): void {
  if (copyAddresses !== undefined) copies.set(shard, { inSync, copyAddresses });
  else if (inSync.length > 1) copies.set(shard, { inSync });
  else copies.delete(shard);
}

function causeIn(
  { isExclusive, leaders, causes }: Table,
  resource: string,
  shard: number,
): ShardCause | null {
  const leader = leaders[shard];
  const ofRow = !leader ? 'not_placed' : causes.size === 0 ? null : (causes.get(shard) ?? null);
  return diagnoseShard({ resource, isExclusive, ofRow, owner: leader?.current ?? null });
}

function leaderOf(broker: WatchedBroker): Leader {
  const { id, addresses } = broker;
  const address = addresses[SERVICE_ADDRESS] ?? addresses['data'] ?? Object.values(addresses)[0] ?? '';
  return {
    leader: id,
    address,
    addresses,
    hopKey: hopKeyOf(broker),
    takesCalls: takesCalls(broker),
    ...shardOwnerOf(broker),
  };
}
