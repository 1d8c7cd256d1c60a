import {
  RaftNode,
  type Configuration,
  type RaftStorage,
  type StateMachine,
  type Transport,
} from '../raft/index.ts';
import { FIRST_CLUSTER_VERSION } from '../placement/model/features.ts';
import type { Clock } from './platform/clock.ts';
import type { Random } from './platform/random.ts';
import { Guard, OPEN_ACCESS, prepareAccess, type PreparedAccess } from './access/index.ts';
import { Machine } from './apply/index.ts';
import {
  askPeer,
  ClientAddresses,
  ClientListener,
  compareClocks,
  CpuWatch,
  findGroup,
  handOver,
  HoldFile,
  holdRefusal,
  laterHold,
  nextHold,
  LocalNode,
  logLeadership,
  followLeaderTime,
  raiseWhenPossible,
  recordElections,
  rejoinLostMembers,
  serveMembership,
  serveSnapshot,
  serveToPeers,
  serveTransfer,
  serveVersion,
  successors,
  timeApply,
  WallClocks,
  watchDisk,
  type Surfaces,
} from './node/index.ts';
import { replayStorage, serveBackups } from './backup/index.ts';
import { advertisedAddress, type ServeConfig } from './config.ts';
import { sharedSettings } from './shared-settings.ts';
import { failoverMsAt, Control, InlinePlanner, type PlannerHost } from './control/index.ts';
import type { EvenkeelError } from './errors.ts';
import type { Disk } from './platform/disk/disk.ts';
import { openDataDirectory, voidIfOld, type DataDirectory } from './log/index.ts';
import type { Logger } from './platform/logging/logger.ts';
import { createMetrics, type Metrics, type ProcessMetrics, type StorageFigures } from './metrics/index.ts';
import type { Net } from './platform/net/net.ts';
import { SyncTimes } from './platform/disk/sync-times.ts';
import { onePerTurn } from './platform/net/limits/one-per-turn.ts';
import { waitingForOwnName } from './platform/net/own-name.ts';
import { unawaited } from './platform/unawaited.ts';
import { asError } from './platform/thrown.ts';
import type { StateView } from './state/index.ts';
import { upgradeNodeDirectory } from './upgrade/index.ts';
import { VERSION } from './version.ts';
import { ChangeRing, type ChangeFeed } from './watch/index.ts';
import {
  ConsoleFiles,
  createAdminSurface,
  createBrokerSurface,
  PeerTransport,
  prepareListeners,
  statingVersions,
  type Demo,
  type ListenerSettings,
} from './wire/index.ts';

/** What one control-plane node is built from. */
export interface NodeOptions {
  readonly config: ServeConfig;
  readonly clock: Clock;
  readonly net: Net;
  readonly disk: Disk;
  readonly random: Random;
  readonly logger: Logger;
  /** Creates the planner. By default it runs on this thread. */
  readonly planner?: (state: StateView, feed: ChangeFeed, clock: Clock) => PlannerHost;
  /** Metrics of the process, shown with the node's own. Give them only if the node is alone in its process. */
  readonly processMetrics?: ProcessMetrics;
  /**
   * With `false`, leases keep their length while the node lacks CPU, for tests that rely on that. Default:
   * `true`.
   */
  readonly longLeases?: boolean;
  /** Handles the buttons that the console shows under `evenkeel dev`. */
  readonly demo?: Demo | undefined;
  /** Lets a test harness watch or replace the parts that consensus rests on. */
  readonly observe?: {
    /** Returns the storage to use instead. */
    storage(storage: RaftStorage): RaftStorage;
    /** Returns the transport to use instead. */
    transport(transport: Transport): Transport;
    /** Returns the state machine to use instead. */
    stateMachine(machine: StateMachine, view: StateView): StateMachine;
  };
  /**
   * Called if the node cannot continue: a write failed, its data are damaged, or it was removed from the
   * cluster. End the process with the exit code that `ERRORS` has for the error's code.
   */
  onFatal(error: Error): void;
}

/** A control-plane node that is serving. */
export interface RunningNode {
  readonly node: LocalNode;
  readonly raft: RaftNode;
  /** The bound address for brokers, RPC and HTTP. */
  readonly address: string;
  readonly peerAddress: string;
  /** Returns what `GET /metrics` answers. */
  metricsText?(): Promise<string>;
  /** Reads the TLS files now, and logs the outcome. The node also does that within a second of a change. */
  reloadKeys(): Promise<void>;
  /**
   * Transfers the leadership if this node has it, sends its clients to other nodes, and closes everything.
   */
  stop(): Promise<void>;
  /**
   * The error of a leadership transfer that `stop` gave up on, if that left other voters without a leader.
   */
  readonly gaveUp: EvenkeelError | null;
}

