import { splitShard } from '../../../placement/model/fields/names.ts';
import { EvenkeelError } from '../../errors.ts';
import type { ShardReportMessage, WatchedAssignment } from '../../protocol/index.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { shardOf } from '../keys.ts';
import type { MeasuredShard } from '../session/load-reporter.ts';
import { SendQueue } from '../session/send-queue.ts';
import type { OwnedShard, WorkerResource } from './options.ts';
import type { Ownership, OwnershipHost } from './ownership.ts';
import { ShardRunner } from './shard-runner.ts';
import { StartQueue } from './start-queue.ts';

interface ShardsOptions<Name extends string, State> extends Omit<OwnershipHost<Name, State>, 'confirmLease'> {
  readonly id: string;
  readonly resources: readonly WorkerResource<Name>[];
  readonly client: BrokerClient;
  /** The lease has turned out to be over. The callback must change the standing. */
  readonly onLeaseOver: () => void;
}

/** What the worker may do with the rows of its view. */
export type Standing =
  /** Nothing: they may be meant for an earlier registration. */
  | 'outdated'
  /** Confirm and drain them, and interrupt all work: the lease is over, or about to be. */
  | 'withoutLease'
  /** Confirm and drain them, and let the work under way finish. */
  | 'quiescing'
  | 'serving';

/** A resource with the runners of the shards that the worker has led, by number. */
interface Table<Name extends string, State> extends WorkerResource<Name> {
  readonly runners: Map<number, ShardRunner<Name, State>>;
}

/** Follows the rows that name a worker: confirms new shards, runs their handlers, and drains those that are fenced. */
export class WorkerShards<Name extends string, State> {
  readonly #options: ShardsOptions<Name, State>;
  /** By name as given, and by key. */
  readonly #tables = new Map<string, Table<Name, State>>();
  /** By the id of the shard. */
  readonly #runners = new Map<string, ShardRunner<Name, State>>();
  readonly #confirmations: SendQueue;
  readonly #drains: SendQueue;
  readonly #releases: SendQueue;
  readonly #starts: StartQueue;
  #standing: Standing = 'outdated';
  #onIdle = (): void => {};

  constructor(options: ShardsOptions<Name, State>) {
    const { clock, client } = options;
    this.#options = options;
    this.#starts = new StartQueue(clock);
    for (const resource of options.resources) {
      const table = { ...resource, runners: new Map() };
      this.#tables.set(resource.given, table).set(resource.key, table);
    }
    this.#confirmations = new SendQueue(client, clock, (ids) =>
      client.confirm(this.#rows(ids, 'assigning').map(({ shard, generation }) => ({ shard, generation }))),
    );
    this.#drains = new SendQueue(client, clock, (ids) => {
      const rows = this.#rows(ids, 'draining').filter(({ shard }) => this.#isIdle(shard));
      return client.report(rows.map((row) => ({ ...reportOf(row), drained: true })));
    });
    this.#releases = new SendQueue(client, clock, (ids) =>
      client.report(this.#rows(ids, 'active').map((row) => ({ ...reportOf(row), release: true }))),
    );
  }

  /** Whether no handler or request is waited for. */
  get isIdle(): boolean {
    return this.#options.monitor.openOwnerships === 0;
  }

  /** Resolves once `isIdle` holds. For one caller. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = () => {
        if (this.isIdle) resolve();
      };
      this.#onIdle();
    });
  }

  /** The ownership of a key. The caller checks the lease. */
  ownershipOf(resource: string, key: string): Ownership<Name, State> | null {
    const table = this.#tables.get(resource);
    if (table === undefined) {
      const known = this.#options.resources.map(({ given }) => given).join(', ');
      throw new EvenkeelError('invalid_argument', `this worker works on ${known}, not on ${resource}`);
    }
    return table.runners.get(shardOf(key, table.shards))?.ownership ?? null;
  }

  list(): OwnedShard<Name>[] {
    return [...this.#runners.values()].flatMap(({ ownership }) => ownership?.shard ?? []);
  }

  measured(): MeasuredShard[] {
    return [...this.#runners].flatMap(([shard, { ownership }]) =>
      ownership ? { shard, leadership: ownership } : [],
    );
  }

  /** Acts on the rows of these shards, or on all rows. A new standing concerns all. */
  update(standing: Standing, shards: readonly string[] | 'all'): void {
    const isAll = shards === 'all' || standing !== this.#standing;
    this.#standing = standing;
    const { assignments } = this.#options.client.view;
    for (const id of isAll ? new Set([...this.#runners.keys(), ...assignments.keys()]) : shards)
      this.#follow(id);
  }

  /** Sends what could not be sent while the worker had no connection. */
  reconnected(): void {
    for (const queue of [this.#confirmations, this.#drains, this.#releases]) queue.flushSoon();
  }

  #follow(id: string): void {
    const row = this.#led(id);
    if (row === undefined || this.#standing === 'withoutLease') this.#runners.get(id)?.interrupt();
    else if (row.state === 'active' && this.#standing === 'serving') this.#runnerOf(row)?.serve(row.epoch);
    else this.#runners.get(id)?.serve(null);
    if (row?.state === 'assigning') this.#confirmations.add(id);
    if (row?.state === 'draining' && this.#isIdle(id)) this.#drains.add(id);
  }

  /** Returns the row if this registration leads the shard. A new one is not in sync until the old lease is over. */
  #led(shard: string): WatchedAssignment | undefined {
    const { id, client } = this.#options;
    const row = this.#standing === 'outdated' ? undefined : client.view.assignments.get(shard);
    return row?.leader === id && row.inSync.includes(id) && row.resourceRevision !== null ? row : undefined;
  }

  #rows(ids: readonly string[], state: WatchedAssignment['state']): WatchedAssignment[] {
    return ids.flatMap((id) => this.#led(id) ?? []).filter((row) => row.state === state);
  }

  #confirmLease(): boolean {
    const hasLease = this.#options.client.hasLease();
    if (!hasLease) this.#options.onLeaseOver();
    return hasLease;
  }

  #isIdle(id: string): boolean {
    return this.#runners.get(id)?.isIdle ?? true;
  }

  /** Has none for a resource that the worker does not name. Such a shard is from an earlier process, and moves away. */
  #runnerOf({ shard: id, name = id }: WatchedAssignment): ShardRunner<Name, State> | undefined {
    const { resource, number } = splitShard(name);
    const table = this.#tables.get(resource);
    if (table === undefined) return undefined;
    const runner =
      this.#runners.get(id) ??
      new ShardRunner(table.given, number, {
        ...this.#options,
        inOwnTurn: (start) => this.#starts.add(start),
        confirmLease: () => this.#confirmLease(),
        onIdle: () => {
          if (this.#led(id)?.state === 'draining') this.#drains.add(id);
          this.#onIdle();
        },
        onFailing: () => this.#releases.add(id),
      });
    this.#runners.set(id, runner);
    table.runners.set(number, runner);
    return runner;
  }
}

function reportOf({ shard, generation }: WatchedAssignment): ShardReportMessage {
  return { shard, generation, leaderOffset: 0, followers: {} };
}
