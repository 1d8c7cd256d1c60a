import { ReferenceBroker, type ReferenceBrokerOptions } from '../../../src/broker/index.ts';
import type { BrokerClientOptions } from '../../../src/client/index.ts';
import type { Command } from '../../../src/command/index.ts';
import {
  Control,
  DEFAULT_BROKER_TIMINGS,
  InlinePlanner,
  type PlannerHost,
} from '../../../src/control/index.ts';
import type { SimProcess } from '../../../sim/index.ts';
import { ClusterState } from '../../../src/state/index.ts';
import { createBrokerSurface, type BrokerSurface } from '../../../src/wire/index.ts';
import { LocalQuorum, type LocalMember } from '../fakes/local-control-plane.ts';
import { openGuard } from '../fakes/open-guard.ts';
import type { Net } from '../../../src/platform/net/net.ts';
import { VirtualWorld } from './virtual-world.ts';

export interface WorldNode {
  readonly process: SimProcess;
  readonly node: LocalMember;
  readonly control: Control;
  readonly surface: BrokerSurface;
  readonly address: string;
}

export interface WorldBroker {
  readonly process: SimProcess;
  readonly broker: ReferenceBroker;
}

/** A planner that sees an empty cluster never writes anything. */
const EMPTY_STATE = new ClusterState();

export const QUIET = { info: () => {}, warn: () => {}, error: () => {} };

/** Nodes and brokers in one simulated world. The nodes share a test quorum instead of Raft. */
export class BrokerWorld extends VirtualWorld {
  quorum: LocalQuorum;
  readonly nodes = new Map<string, WorldNode>();
  readonly #plans: boolean;

  constructor(options: {
    seed?: number;
    /** Whether the leader places shards. Otherwise the test writes the rows. */
    plans?: boolean;
    ring?: { maxSets: number; maxRows: number };
  }) {
    super(options.seed);
    this.quorum = new LocalQuorum('test', options.ring);
    this.#plans = options.plans ?? false;
  }

  /** Starts a node that serves `/broker` at `<id>:1`. */
  async node(id: string, planner?: PlannerHost): Promise<WorldNode> {
    const process = this.process(id);
    const node = this.quorum.join(id, process.clock);
    const control = new Control({
      node,
      clock: process.clock,
      timings: DEFAULT_BROKER_TIMINGS,
      planner: planner ?? new InlinePlanner(this.#plans ? node.state : EMPTY_STATE),
      log: QUIET,
    });
    control.start();
    const surface = createBrokerSurface({
      node,
      guard: openGuard(node, process.clock),
      clock: process.clock,
    });
    const listener = await this.network
      .netOf(process)
      .listen(`${id}:1`, { routes: { '/broker': surface.route } });
    const served = { process, node, control, surface, address: listener.address };
    this.nodes.set(id, served);
    return served;
  }

  /** Every node loses its disk, and they form that quorum at the same addresses: an empty one by default. */
  async loseQuorum(quorum = new LocalQuorum('test')): Promise<void> {
    for (const { process } of this.nodes.values()) process.kill();
    this.quorum = quorum;
    for (const id of [...this.nodes.keys()]) await this.node(id);
    this.quorum.elect('n1');
  }

  get endpoints(): string[] {
    return [...this.nodes.values()].map(({ address }) => address);
  }

  /** The options of a broker client on that host. */
  clientOptions(
    process: SimProcess,
  ): Pick<BrokerClientOptions, 'net' | 'clock' | 'random' | 'endpoints' | 'clusterId'> {
    return {
      net: this.network.netOf(process),
      clock: process.clock,
      random: process.random,
      endpoints: this.endpoints,
      clusterId: 'test',
    };
  }

  /** Starts a reference broker on the host of the same name, once time runs. */
  broker(
    id: string,
    options: Partial<ReferenceBrokerOptions> = {},
    wrap = (net: Net, _process: SimProcess): Net => net,
  ): WorldBroker {
    const process = this.process(id);
    const client = this.clientOptions(process);
    const broker = new ReferenceBroker({
      insecure: true,
      ...client,
      net: wrap(client.net, process),
      id,
      listen: `${id}:1`,
      dataDir: 'data',
      copyRate: 1_000,
      seedRecords: 0,
      disk: this.disk(id).diskOf(process),
      log: QUIET,
      ...options,
    });
    broker.start().catch((error: unknown) => this.world.fail(error as Error));
    return { process, broker };
  }

  /** Writes a command through the leader. */
  write(command: Command): Promise<unknown> {
    const leader = this.quorum.leader;
    if (leader === undefined) throw new Error('nobody leads');
    return this.outcome(leader.propose(command, { deadlineMs: 10_000 }));
  }
}
