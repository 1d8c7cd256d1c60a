import { decodeBackup, recoverDirectory, restoreDirectory } from '../../src/backup/index.ts';
import type { AdminClient } from '../../src/client/index.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../src/control/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import type { ControlNode } from '../../src/node/index.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import { startNode, type NodeOptions } from '../../src/server.ts';
import type { SimDiskCopy } from '../world/disk.ts';
import type { Machines } from './machines.ts';
import { ignoreRefusal } from './refusal.ts';

export const CLUSTER_ID = 'simulated';
const ELECTION_MS = 8_000;
const ASK_MS = 100;

/** The volumes of all nodes at one moment. */
export interface NodeSnapshots {
  readonly group: number;
  readonly disks: ReadonlyMap<string, SimDiskCopy>;
}

/** The control-plane nodes of a site, with each way in which an operator can take them back in time. */
export class Nodes {
  readonly ids: readonly string[];
  /** Makes the planner of the nodes that start from now on. */
  planner: NodeOptions['planner'];
  /** By node: the settings with which it starts from now on, instead of the defaults. */
  readonly settings = new Map<string, Partial<NodeOptions['config']>>();
  readonly #machines: Machines;
  readonly #admin: AdminClient;
  /** The nodes that have a process. The value is `null` while a node does not serve yet. */
  readonly #running = new Map<string, ControlNode | null>();
  readonly #metrics = new WeakMap<ControlNode, (() => Promise<string>) | undefined>();
  /** Numbers the Raft group: a restore makes a new one. */
  #group = 0;
  #groups = 0;
  #last: ControlNode | null = null;

  constructor(machines: Machines, ids: readonly string[], admin: AdminClient) {
    this.#machines = machines;
    this.ids = ids;
    this.#admin = admin;
  }

  get leader(): ControlNode | undefined {
    const leader = this.#serving().find((node) => node.leadership().established);
    this.#last = leader ?? this.#last;
    return leader;
  }

  /** The leader, or else the last one. */
  get node(): ControlNode {
    const node = this.leader ?? this.#last;
    if (node === null) throw new Error('no node has led yet');
    return node;
  }

  /** Returns the leader's metrics, if there is a leader. */
  async metricsText(): Promise<string | undefined> {
    return this.leader && this.#metrics.get(this.leader)?.();
  }

  /** Empties the disks of all nodes, and starts them as a new cluster. */
  async formEmpty(): Promise<void> {
    this.#beginGroup(null);
    await this.#startAll();
  }

  async restore(file: Buffer): Promise<void> {
    const [nodeId = ''] = this.ids;
    this.#beginGroup(null);
    const founder = { nodeId, address: peerAddress(nodeId) };
    await restoreDirectory(decodeBackup(file, 'the backup'), founder, this.#machines.directoryOf(nodeId));
    await this.#growFrom(nodeId);
  }

  async restart(ids: readonly string[]): Promise<void> {
    for (const id of ids) this.#kill(id);
    await this.#startAll();
  }

  async recover(): Promise<void> {
    const { nodeId } = this.leader ?? this.#serving()[0] ?? this.node;
    this.#beginGroup(nodeId);
    await recoverDirectory(peerAddress(nodeId), this.#machines.directoryOf(nodeId));
    await this.#growFrom(nodeId);
  }

  snapshot(): NodeSnapshots {
    return { group: this.#group, disks: new Map(this.ids.map((id) => [id, this.#machines.snapshot(id)])) };
  }

  /** Starts some nodes on their snapshots. Those of an earlier group all go back, or two quorums would run. */
  async goBack({ group, disks }: NodeSnapshots, some: readonly string[]): Promise<void> {
    const ids = group === this.#group ? some : this.ids;
    this.#group = group;
    for (const [id, copy] of disks) if (ids.includes(id)) this.#kill(id).restore(copy);
    await this.#startAll();
  }

  /** Does what the guide says about nodes that do not vote. */
  async mend(): Promise<void> {
    if (this.leader === undefined) return this.recover();
    for (const id of this.ids.filter((each) => !this.#running.get(each))) {
      this.#kill(id).wipe();
      this.#start(id, 'existing');
      await this.#machines.world.pause(1_000);
      await this.#admin.call('member.replace', { id }).catch(ignoreRefusal);
    }
    await this.#addMembers();
  }

  async backup(): Promise<Buffer> {
    const { member, backupId } = await this.#admin.call('backup.begin');
    const chunks: Buffer[] = [];
    for (let done = false; !done;) {
      const answer = await this.#admin.call('backup.read', { member, backupId, chunk: chunks.length });
      chunks.push(Buffer.from(answer.data, 'base64'));
      done = answer.done;
    }
    return Buffer.concat(chunks);
  }

  #serving(): ControlNode[] {
    return [...this.#running.values()].filter((node) => node !== null);
  }

  /** Stops all nodes, and empties all disks but the founder's. */
  #beginGroup(founder: string | null): void {
    this.#group = ++this.#groups;
    for (const id of this.ids) {
      const disk = this.#kill(id);
      if (id !== founder) disk.wipe();
    }
  }

  async #growFrom(founder: string): Promise<void> {
    for (const id of this.ids) this.#start(id, id === founder ? 'new' : 'existing');
    await this.#elect();
    await this.#addMembers();
  }

  async #addMembers(): Promise<void> {
    const { world } = this.#machines;
    for (const id of this.ids) {
      const member = this.node.raftStatus().members.find((each) => each.id === id);
      if (member?.voter === true) continue;
      await world.pause(1_000);
      await this.#admin.call('member.add', { id, promote: true }).catch(ignoreRefusal);
    }
  }

  async #startAll(): Promise<void> {
    for (const id of this.ids) if (!this.#running.has(id)) this.#start(id, 'new');
    await this.#elect();
  }

  async #elect(): Promise<void> {
    const { world } = this.#machines;
    for (let ms = 0; this.leader === undefined && ms < ELECTION_MS; ms += ASK_MS) await world.pause(ASK_MS);
    await world.pause(500);
  }

  /** Starts a node without waiting for it, because a node that is not a member yet would wait for ever. */
  #start(nodeId: string, initialClusterState: 'new' | 'existing'): void {
    const config = {
      ...{ nodeId, clusterId: CLUSTER_ID, listen: `${nodeId}:7401`, peerListen: peerAddress(nodeId) },
      members: new Map(this.ids.map((id) => [id, peerAddress(id)])),
      ...({ dataDir: 'data', initialClusterState, logLevel: 'silent', diskReserveBytes: 2 ** 29 } as const),
      broker: DEFAULT_BROKER_TIMINGS,
      raft: { electionTimeoutMs: 1_000, heartbeatMs: 250 },
      ...this.settings.get(nodeId),
    };
    // A node that learns that its disk is old stops.
    const onFatal = (error: Error): void => {
      if (error instanceof EvenkeelError && error.code !== 'internal') this.#kill(nodeId);
      else this.#machines.world.fail(error);
    };
    this.#running.set(nodeId, null);
    const planner = this.planner && { planner: this.planner };
    startNode({ config, ...planner, ...this.#machines.begin(nodeId), logger: SILENT_LOGGER, onFatal }).then(
      (started) => {
        this.#running.set(nodeId, started.node);
        this.#metrics.set(started.node, started.metricsText?.bind(started));
      },
      onFatal,
    );
  }

  #kill(id: string): ReturnType<Machines['kill']> {
    this.#running.delete(id);
    return this.#machines.kill(id);
  }
}

function peerAddress(id: string): string {
  return `${id}:7501`;
}
