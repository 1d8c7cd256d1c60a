import { applyAll } from '../apply-all.ts';
import { hasReachedFloor } from '../../../placement/model/features.ts';
import type { Clock } from '../../../raft/index.ts';
import { Machine } from '../../../src/apply/index.ts';
import {
  encodeCommand,
  COMMAND_VERSION,
  MAX_STATE_BYTES,
  type Command,
  type Proposed,
  type ProposeOptions,
} from '../../../src/command/index.ts';
import {
  Activity,
  ClusterTime,
  type ControlNode,
  type LeaderStatus,
  type RaftStatusView,
} from '../../../src/node/index.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { errorOf } from '../../../src/state/index.ts';
import { ChangeRing, type RingLimits } from '../../../src/watch/index.ts';
import { NO_CLOCKS } from '../../../src/node/clocks/wall-clocks.ts';

/** The duration of a write, a quorum round or a request to another node, ms. */
const HOP_MS = 1;

/** The entry with which the first leader raises a new cluster. */
const RISE = encodeCommand({
  version: COMMAND_VERSION,
  timeMs: 0,
  request: null,
  inTerm: null,
  command: { type: 'raiseVersion', to: COMMAND_VERSION },
});

/**
 * A quorum without Raft, for tests of the layers above it. The members share one applied state, and the test
 * names the leader. A write or a quorum round takes a moment of virtual time. Terms, no-ops, conditions on
 * the term and cluster time work as in a real node.
 */
export class LocalQuorum {
  readonly clusterId: string;
  readonly members = new Map<string, LocalMember>();
  readonly ring: ChangeRing;
  readonly machine: Machine;
  /** Every command in the log, in order. */
  readonly log: { readonly term: number; readonly command: Command }[] = [];
  /** While true, no quorum round and no write ends, as for a leader that is cut off. */
  held = false;
  /** While true, entries are not applied, so writes and linearizable reads wait. Quorum rounds continue. */
  writesHeld = false;
  /** If set, entries carry its time, and so the state has a history. */
  wallNow: (() => number) | undefined;
  term = 0;
  leaderId: string | null = null;
  /** The number of rounds so far, for tests of batching. */
  rounds = 0;
  #index = 0;
  #heldBack: (() => void)[] = [];

  constructor(clusterId: string, ring?: RingLimits) {
    this.clusterId = clusterId;
    this.ring = ring === undefined ? new ChangeRing() : new ChangeRing(ring);
    this.machine = new Machine(this.ring);
  }

  join(nodeId: string, clock: Clock): LocalMember {
    const member = new LocalMember(this, nodeId, clock);
    this.members.set(nodeId, member);
    return member;
  }

  /** Elects the member in a new term and applies its no-op. `null`: no leader. */
  elect(nodeId: string | null): void {
    const before = this.leader;
    this.term++;
    this.leaderId = nodeId;
    this.release();
    if (nodeId !== null) {
      this.#apply(new Uint8Array(0), 'noop');
      if (!hasReachedFloor(this.machine.view)) this.#apply(RISE, 'command');
    }
    for (const member of this.members.values()) {
      if (member.nodeId === nodeId) member.time.run();
      else member.time.stop();
    }
    for (const member of this.members.values()) if (member !== before) member.tell();
    before?.tell();
  }

  /** Returns a function that makes a new quorum with the state of now, as from a snapshot of the nodes' disks. */
  backup(): () => LocalQuorum {
    const data = this.machine.snapshot();
    const index = this.#index;
    const { term, wallNow } = this;
    return () => {
      const restored = Object.assign(new LocalQuorum(this.clusterId), { term, wallNow });
      restored.machine.restore(data, index);
      restored.#index = index;
      return restored;
    };
  }

