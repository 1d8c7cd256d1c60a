import { DEFAULT_POLICY, isServing, type Lifecycle, type Resource } from '../../placement/model/index.ts';
import type { Configuration, ConfigurationChange, RaftNode } from '../../raft/index.ts';
import { DATA_ADDRESS } from '../../src/broker/index.ts';
import type { ServeConfig } from '../../src/config.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../src/control/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { askForChange, type LocalNode } from '../../src/node/index.ts';
import type { Clock } from '../../src/platform/clock.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import { startNode } from '../../src/server.ts';
import {
  assignmentWithId,
  shardIdOf,
  waitsForDisks,
  type AssignmentRow,
  type StateView,
} from '../../src/state/index.ts';
import { storedShards, storingBrokers, troubledPart, unbalancedPart } from '../checks/balance.ts';
import { checkConditions } from '../checks/conditions.ts';
import type { CopyChecks } from '../checks/copies.ts';
import { RowChecks } from '../checks/rows.ts';
import { NON_EXCLUSIVE, SHARDS } from '../scenario.ts';
import { guarded, type SimWorld } from '../world/world.ts';
import { bootBroker, CLUSTER_ID, PORT, storedRecords } from './server-broker.ts';
import { byId, cancelMoves, rebalance, reimport, rename } from './server-operations.ts';
import { tapStateMachine, tapStorage, tapTransport } from './taps.ts';
import type {
  BootContext,
  Member,
  MemberVerb,
  OperatorCommand,
  PlacementView,
  RegisterValue,
  SimTarget,
  WriteRequest,
} from './target.ts';

const PEER_PORT = 7501;
const RESERVE_BYTES = 2 ** 29;
const TRANSFER_MS = 2_000;
const CHANGE_MS = 2_000;
/** A register is this label of a resource. */
const LABEL = 'value';

/** The whole system: nodes as `evenkeel serve` runs them, and reference brokers. */
export const SERVER_TARGET: SimTarget = {
  member: bootNode,
  broker: { boot: bootBroker, stored: storedRecords },
};

async function bootNode(context: BootContext): Promise<Member> {
  const { process, net, disk, tap } = context;
  const running = await startNode({
    config: buildConfig(context),
    clock: process.clock,
    net,
    disk,
    random: process.random,
    logger: SILENT_LOGGER,
    observe: {
      storage: (storage) => tapStorage(storage, tap),
      transport: (transport) => tapTransport(transport, tap),
      stateMachine: (machine, view) => {
        const checked = checkConditions(machine, view, (error) => process.world.fail(error));
        return tapStateMachine(checked, () => view.stateHash, tap);
      },
    },
    onFatal: (error) => context.onFatal(error),
  });
  const { node, raft } = running;
  checkRows(node, process.world, context.copyChecks);
  const { replicationFactor, minInSync } = context;
  return new ServerMember({
    node,
    raft,
    clock: process.clock,
    copies: { replicationFactor, minInSync },
    metricsText: () => running.metricsText!(),
  });
}

function checkRows({ state, feed }: LocalNode, world: SimWorld, copies: CopyChecks): void {
  const checks = new RowChecks(state);
  const follow = (): void => {
    guarded(world, () => {
      for (const row of state.assignments.list()) copies.applied(byId(row));
    });
    feed.subscribe(
      state.revision,
      (set) =>
        guarded(world, () => {
          checks.applied(set);
          for (const change of set.changes)
            if (change.kind === 'assignment') copies.applied(byId(change.assignment));
        }),
      follow,
    );
  };
  follow();
}

function buildConfig({ id, founders, settings }: BootContext): ServeConfig {
  const { electionTimeoutMs, heartbeatMs, limits } = settings;
  const raft = { electionTimeoutMs, heartbeatMs, ...limits, snapshotRetryMs: 2 * electionTimeoutMs };
  return {
    nodeId: id,
    clusterId: CLUSTER_ID,
    members: new Map([...founders, id].map((member) => [member, `${member}:${PEER_PORT}`])),
    listen: `${id}:${PORT}`,
    peerListen: `${id}:${PEER_PORT}`,
    dataDir: 'data',
    diskReserveBytes: RESERVE_BYTES,
    initialClusterState: founders.includes(id) ? 'new' : 'existing',
    logLevel: 'silent',
    raft,
    broker: DEFAULT_BROKER_TIMINGS,
  };
}

type Copies = Pick<Resource, 'replicationFactor' | 'minInSync'>;