/** The steps that undo a start, run in reverse. */
class Stoppers {
  readonly #steps: (() => Promise<void> | void)[] = [];

  add(step: () => Promise<void> | void): void {
    this.#steps.push(step);
  }

  async run(): Promise<void> {
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) await step();
  }
}

/**
 * Builds and starts all parts of one node.
 * @returns the node, once it serves
 * @throws EvenkeelError with the reason why it cannot start (`address_in_use`, `directory_in_use`,
 *   `wrong_directory`, `corrupt`, …). Everything is closed then.
 */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  const stoppers = new Stoppers();
  const clocks = new WallClocks(options.config.nodeId, options.clock);
  try {
    return await build({ ...options, clock: clocks.agreed }, clocks, stoppers);
  } catch (error) {
    await stoppers.run();
    throw error;
  }
}

async function build(options: NodeOptions, clocks: WallClocks, stoppers: Stoppers): Promise<RunningNode> {
  const { config, clock, disk, random, logger } = options;
  const { nodeId: memberId, clusterId } = config;
  const listeners = await prepareListeners(options);
  stoppers.add(() => listeners.keys?.stop());
  const syncs = new SyncTimes(clock);
  const onStop = (step: () => void): void => stoppers.add(step);
  const access = await prepareAccess(config.access ?? OPEN_ACCESS, { clock, disk, logger, onStop });
  stoppers.add(() => access.auditSink?.close());
  const { dataDir } = config;
  const directory = await openDataDirectory({
    disk,
    random,
    directory: dataDir,
    clusterId,
    memberId,
    syncs,
    upgrade: upgradeNodeDirectory,
  });
  if (directory.wasMigrated) logger.info({ dataDir }, 'migrated the data directory of release 0.0.0');
  let storage: RaftStorage | null = directory.storage;
  // Until Raft owns the storage, a failed start must close it here.
  stoppers.add(() => storage?.close());
  const holds = await openHolds(options, directory);
  const clientNet = waitingForOwnName(options.net, clock, (reason) => logger.warn({}, reason));
  const early = new ConsoleFiles({ isDemo: options.demo !== undefined });
  const clients = await ClientListener.open(clientNet, config.listen, listeners.client, (request, response) =>
    early.serveEarly(request, response),
  );
  stoppers.add(() => clients.close());
  const peerNet = waitingForOwnName(options.net, clock, (reason) => {
    logger.warn({}, reason);
    clients.waitFor(reason);
  });
  const feed = new ChangeRing();
  const machine = new Machine(feed);
  const peers = createPeers({ ...options, net: peerNet }, { directory, listeners, state: machine.view });
  await peers.start();
  stoppers.add(() => peers.stop());
  const { configuration, group } = await joinGroup(options, { directory, peers, clients });

  const raft = await startRaft(options, { directory, peers, configuration, machine });
  storage = null;
  stoppers.add(() => {
    const stopped = raft.stop();
    // Writes that wait on lost files are failed, since Raft waits for its last write. Raft has begun to stop,
    // so it does not treat that as fatal.
    directory.loss?.release();
    return stopped;
  });
  const node = new LocalNode({
    nodeId: memberId,
    clusterId,
    clock,
    clocks,
    raft,
    state: machine.view,
    feed,
    maxStateBytes: config.maxStateBytes,
    hasLostFiles: () => directory.loss?.isLost === true,
    peers,
    logger,
  });

  stoppers.add(() => node.stop());
  timeApply(machine, node.activity, clock);
  serveTransfer(node, { raft, clock });
  serveSnapshot(node, raft);
  stoppers.add(serveBackups(node, machine, clock));
  const membership = {
    node,
    raft,
    clock,
    applicants: () => peers.applicants,
    newcomers: () => peers.newcomers,
    runsAt: (id: string) => peers.runsAt(id),
  };
  serveMembership(membership);
  stoppers.add(rejoinLostMembers(membership, logger));
  stoppers.add(compareClocks(node, clocks, logger));
  stoppers.add(recordElections(node));
  stoppers.add(followLeaderTime(node));
  serveVersion(node, holds);

  const health = { isStorageOpen: true, isDraining: false };
  const stopItself = (error: Error): void => {
    health.isStorageOpen = false;
    logger.fatal(
      { error: error.message, term: raft.status().term },
      'the node stops because of a fatal error',
    );
    options.onFatal(error);
  };
  raft.onFatal(stopItself);
  stoppers.add(raiseWhenPossible({ node, holds, clock, logger, onHeld: stopItself }));
  const diskWatch = watchDisk(node, {
    disk,
    clock,
    logger,
    syncs,
    directory: dataDir,
    reserveBytes: config.diskReserveBytes,
    slowMs: config.raft.electionTimeoutMs,
    check: () => directory.check(),
    findLoss: async () => (await directory.loss?.check()) ?? null,
    tidy: () => directory.storage.tidy(),
    onDamage: (error) => stopItself(asError(error)),
  });
  stoppers.add(() => diskWatch.stop());
  const figures: StorageFigures = {
    disk: () => diskWatch.status,
    usedBytes: () => disk.usedBytes(dataDir),
    log: () => raft.status(),
    sessions: () => machine.sessionCount,
    onSync: (listener) => syncs.onSync(listener),
  };

  const nodeLists = new ClientAddresses({
    node,
    clock,
    group,
    own: advertisedAddress(config, clients.address),
  });
  stoppers.add(() => nodeLists.stop());

  const { metrics, ...surfaces } = startSurfaces(
    options,
    { node, health, storage: figures, access, listeners, nodeLists },
    stoppers,
  );
  clients.serve({ ...surfaces, group });
  node.serve('node.twins', () => peers.findTwins());
  logLeadership(node, logger);
  let gaveUp: EvenkeelError | null = null;
  return {
    node,
    raft,
    address: clients.address,
    peerAddress: peers.address,
    metricsText: () => metrics.exposition(),
    reloadKeys: async () => listeners.keys?.reload(),
    stop: async () => {
      health.isDraining = true;
      const others = successors(raft);
      const error = await handOver({ raft, clock }, logger, others);
      // A failed transfer is reported only if another node is still connected. If all stop together, none
      // misses a leader.
      if (others.some((id) => peers.isConnected(id))) gaveUp = error;
      await stoppers.run();
    },
    get gaveUp() {
      return gaveUp;
    },
  };
}

