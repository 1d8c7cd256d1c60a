import { DEFAULT_BROKER_TIMINGS } from '../../../src/control/index.ts';
import type { Logger } from '../../../src/platform/logging/logger.ts';
import { startNode, type NodeOptions, type RunningNode } from '../../../src/server.ts';
import type { SimProcess } from '../../../sim/index.ts';
import type { VirtualWorld } from './virtual-world.ts';

/** One life of one node: its process, its result and its log. */
export class ServerLife {
  readonly process: SimProcess;
  readonly logged: string[] = [];
  node: RunningNode | null = null;
  /** The error that kept the node from starting. */
  refused: unknown = null;
  fatal: Error | null = null;

  constructor(process: SimProcess) {
    this.process = process;
  }

  get running(): RunningNode {
    if (this.node === null) throw new Error(`${this.process.host} does not serve: ${String(this.refused)}`);
    return this.node;
  }
}

/** Begins to start a node as `evenkeel serve` does. The start continues as time passes. */
export function beginLife(
  world: VirtualWorld,
  id: string,
  change: Partial<NodeOptions['config']>,
  members: readonly string[],
  observe?: NodeOptions['observe'],
): ServerLife {
  const process = world.process(id);
  const life = new ServerLife(process);
  const note = (fields: object, message: string): void =>
    void life.logged.push(`${message} ${JSON.stringify(fields)}`);
  const logger: Logger = {
    ...{ debug: () => {}, info: note, warn: note, error: note, fatal: note },
    child: () => logger,
  };
  const config: NodeOptions['config'] = {
    ...{ nodeId: id, clusterId: 'test', listen: `${id}:7401`, peerListen: `${id}:7501`, dataDir: 'data' },
    members: new Map(members.map((member) => [member, `${member}:7501`])),
    ...{ initialClusterState: 'new', logLevel: 'silent', broker: DEFAULT_BROKER_TIMINGS },
    diskReserveBytes: 2 ** 29,
    raft: { electionTimeoutMs: 1_000, heartbeatMs: 100 },
    ...change,
  };
  const { clock, random } = process;
  const [net, disk] = [world.network.netOf(process), world.disk(id).diskOf(process)];
  const onFatal = (error: Error): void => void (life.fatal = error);
  const watched = observe === undefined ? {} : { observe };
  startNode({ config, clock, net, disk, random, logger, onFatal, ...watched }).then(
    (node) => (life.node = node),
    (error: unknown) => (life.refused = error),
  );
  return life;
}

/** Ends the life as kill -9 does. */
export function killLife(world: VirtualWorld, life: ServerLife): void {
  life.process.kill();
  world.disk(life.process.host).settle(false);
}