  release(): void {
    this.held = false;
    this.writesHeld = false;
    for (const run of this.#heldBack.splice(0)) run();
  }

  get leader(): LocalMember | undefined {
    return this.leaderId === null ? undefined : this.members.get(this.leaderId);
  }

  clusterTimeMs(): number {
    return this.leader?.clusterTimeMs() ?? this.machine.view.timeMs;
  }

  /** Calls `then` once a quorum has acknowledged the current leader, or `fail` if another leads by then. */
  quorum(clock: Clock, waitsForApply: boolean, then: () => void, fail: () => void): void {
    const { term } = this;
    const attempt = (): void => {
      if (term !== this.term || this.leaderId === null) fail();
      else if (this.held || (waitsForApply && this.writesHeld)) this.#heldBack.push(attempt);
      else then();
    };
    clock.setTimeout(attempt, HOP_MS);
  }

  write(command: Command, options: ProposeOptions, timeMs = this.clusterTimeMs()): Proposed {
    this.log.push({ term: this.term, command });
    const data = encodeCommand({
      version: COMMAND_VERSION,
      timeMs,
      ...(this.wallNow && { wallMs: this.wallNow() }),
      request: options.request ?? null,
      inTerm: options.inTerm ?? null,
      command,
    });
    const result = this.#apply(data, 'command');
    if (result === null) throw new Error('a command without a result');
    if (!result.ok) throw errorOf(result);
    return { revision: result.revision, value: result.value };
  }

  #apply(data: Uint8Array, kind: 'noop' | 'command'): ReturnType<Machine['apply']>[number] {
    const [result] = applyAll(this.machine, [{ index: ++this.#index, term: this.term, kind, data }]);
    return result ?? null;
  }
}

/** One node of the quorum. */
export class LocalMember implements ControlNode {
  readonly activity = new Activity();
  readonly maxStateBytes = MAX_STATE_BYTES;
  readonly nodeId: string;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly #quorum: LocalQuorum;
  readonly #services = new Map<string, (params: never) => Promise<unknown>>();
  readonly #listeners = new Set<(leadership: LeaderStatus) => void>();

  constructor(quorum: LocalQuorum, nodeId: string, clock: Clock) {
    this.#quorum = quorum;
    this.nodeId = nodeId;
    this.clusterId = quorum.clusterId;
    this.clock = clock;
    this.time = new ClusterTime(clock, () => quorum.machine.view.timeMs);
  }

  get state(): ControlNode['state'] {
    return this.#quorum.machine.view;
  }

  get feed(): ControlNode['feed'] {
    return this.#quorum.ring;
  }

  leadership(): LeaderStatus {
    const { term, leaderId } = this.#quorum;
    return { term, leaderId, established: leaderId === this.nodeId };
  }

  onLeadership(listener: (leadership: LeaderStatus) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  tell(): void {
    for (const listener of this.#listeners) listener(this.leadership());
  }

  propose(command: Command, options: ProposeOptions): Promise<Proposed> {
    const quorum = this.#quorum;
    const { term } = quorum;
    return new Promise((resolve, reject) => {
      const wrongTerm = options.inTerm !== undefined && (options.inTerm !== term || quorum.leader !== this);
      if (quorum.leaderId === null || wrongTerm) {
        reject(new EvenkeelError('no_leader', 'no leader of that term here'));
        return;
      }
      const write = (): void => {
        try {
          resolve(quorum.write(command, options));
        } catch (error) {
          reject(error);
        }
      };
      const lost = (): void => reject(new EvenkeelError('outcome_unknown', 'the leader changed meanwhile'));
      quorum.quorum(this.clock, true, write, lost);
    });
  }

  readBarrier(): Promise<void> {
    return this.#round({ waitsForApply: true });
  }

  confirmLeadership(): Promise<void> {
    return this.#round({ waitsForApply: false });
  }

  #round({ waitsForApply }: { waitsForApply: boolean }): Promise<void> {
    const quorum = this.#quorum;
    quorum.rounds++;
    return new Promise((resolve, reject) => {
      const lost = (): void => reject(new EvenkeelError('no_leader', 'the leader changed meanwhile'));
      quorum.quorum(this.clock, waitsForApply, resolve, lost);
    });
  }

  async askLeader(method: string, params: unknown): Promise<never> {
    const leader = this.#quorum.leader;
    if (leader === undefined) throw new EvenkeelError('no_leader', 'nobody leads');
    return this.askMember(leader.nodeId, method, params);
  }

  async askMember(member: string, method: string, params: unknown): Promise<never> {
    const asked = this.#quorum.members.get(member);
    const service = asked?.service(method);
    if (service === undefined) throw new EvenkeelError('unknown_method', method);
    // As between processes, the request waits its turn and while the other process is stopped, and both
    // messages are copied.
    await new Promise<void>((arrived) => asked?.clock.setTimeout(arrived, HOP_MS));
    return structuredClone(await service(structuredClone(params) as never)) as never;
  }

  service(method: string): ((params: never) => Promise<unknown>) | undefined {
    return this.#services.get(method);
  }

  serve(method: string, service: (params: never) => Promise<unknown>): void {
    this.#services.set(method, service);
  }

  wallClocks() {
    return NO_CLOCKS;
  }

  clusterTimeMs(): number {
    return this.time.nowMs();
  }

  raftStatus(): RaftStatusView {
    const { term, leaderId } = this.#quorum;
    const { appliedIndex } = this.state;
    return {
      role: leaderId === this.nodeId ? 'leader' : 'follower',
      term,
      leaderId,
      commitIndex: appliedIndex,
      appliedIndex,
      lastIndex: appliedIndex,
      members: [...this.#quorum.members.keys()].map((id) => ({
        id,
        address: `${id}:1`,
        directory: 'd',
        voter: true,
      })),
      applicants: [],
      ready: leaderId !== null,
    };
  }
}
