import {
  newGroup,
  NO_MEMBERS,
  RaftError,
  RaftNode,
  type Configuration,
  type ConfigurationChange,
  type MemberRecord,
  type RaftErrorCode,
  type RaftLimits,
} from '../../raft/index.ts';
import { EvenkeelError, type ErrorCode } from '../../src/errors.ts';
import { openDataDirectory } from '../../src/log/index.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import { PeerTransport, statingVersions } from '../../src/wire/index.ts';
import {
  decodeResult,
  encodeCommand,
  encodeResult,
  RegisterMachine,
  type RegisterCommand,
  type RegisterResult,
} from './register-machine.ts';
import { tapStateMachine, tapStorage, tapTransport } from './taps.ts';
import type { BootContext, Member, MemberVerb, RegisterValue, SimTarget, WriteRequest } from './target.ts';

const CLUSTER_ID = 'simulated';
const PEER_PORT = 7501;
const TRANSFER_MS = 2_000;
const CHANGE_MS = 2_000;
const MAX_PENDING = 1_000;
const PROPOSE = 'registers.propose';

const CODES: Readonly<Record<RaftErrorCode, ErrorCode>> = {
  notLeader: 'no_leader',
  // The command certainly had no effect, so the client may retry it.
  notCommitted: 'unavailable',
  overloaded: 'overloaded',
  tooLarge: 'limit_exceeded',
  deadlineExceeded: 'deadline_exceeded',
  outcomeUnknown: 'outcome_unknown',
  refused: 'refused',
  stopped: 'unavailable',
};

/**
 * Consensus alone: the real core, node loop, log storage and peer transport, with registers as the state
 * machine.
 */
export const RAFT_TARGET: SimTarget = { member: bootRaftMember, broker: null };

async function bootRaftMember(context: BootContext): Promise<Member> {
  const { id, members, settings, process, net, disk, tap } = context;
  const { clock, random } = process;
  const directory = await openDataDirectory({
    disk,
    random,
    directory: 'data',
    clusterId: CLUSTER_ID,
    memberId: id,
  });
  const machine = new RegisterMachine();
  const { electionTimeoutMs, heartbeatMs } = settings;
  const limits: Partial<RaftLimits> = {
    electionTimeoutMs,
    heartbeatMs,
    ...settings.limits,
    snapshotRetryMs: electionTimeoutMs * 2,
    maxPendingProposals: MAX_PENDING,
    maxPendingReads: MAX_PENDING,
  };
  const transport = new PeerTransport({
    net,
    clock,
    random,
    logger: SILENT_LOGGER,
    self: {
      clusterId: CLUSTER_ID,
      memberId: id,
      directoryId: id,
      bootId: statingVersions(`${id}-${directory.bootCount}`),
      bootCount: directory.bootCount,
    },
    listen: `${id}:${PEER_PORT}`,
    peers: new Map(members.map((member) => [member, `${member}:${PEER_PORT}`])),
  });
  const node = await RaftNode.start({
    id,
    directory: id,
    configuration: firstConfiguration(context),
    storage: tapStorage(directory.storage, tap),
    transport: tapTransport(transport, tap),
    stateMachine: tapStateMachine(machine, () => machine.stateHash, tap),
    clock,
    random,
    limits,
  });
  node.onFatal((error) => context.onFatal(error));
  const member = new RaftMember(node, transport, machine, context);
  transport.serve(PROPOSE, async (data, { deadlineMs }) =>
    encodeResult(await member.proposeHere(data, deadlineMs)),
  );
  return member;
}

function recordOf(id: string): MemberRecord {
  return { directory: id, address: `${id}:${PEER_PORT}`, promote: true };
}

function firstConfiguration({ id, founders }: BootContext): Configuration {
  const members = Object.fromEntries(founders.map((founder) => [founder, recordOf(founder)]));
  return founders.includes(id) ? newGroup(members) : { ...NO_MEMBERS, members };
}