/**
 * Opens the file of holds, and adds the hold that the node was started with.
 * @throws EvenkeelError `upgrade_required` if a hold keeps the stored cluster below the floor
 */
async function openHolds({ config, disk, clock }: NodeOptions, directory: DataDirectory): Promise<HoldFile> {
  const holds = await HoldFile.open(disk, config.dataDir);
  const version = config.holdClusterVersion;
  const hold =
    version === undefined ? holds.hold : nextHold(holds.hold, { version, held: true }, clock.wallNow());
  const latest = laterHold(holds.hold, hold);
  // Only the log can tell whether the cluster has passed the hold, so it is replayed where that matters.
  if (holdRefusal(latest, FIRST_CLUSTER_VERSION) !== null) {
    const { machine, snapshot, entries } = await replayStorage(directory.storage);
    const refusal = holdRefusal(latest, machine.view.clusterVersion);
    // An empty node learns the version from the cluster that it joins.
    if (refusal !== null && (snapshot !== null || entries.length > 0)) throw refusal;
  }
  await holds.merge(hold);
  return holds;
}

/** Starts `control`, and builds the handlers for brokers, RPC and HTTP. */
function startSurfaces(
  options: NodeOptions,
  parts: {
    readonly node: LocalNode;
    readonly health: { readonly isStorageOpen: boolean; readonly isDraining: boolean };
    readonly storage: StorageFigures;
    readonly access: PreparedAccess;
    readonly listeners: ListenerSettings;
    readonly nodeLists: ClientAddresses;
  },
  stoppers: Stoppers,
): Surfaces & { readonly metrics: Metrics } {
  const { config, clock, random, logger, processMetrics = null } = options;
  const { node, health, storage, nodeLists } = parts;
  const cpu: CpuWatch = new CpuWatch(clock, logger, (lateMs) => control.areHeartbeatsSlow(lateMs));
  cpu.start();
  stoppers.add(() => cpu.stop());
  node.serve('node.cpu', async () => cpu.status);
  const startedAtMs = clock.now();
  node.serve('node.settings', async () => ({
    upForMs: Math.round(clock.now() - startedAtMs),
    settings: sharedSettings(config, node.maxStateBytes),
  }));
  // Raft and its sockets may use every turn of the event loop. All other sliced work takes turns, one slice
  // at a time.
  const shared = onePerTurn(clock);
  const planner = options.planner?.(node.state, node.feed, shared) ?? new InlinePlanner(node.state);
  const control = new Control({
    node,
    clock: shared,
    timings: config.broker,
    planner,
    log: logger,
    longLeases: options.longLeases ?? true,
    lacksCpu: () => cpu.status.isShort,
  });
  control.start();
  stoppers.add(() => control.stop());
  const guard = new Guard({ ...parts.access, node, clock, random, logger });
  guard.start();
  stoppers.add(() => guard.stop());
  const { keys } = parts.listeners;
  if (keys !== null) node.serve('node.keys', async () => ({ problems: keys.problems }));
  const brokers = createBrokerSurface({
    nodeLists,
    node,
    guard,
    clock: shared,
    failoverMs: () => failoverMsAt(node.clusterTimeMs(), config.broker, node.state),
  });
  stoppers.add(() => brokers.drain());
  const metrics = createMetrics({
    node,
    control,
    storage,
    cpu,
    brokers,
    guard,
    listeners: parts.listeners,
    clock: shared,
    ofProcess: processMetrics,
  });
  const admin = createAdminSurface({
    nodeLists,
    node,
    guard,
    clock: shared,
    health: { storageOpen: () => health.isStorageOpen, draining: () => health.isDraining },
    metrics,
    version: VERSION,
    demo: options.demo,
    onFault: (error, where) =>
      logger.error({ error: String(error), where }, 'a request failed because of an internal error'),
  });
  stoppers.add(() => admin.close());
  return { broker: brokers.route, rpc: admin.rpcRoute, http: admin.http, metrics };
}

