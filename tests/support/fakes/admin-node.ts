import { captureRows, ClusterState, encodeRows } from '../../../src/state/index.ts';
import type { Clock } from '../../../raft/index.ts';
import {
  Activity,
  type ControlNode,
  type DiskStatus,
  type LeaderStatus,
  type RaftStatusView,
} from '../../../src/node/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import {
  COMMAND_VERSION,
  MAX_STATE_BYTES,
  type Command,
  type Proposed,
  type ProposeOptions,
} from '../../../src/command/index.ts';
import type { LastPlan } from '../../../src/control/index.ts';
import { createMetrics, createProcessMetrics, type StorageFigures } from '../../../src/metrics/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import { createWebSocketNet } from '../../../src/platform/net/websocket-net.ts';
import type { Listener } from '../../../src/platform/net/net.ts';
import { createAdminSurface, prepareListeners, type AdminSurface } from '../../../src/wire/index.ts';
import { Harness } from '../../src/apply/harness.ts';
import { openGuard } from './open-guard.ts';
import { NO_CLOCKS } from '../../../src/node/clocks/wall-clocks.ts';

const PROCESS = createProcessMetrics('n1');

/** Tests return only the fields that they look at. */
type Service = (params: never) => Promise<unknown>;

/** Returns an empty state at the newest version. It takes no entry, so that the first command has revision 1. */
function risenHarness(): Harness {
  const [harness, state] = [new Harness(), new ClusterState()];
  state.setClusterVersion(COMMAND_VERSION);
  harness.machine.restore(Buffer.concat([...encodeRows(captureRows(state))]), 0);
  return harness;
}

/**
 * A node without a quorum. Commands go to the real state machine at once. Its settable fields imitate what a
 * quorum may do.
 */
export class HarnessNode implements ControlNode {
  readonly nodeId = 'n1';
  readonly clusterId = 'test';
  readonly maxStateBytes = MAX_STATE_BYTES;
  readonly harness: Harness;
  readonly feed;
  readonly activity = new Activity();
  readonly proposed: { command: Command; options: ProposeOptions }[] = [];
  readonly services = new Map<string, Service>();
  members: RaftStatusView['members'] = [
    { id: 'n1', address: '127.0.0.1:7501', directory: 'd1', voter: true },
  ];
  applicants: RaftStatusView['applicants'] = [];
  leaderId: string | null = 'n1';
  term = 3;
  ready = true;
  /** Runs before a proposal is applied, or instead of it if it throws. */
  onPropose: (command: Command) => Promise<void> = async () => undefined;
  onBarrier: () => Promise<void> = async () => undefined;
  onAskMember: (member: string, method: string) => Promise<unknown> = async (member) => {
    throw new EvenkeelError('unreachable', `cannot reach ${member}`);
  };

  constructor(harness = risenHarness()) {
    this.harness = harness;
    this.feed = harness.ring;
  }

  get state() {
    return this.harness.state;
  }

  leadership(): LeaderStatus {
    return { term: this.term, leaderId: this.leaderId, established: this.leaderId === this.nodeId };
  }

  onLeadership(): () => void {
    return () => undefined;
  }

  async propose(command: Command, options: ProposeOptions): Promise<Proposed> {
    this.proposed.push({ command, options });
    await this.onPropose(command);
    const result = this.harness.do(command, options.request ?? null);
    if (!result.ok) throw new EvenkeelError(result.error.code, result.error.message);
    return { revision: result.revision, value: result.value };
  }

  confirmLeadership(): Promise<void> {
    return Promise.resolve();
  }

  readBarrier(): Promise<void> {
    return this.onBarrier();
  }

  async askLeader(method: string, params: unknown): Promise<never> {
    if (this.leaderId === null) throw new EvenkeelError('no_leader', 'no leader is known');
    const service = this.services.get(method);
    // Unless a test says otherwise, the leader has observed nothing.
    if (service === undefined && method === 'shard.observations') {
      return { nowMs: this.state.timeMs, absent: [], reports: [], waits: [] } as never;
    }
    if (service === undefined) throw new EvenkeelError('unavailable', `nobody serves ${method} here`);
    return (await service(params as never)) as never;
  }

  async askMember(member: string, method: string, params: unknown): Promise<never> {
    const own = member === this.nodeId ? this.services.get(method) : undefined;
    return (await (own === undefined ? this.onAskMember(member, method) : own(params as never))) as never;
  }