class RaftMember implements Member {
  readonly #node: RaftNode;
  readonly #transport: PeerTransport;
  readonly #machine: RegisterMachine;
  readonly #context: BootContext;

  constructor(node: RaftNode, transport: PeerTransport, machine: RegisterMachine, context: BootContext) {
    this.#node = node;
    this.#transport = transport;
    this.#machine = machine;
    this.#context = context;
  }

  readonly placement = null;

  get description(): string {
    const { role, term, leaderId, commitIndex, appliedIndex, lastIndex } = this.#node.status();
    return `${role} t${term} of ${leaderId ?? 'nobody'}, log ${lastIndex}, commit ${commitIndex}, applied ${appliedIndex}`;
  }

  get leads(): boolean {
    return this.#node.state.role === 'leader';
  }

  get term(): number {
    return this.#node.state.term;
  }

  get appliedIndex(): number {
    return this.#machine.appliedIndex;
  }

  get stateHash(): string {
    return this.#machine.stateHash;
  }

  get configuration(): Configuration {
    return this.#node.status().configuration;
  }

  changeMember(action: MemberVerb, id: string): Promise<void> {
    const type = ({ add: 'addLearner', promote: 'addVoter', remove: 'remove' } as const)[action];
    return this.changeVoters([{ type, id, record: recordOf(id) }]);
  }

  async changeVoters(changes: readonly ConfigurationChange[]): Promise<void> {
    await translated(this.#node.changeConfiguration(changes, this.#deadline(CHANGE_MS)));
  }

  /** Does nothing, because every register exists from the start. */
  prepare(): Promise<void> {
    return Promise.resolve();
  }

  async openSession(deadlineMs: number): Promise<number> {
    const result = await this.#propose({ type: 'open' }, deadlineMs);
    if (result.type !== 'opened') throw new Error(`opening a session returned ${result.type}`);
    return result.session;
  }

  async write(request: WriteRequest, deadlineMs: number): Promise<void> {
    await this.#propose({ type: 'write', ...request }, deadlineMs);
  }

  async read(key: string, deadlineMs: number): Promise<RegisterValue> {
    await translated(this.#node.readBarrier(this.#deadline(deadlineMs)));
    return this.#machine.read(key);
  }

  async transferLeadership(to: string): Promise<void> {
    await translated(this.#node.transferLeadership(to, this.#deadline(TRANSFER_MS)));
  }

  async snapshotNow(): Promise<void> {
    await translated(this.#node.snapshotNow());
  }

  checkBounds(): void {
    const { id, pendingProposals, pendingReads } = this.#node.status();
    if (pendingProposals > MAX_PENDING)
      throw new Error(`bound: ${id} has ${pendingProposals} pending proposals`);
    if (pendingReads > MAX_PENDING) throw new Error(`bound: ${id} has ${pendingReads} pending reads`);
  }

  async proposeHere(data: Uint8Array, deadlineMs: number): Promise<RegisterResult> {
    const applied = await translated(this.#node.propose(data, this.#deadline(deadlineMs)));
    return applied.result as RegisterResult;
  }

  /** Proposes here if this member leads, else through the leader that it knows. */
  async #propose(command: RegisterCommand, deadlineMs: number): Promise<RegisterResult> {
    const data = encodeCommand(command);
    const { role, leaderId } = this.#node.state;
    let result: RegisterResult;
    if (role === 'leader' || leaderId === null || leaderId === this.#context.id) {
      result = await this.proposeHere(data, deadlineMs);
    } else {
      result = decodeResult(await this.#transport.call(leaderId, PROPOSE, data, deadlineMs));
    }
    if (result.type === 'refused') throw new EvenkeelError(result.code, result.message);
    return result;
  }

  #deadline(ms: number): number {
    return this.#context.process.clock.now() + ms;
  }
}

async function translated<T>(promise: Promise<T>): Promise<T> {
  try {
    return await promise;
  } catch (error) {
    if (error instanceof RaftError) throw new EvenkeelError(CODES[error.code], error.message);
    throw error;
  }
}
