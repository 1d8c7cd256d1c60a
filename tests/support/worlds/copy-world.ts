import {
  BrokerClient,
  type CopyStatus,
  type UnservedShard,
  type WatchedAssignment,
} from '../../../src/client/index.ts';
import type { AssignmentRow } from '../../../src/state/index.ts';
import { CliWorld } from './cli-world.ts';

interface Scene {
  readonly brokers: readonly (
    string | { readonly id: string; readonly zone?: string; readonly maxShards?: number }
  )[];
  /** The copies of each shard of the stream `s`. The first leads. */
  readonly shards: readonly (readonly string[])[];
  readonly policy?: object;
}

type OfCopy<T> = (broker: string, row: WatchedAssignment) => T;

/** A node, and brokers without records whose copies are in the states that the test gives them. */
export class CopyWorld extends CliWorld {
  readonly clients = new Map<string, BrokerClient>();
  /** What a broker says about its copy. A copy with a state neither confirms nor catches up. */
  stateOf: OfCopy<Omit<CopyStatus, 'shard'> | null> = () => null;
  /** Whether a copy stands still without saying so in `copyStates`. */
  hangs: OfCopy<boolean> = () => false;
  /** What a leader says about a shard in `unserved`. */
  unservedOf: OfCopy<Pick<UnservedShard, 'cause' | 'error'> | null> = () => null;
  #scene!: Scene;

  static async open(scene: Scene): Promise<CopyWorld> {
    const world = new CopyWorld();
    world.#scene = scene;
    await world.startNode();
    const { shards, policy } = scene;
    const brokers = scene.brokers.map((each) => (typeof each === 'string' ? { id: each } : each));
    const cluster = JSON.stringify({
      version: 1,
      brokers,
      resources: [{ kind: 'stream', name: 's', shards: shards.length, replicationFactor: shards[0]!.length }],
      assignments: shards.map((replicas, i) => ({ shard: `stream:s/${i}`, leader: replicas[0], replicas })),
      policy: { settleMs: 0, restoreAfterMs: 30_000, ...policy },
    });
    const { code, note } = await world.cli('import -f s.json', { files: { 's.json': cluster } });
    if (code !== 0) throw new Error(note);
    for (const { id } of brokers) world.startBroker(id);
    await world.advance(5_000);
    return world;
  }

  get rows(): readonly AssignmentRow[] {
    return this.#scene.shards.map((_, i) => this.state.assignments.get(`stream:s/${i}`)!);
  }

  get row(): AssignmentRow {
    return this.rows[0]!;
  }

  get state() {
    return this.lives.at(-1)!.running.node.state;
  }

  async startNode(): Promise<void> {
    const life = this.begin('n1', {}, ['n1']);
    await this.until('a leader', () => this.leader([life]) !== undefined);
  }

  /** Returns all that a command line prints, on one line. */
  async said(line: string): Promise<string> {
    const { out, note } = await this.cli(line);
    return `${out} ${note}`.replaceAll(/\s+/g, ' ');
  }

  /** Starts a broker, in place of its earlier process. */
  override startBroker(id: string, storeId = `store-${id}`): void {
    this.clients.get(id)?.stop();
    const process = this.process(id);
    const given = this.#scene.brokers.find((each) => typeof each !== 'string' && each.id === id) as object;
    const rows = (): WatchedAssignment[] => [...client.view.assignments.values()];
    const listed = <T>(say: OfCopy<T | null>): (T & { shard: string })[] =>
      rows().flatMap((row) => {
        const said = say(id, row);
        return said === null ? [] : [{ ...said, shard: row.shard }];
      });
    // The next heartbeat repeats what has failed.
    const act = (): void => rows().forEach((row) => void this.#lead(id, client, row).catch(() => {}));
    const client: BrokerClient = new BrokerClient({
      endpoints: ['n1:7401'],
      net: this.network.netOf(process),
      clock: process.clock,
      random: process.random,
      registration: { ...given, id, addresses: { data: `${id}:1` }, storeId },
      copyStates: () => listed(this.stateOf),
      unserved: () => listed(this.unservedOf).map((each) => ({ ...each, forMs: 1_000 })),
      handlers: { onHeartbeat: act },
    });
    this.clients.set(id, client);
    client.start();
  }

  async #lead(id: string, client: BrokerClient, row: WatchedAssignment): Promise<void> {
    const works = (copy: string): boolean =>
      this.stateOf(copy, row) === null && !this.hangs(copy, row) && this.clients.get(copy)!.hasLease();
    if (!client.isViewCurrent || row.leader !== id || !works(id)) return;
    const { shard, generation, state, move } = row;
    if (state === 'assigning') return void (await client.confirm([{ shard, generation }]));
    // Only the cluster takes a copy with a state out of the set, so that the tests see it do that.
    const inSync = row.replicas.filter((copy) =>
      row.inSync.includes(copy) ? !this.hangs(copy, row) : works(copy),
    );
    const drained = state === 'draining' && inSync.includes(move!.to) && { drained: true as const };
    await client.report([{ shard, generation, inSync, leaderOffset: 0, followers: {}, ...drained }]);
  }
}