  serve(method: string, service: Service): void {
    this.services.set(method, service);
  }

  wallClocks() {
    return { ...NO_CLOCKS, offsetsMs: new Map([[this.nodeId, 0]]) };
  }

  clusterTimeMs(): number {
    return this.state.timeMs;
  }

  raftStatus(): RaftStatusView {
    const { appliedIndex } = this.state;
    const role = this.leaderId === this.nodeId ? 'leader' : 'follower';
    return {
      role,
      term: this.term,
      leaderId: this.leaderId,
      commitIndex: appliedIndex,
      appliedIndex,
      lastIndex: appliedIndex,
      members: this.members,
      applicants: this.applicants,
      ready: this.ready,
    };
  }
}

/** The admin API of a `HarnessNode` on a real socket. */
export class AdminNode {
  readonly node: HarnessNode;
  readonly faults: unknown[] = [];
  readonly health = { storageOpen: true, draining: false };
  readonly disk: DiskStatus = {
    freeBytes: 3_000,
    reserveBytes: 1_000,
    nearlyFull: false,
    syncMs: 2,
    slow: false,
  };
  clock: Clock = createSystemClock();
  surface!: AdminSurface;
  #listener: Listener | null = null;
  /** The last plan of the leader, as `/metrics` sees it. */
  lastPlan: LastPlan | null = null;

  constructor(node = new HarnessNode()) {
    this.node = node;
  }

  static async start(node = new HarnessNode(), address = '127.0.0.1:0'): Promise<AdminNode> {
    const admin = new AdminNode(node);
    await admin.listen(address);
    return admin;
  }

  async listen(address: string): Promise<void> {
    const stats = {
      passes: 2,
      lastPassMs: 5,
      failedPasses: 1,
      accepted: new Map([['stage/balance', 4]]),
      layouts: new Map([['broker_joined', 1]]),
      refused: new Map([['stale', 3]]),
    };
    const lastPlan = (): LastPlan | null => this.lastPlan;
    const control = {
      stats,
      timeLeftMs: null,
      planningForMs: null,
      get lastPlan() {
        return lastPlan();
      },
    };
    const storage: StorageFigures = {
      disk: () => this.disk,
      usedBytes: async () => 5_000,
      log: () => ({
        firstIndex: 11,
        lastIndex: 20,
        logBytes: 700,
        snapshotIndex: 15,
        snapshotBytes: 900,
        fetchedBytes: 0,
        progress: {},
        pendingProposals: 0,
      }),
      sessions: () => 0,
      onSync: (listener) => listener(2),
    };
    const guard = openGuard(this.node, this.clock);
    guard.start();
    const config = { clusterId: 'test', nodeId: 'n1', members: new Map() };
    const metrics = createMetrics({
      listeners: await prepareListeners({ config, clock: this.clock, logger: SILENT_LOGGER }),
      guard,
      node: this.node,
      control,
      storage,
      cpu: { status: { latePart: 0, isShort: false } },
      brokers: { connections: 0 },
      clock: this.clock,
      ofProcess: PROCESS,
    });
    this.surface = createAdminSurface({
      guard,
      node: this.node,
      clock: this.clock,
      health: { storageOpen: () => this.health.storageOpen, draining: () => this.health.draining },
      metrics,
      version: '9.9.9',
      onFault: (error) => void this.faults.push(error),
    });
    this.#listener = await createWebSocketNet().listen(address, {
      routes: { '/rpc': this.surface.rpcRoute },
      http: this.surface.http,
    });
  }

  get address(): string {
    return this.#listener?.address ?? '';
  }

  get url(): string {
    return `http://${this.address}`;
  }

  async stop(): Promise<void> {
    this.surface.close();
    await this.#listener?.close();
    this.#listener = null;
  }

  /** Sends one JSON-RPC message by POST, as text. */
  async post(body: string): Promise<Response> {
    return fetch(`${this.url}/rpc`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
  }

  async call(
    method: string,
    params?: unknown,
  ): Promise<{ result?: Record<string, unknown>; error?: RpcError }> {
    const response = await this.post(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }));
    return (await response.json()) as { result?: Record<string, unknown>; error?: RpcError };
  }
}

export interface RpcError {
  readonly code: number;
  readonly message: string;
  readonly data: Readonly<Record<string, unknown>>;
}