class ServerMember implements Member, PlacementView {
  readonly metricsText: () => Promise<string>;
  readonly #node: LocalNode;
  readonly #raft: RaftNode;
  readonly #clock: Clock;
  readonly #copies: Copies;

  constructor(parts: {
    readonly node: LocalNode;
    readonly raft: RaftNode;
    readonly clock: Clock;
    readonly copies: Copies;
    readonly metricsText: () => Promise<string>;
  }) {
    this.metricsText = parts.metricsText;
    this.#node = parts.node;
    this.#raft = parts.raft;
    this.#clock = parts.clock;
    this.#copies = parts.copies;
  }

  get placement(): PlacementView {
    return this;
  }

  memberOf(id: string): { directory: string; voter: boolean } | undefined {
    return this.#node.raftStatus().members.find((member) => member.id === id);
  }

  get configuration(): Configuration {
    return this.#raft.status().configuration;
  }

  async changeMember(action: MemberVerb, id: string): Promise<void> {
    const change = action === 'add' ? { action, id, address: null, promote: true } : { action, id };
    await askForChange({ node: this.#node, clock: this.#clock }, change, CHANGE_MS);
  }

  async changeVoters(changes: readonly ConfigurationChange[]): Promise<void> {
    await this.#raft.changeConfiguration(changes, this.#clock.now() + CHANGE_MS);
  }

  async replaceMember(id: string, deadlineMs: number): Promise<void> {
    await this.#node.askLeader('member.change', { action: 'replace', id, deadlineMs }, deadlineMs);
  }

  addressOf(shard: string): string | null {
    const { brokers } = this.#node.state;
    const leader = assignmentWithId(this.#node.state, shard)?.leader;
    return leader === undefined ? null : (brokers.get(leader)?.addresses[DATA_ADDRESS] ?? null);
  }

  isSpare(broker: string): boolean {
    const isUp = storingBrokers(this.#node.state).every(
      (row) => isServing(row) && row.shutdown === undefined,
    );
    const isHeldTwice = this.shards.every(({ inSync }) => !inSync.includes(broker) || inSync.length > 1);
    return isUp && isHeldTwice;
  }

  async operate(change: OperatorCommand, deadlineMs: number): Promise<void> {
    await this.#node.propose(change, { deadlineMs });
  }

  async setDrain(broker: string, drain: boolean, deadlineMs: number): Promise<void> {
    await this.#node.propose({ type: 'setDrain', broker, drain }, { deadlineMs });
  }

  lost(): string[] {
    const { state } = this.#node;
    const isHere = (lifecycle: Lifecycle): boolean => lifecycle === 'live' || lifecycle === 'draining';
    if (!storingBrokers(state).every(({ lifecycle }) => isHere(lifecycle))) return [];
    return storedShards(state)
      .filter((row) => row.inSync.length === 0 && !waitsForDisks(row))
      .map(({ shard }) => shard);
  }

  async evict(broker: string, force: boolean, deadlineMs: number): Promise<void> {
    await this.#node.askLeader('broker.evict', { broker, force, request: null }, deadlineMs);
  }

  async readmitAll(deadlineMs: number): Promise<void> {
    for (const { id: broker, evicted } of [...this.#node.state.brokers.values()]) {
      if (evicted) await this.#node.propose({ type: 'readmitBroker', broker }, { deadlineMs });
    }
  }

  async abandon(shard: string, deadlineMs: number): Promise<void> {
    await this.#node.propose({ type: 'abandonShard', shard, expectedGeneration: null }, { deadlineMs });
  }

  get state(): StateView {
    return this.#node.state;
  }

  get clusterTimeMs(): number {
    return this.#node.clusterTimeMs();
  }

  get shards(): readonly AssignmentRow[] {
    return storedShards(this.#node.state).map(byId);
  }

  get troubles(): string[] {
    return troubledPart(this.#node.state);
  }

  ledBy(broker: string): string[] {
    const rows = this.#node.state.assignments.list();
    return rows.filter(({ leader }) => leader === broker).map(shardIdOf);
  }

  async setPolicy(changes: Readonly<Record<string, number>> | null, deadlineMs: number): Promise<void> {
    const patch = changes ?? DEFAULT_POLICY;
    await this.#node.propose({ type: 'setPolicy', expectedRevision: null, patch }, { deadlineMs });
  }

  async cancelMoves(deadlineMs: number): Promise<void> {
    await cancelMoves(this.#node, deadlineMs);
  }

  async rebalance(deadlineMs: number): Promise<void> {
    await rebalance(this.#node, deadlineMs);
  }

  async handOver(id: string, to: string, deadlineMs: number): Promise<void> {
    const shard = assignmentWithId(this.#node.state, id)?.shard ?? id;
    const move = { shard, role: 'leader', from: null, to, dryRun: false } as const;
    const params = { ...move, expectedGeneration: null, request: null };
    await this.#node.askLeader('move.start', params, deadlineMs);
  }

  async backup(deadlineMs: number): Promise<Buffer> {
    const node = this.#node;
    const { backupId } = await node.askMember(node.nodeId, 'backup.begin', {}, deadlineMs);
    const chunks: Buffer[] = [];
    for (;;) {
      const { data, done } = await node.askMember(
        node.nodeId,
        'backup.read',
        { backupId, chunk: chunks.length },
        deadlineMs,
      );
      chunks.push(Buffer.from(data, 'base64'));
      if (done) return Buffer.concat(chunks);
    }
  }

  async reimport(byMs: number, deadlineMs: number): Promise<void> {
    await reimport(this.#node, byMs, deadlineMs);
  }

  readonly rename: PlacementView['rename'] = (action, deadlineMs) => rename(this.#node, action, deadlineMs);

  unbalanced(): string | null {
    return unbalancedPart(this.#node.state);
  }

  get description(): string {
    const { role, term, leaderId, commitIndex, appliedIndex, lastIndex } = this.#raft.status();
    return `${role} t${term} of ${leaderId ?? 'nobody'}, log ${lastIndex}, commit ${commitIndex}, applied ${appliedIndex}`;
  }

  get leads(): boolean {
    return this.#raft.state.role === 'leader';
  }

  get term(): number {
    return this.#raft.state.term;
  }

  get appliedIndex(): number {
    return this.#node.state.appliedIndex;
  }

  get stateHash(): string {
    return this.#node.state.stateHash;
  }

  async prepare(keys: readonly string[], deadlineMs: number): Promise<void> {
    // Damping is set to begin only after a broker's second time down. Its quiet time outlasts a run, so
    // otherwise no leadership would return to a broker amid faults.
    if (this.#node.state.policy.dampAfterDowns === undefined)
      await this.setPolicy({ dampAfterDowns: 1 }, deadlineMs);
    for (const name of keys) {
      const resource = {
        kind: 'stream' as const,
        name,
        shards: SHARDS,
        ...this.#copies,
        durable: true,
        zonePolicy: null,
        labels: {},
        ...(NON_EXCLUSIVE.includes(name) && { exclusive: false }),
      };
      try {
        await this.#node.propose({ type: 'createResource', resource }, { deadlineMs });
      } catch (error) {
        // Another client, or an earlier attempt, has created it.
        if (!(error instanceof EvenkeelError && error.code === 'already_exists')) throw error;
      }
    }
  }

  async openSession(deadlineMs: number): Promise<number> {
    const opened = await this.#node.propose({ type: 'openSession' }, { deadlineMs });
    return (opened.value as { session: number }).session;
  }

  async write(write: WriteRequest, deadlineMs: number): Promise<void> {
    const { session, n, key, value, expectedRevision } = write;
    const labels = { [LABEL]: value };
    await this.#node.propose(
      { type: 'alterResource', kind: 'stream', name: key, expectedRevision, labels },
      { deadlineMs, request: { session, n } },
    );
  }

  async read(key: string, deadlineMs: number): Promise<RegisterValue> {
    await this.#node.readBarrier(deadlineMs);
    const row = this.#node.state.resources.get(`stream:${key}`);
    return { value: row?.labels[LABEL] ?? null, revision: row?.revision ?? 0 };
  }

  async transferLeadership(to: string): Promise<void> {
    await this.#raft.transferLeadership(to, this.#clock.now() + TRANSFER_MS);
  }

  async snapshotNow(): Promise<void> {
    await this.#raft.snapshotNow();
  }

  checkBounds(): void {
    const { id, pendingProposals, pendingReads } = this.#raft.status();
    if (pendingProposals > MAX_PENDING)
      throw new Error(`bound: ${id} has ${pendingProposals} pending proposals`);
    if (pendingReads > MAX_PENDING) throw new Error(`bound: ${id} has ${pendingReads} pending reads`);
  }
}

/**
 * The most pending proposals or reads that a node may have. That is far more than the requests in flight in
 * any run.
 */
const MAX_PENDING = 500;