function createPeers(
  options: NodeOptions,
  parts: {
    readonly directory: DataDirectory;
    readonly listeners: ListenerSettings;
    readonly state: StateView;
  },
): PeerTransport {
  const { directory, listeners, state } = parts;
  const { config, net, clock, random, logger } = options;
  const bootId = [0, 1].map(() => random.nextUint32().toString(16).padStart(8, '0')).join('');
  return new PeerTransport({
    net,
    clock,
    random,
    logger,
    self: { ...directory.identity, bootId: statingVersions(bootId), bootCount: directory.bootCount },
    listen: config.peerListen,
    peers: config.members,
    ...listeners.peer,
    hasLog: directory.hasState,
    clusterVersion: () => state.clusterVersion,
    onExcluded: (error) => {
      logger.fatal({ code: error.code }, error.message);
      unawaited(voidIfOld(directory, error, logger).then(() => options.onFatal(error)));
    },
  });
}

async function joinGroup(
  { config, clock, disk, logger }: NodeOptions,
  parts: {
    readonly directory: DataDirectory;
    readonly peers: PeerTransport;
    readonly clients: ClientListener;
  },
): Promise<{ configuration: Configuration; group: string }> {
  const { directory, peers, clients } = parts;
  const { configuration, roster } = await findGroup({
    disk,
    clock,
    directory: config.dataDir,
    memberId: config.nodeId,
    directoryId: directory.identity.directoryId,
    hasState: directory.hasState,
    initialClusterState: config.initialClusterState,
    members: [...config.members].map(([id, address]) => ({ id, address })),
    ask: (member, deadlineMs) => askPeer(peers, member, 'node.bootstrap', {}, deadlineMs),
    serve: (answer) => serveToPeers(peers, clock, 'node.bootstrap', answer),
    roster: () => peers.roster,
    onRoster: (listener) => peers.onRoster(listener),
    applicants: () => peers.applicants,
    onWaiting: (reason) => {
      logger.info({}, reason);
      clients.waitFor(reason);
    },
  });
  peers.joined(roster);
  return { configuration, group: roster.group };
}

function startRaft(
  { config, clock, random, observe }: NodeOptions,
  parts: { directory: DataDirectory; peers: PeerTransport; configuration: Configuration; machine: Machine },
): Promise<RaftNode> {
  const { directory, peers, configuration, machine } = parts;
  return RaftNode.start({
    id: config.nodeId,
    directory: directory.identity.directoryId,
    configuration,
    storage: observe?.storage(directory.storage) ?? directory.storage,
    transport: observe?.transport(peers) ?? peers,
    stateMachine: observe?.stateMachine(machine, machine.view) ?? machine,
    clock,
    random,
    limits: config.raft,
  });
}
