import { FLOOR_CLUSTER_VERSION, hasReached, hasReachedFloor } from '../../placement/model/features.ts';
import type { RaftNode } from '../../raft/index.ts';
import {
  CAN_WAIT,
  commandProblem,
  checkEntry,
  encodeCommand,
  entryLimit,
  MAX_STATE_BYTES,
  readEntry,
  requirementOf,
  versionRefusal,
  type Command,
  type CommandEnvelope,
  type Proposed,
  type ProposeOptions,
  type Requirement,
} from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import { Backoff } from '../platform/backoff.ts';
import type { Timer } from '../platform/clock.ts';
import { decodeFrame, encodeStored } from '../platform/encoding/msgpack.ts';
import { containsToken } from '../platform/text/secrets.ts';
import { messageOf } from '../platform/thrown.ts';
import { sleep } from '../platform/waits.ts';
import { errorOf, Malformed, readResult, type CommandResult } from '../state/index.ts';
import type { ControlNode } from './control-node.ts';
import type { DiskGuard } from './disk/guard.ts';
import { fromRaft, NO_LEADER } from './errors.ts';
import { OrderGate } from './order-gate.ts';
import type { PeerCaller } from './peer-caller.ts';
import { SilentLeader, unlessSilent, type LeadershipSource } from './silent-leader.ts';

/** The call by which a follower passes an entry to the leader's `accept`. */
export const PROPOSE_METHOD = 'command.propose';
/** The waits after a leader refused or was unreachable. */
const BACKOFF = { firstMs: 50, maxMs: 1_000 };
/** How often a command looks whether the cluster has risen to the floor, which takes one entry. */
const FLOOR_POLL_MS = 10;

export interface ProposerParts {
  readonly node: LeadershipSource &
    Pick<ControlNode, 'nodeId' | 'maxStateBytes' | 'clusterTimeMs' | 'activity' | 'state' | 'readBarrier'>;
  readonly raft: Pick<RaftNode, 'propose'>;
  readonly peers: Pick<PeerCaller, 'call'>;
  readonly disks: Pick<DiskGuard, 'errorIfQuorumLacksSpace' | 'errorIfQuorumLostFiles'>;
}

/**
 * Takes commands on any member, checks them, passes them to the leader and resolves once they are applied.
 * It sends a command again only if the command is certainly in no log (hazard 35), or has a request id, which makes it
 * take effect once (hazard 34).
 */
export class Proposer {
  readonly gate = new OrderGate();
  readonly #node: ProposerParts['node'];
  readonly #raft: ProposerParts['raft'];
  readonly #peers: ProposerParts['peers'];
  readonly #disks: ProposerParts['disks'];
  readonly #limit: Pick<CommandEnvelope, 'maxStateBytes'>;

  constructor({ node, raft, peers, disks }: ProposerParts) {
    this.#node = node;
    this.#raft = raft;
    this.#peers = peers;
    this.#disks = disks;
    this.#limit = node.maxStateBytes < MAX_STATE_BYTES ? { maxStateBytes: node.maxStateBytes } : {};
  }

  /** Implements `ControlNode.propose`. */
  async propose(command: Command, options: ProposeOptions): Promise<Proposed> {
    const { nodeId, clock } = this.#node;
    const endMs = clock.now() + options.deadlineMs;
    const lastTryAtMs = Math.min(endMs, clock.now() + (options.leaderWaitMs ?? Infinity));
    checkCommand(command);
    const requirement = requirementOf(command);
    let data = this.#encode(command, requirement, options);
    // Nothing else is awaited before the first try, because a checked step must enter the log at once.
    const version = Math.max(requirement.version, FLOOR_CLUSTER_VERSION);
    if (command.type !== 'raiseVersion' && !hasReached(this.#node.state, version))
      await this.#awaitVersion({ ...requirement, version }, endMs);
    // The leader writes a cancellation for an operator. Its other orders change rows, which the members check.
    const isOrder = options.inTerm === undefined || command.type === 'cancelMoves';
    /** The reason why the outcome is unknown, if an earlier attempt may still take effect. */
    let unknown: SilentLeader | null = null;
    let backoff: Backoff | undefined;
    for (;;) {
      const tried = this.#node.leadership();
      const { leaderId } = tried;
      const local = leaderId === nodeId;
      if (options.inTerm !== undefined) checkLeadsTerm(tried, nodeId, options.inTerm);
      const tryMs = endMs - clock.now();
      if (tryMs <= 0) throw unknown ?? noLeader(leaderId);
      if (leaderId !== null) {
        let result: CommandResult | null = null;
        try {
          if (local) this.#checkDisks(command, options.inTerm ?? null);
          result = await (local
            ? this.#proposeHere(data, tryMs, isOrder)
            : this.#forward(leaderId, data, tryMs));
        } catch (error) {
          if (!maySendAgain(error, options)) throw unknown ?? error;
          if (error instanceof SilentLeader) unknown = error;
        }
        if (result !== null) return valueOrThrow(result, unknown);
      }
      // Without a leader there is nobody to retry with, so only an election or the deadline ends the wait.
      const leftMs = lastTryAtMs - clock.now();
      if (leftMs <= 0) throw unknown ?? noLeader(this.#node.leadership().leaderId);
      backoff ??= new Backoff(BACKOFF);
      const delayMs = backoff.next();
      await this.#leadershipAfter(tried, leaderId === null ? leftMs : Math.min(delayMs, leftMs));
      data = this.#encode(command, requirement, options);
    }
  }

  /** Proposes a command that another member forwarded. Leader only. Checks the bytes like those of any caller. */
  async accept(data: Uint8Array, deadlineMs: number): Promise<Uint8Array> {
    const { leaderId } = this.#node.leadership();
    if (leaderId !== this.#node.nodeId || !hasReachedFloor(this.#node.state)) throw noLeader(leaderId);
    const envelope = decodeForwarded(data);
    if (envelope.inTerm !== null) {
      throw new EvenkeelError('protocol_error', 'a command bound to one term must not be forwarded');
    }
    checkCommand(envelope.command);
    this.#checkDisks(envelope.command, null);
    const { version, request, command, by } = envelope;
    // The entry gets the leader's size limit and time, because a follower's cluster time stands still.
    const entry = encodeCommand({
      version,
      timeMs: this.#timeMs(),
      request,
      inTerm: null,
      command,
      wallMs: this.#wallMs(),
      ...(by !== undefined && { by }),
      ...this.#limit,
    });
    return encodeStored(await this.#proposeHere(entry, deadlineMs, true));
  }

  /** Waits for the rise to the floor, and then throws `upgrade_required` if the command needs more. */
  async #awaitVersion(requirement: Requirement, endMs: number): Promise<void> {
    const { state, clock } = this.#node;
    for (;;) {
      // This member may lag behind, so it catches up before it refuses the command.
      await this.#node.readBarrier(endMs - clock.now());
      const refusal = versionRefusal(requirement, state.clusterVersion);
      if (refusal === null) return;
      if (hasReachedFloor(state)) throw refusal;
      // A leader serves only from the floor on, so the caller may retry as after an election.
      if (clock.now() + FLOOR_POLL_MS >= endMs) throw noLeader(this.#node.leadership().leaderId);
      await sleep(clock, FLOOR_POLL_MS);
    }
  }

  /**
   * Throws if the members' disks cannot take the command, so that callers learn that at once. The leader's
   * own commands, which name their term, simply time out.
   */
  #checkDisks({ type }: Command, inTerm: number | null): void {
    const refusal =
      (inTerm === null ? this.#disks.errorIfQuorumLostFiles() : null) ??
      (CAN_WAIT.has(type) ? this.#disks.errorIfQuorumLacksSpace() : null);
    if (refusal !== null) throw refusal;
  }

  /** Encodes the entry with this member's cluster time. */
  #encode(command: Command, requirement: Requirement, options: ProposeOptions): Uint8Array {
    const data = encodeCommand({
      version: command.type === 'raiseVersion' ? command.to : requirement.version,
      timeMs: this.#timeMs(),
      wallMs: this.#wallMs(),
      request: options.request ?? null,
      inTerm: options.inTerm ?? null,
      command,
      ...this.#limit,
      ...(options.by !== undefined && { by: options.by }),
    });
    checkSize(command, data);
    if (containsToken(data)) {
      throw new EvenkeelError(
        'invalid_argument',
        'a name or label contains a token, which every reader would see: remove it',
      );
    }
    // The entry is decoded before it is proposed, since one that cannot be read would stop every member.
    try {
      checkEntry(data);
    } catch (error) {
      throw new EvenkeelError('invalid_argument', messageOf(error));
    }
    return data;
  }

  #timeMs(): number {
    return Math.max(0, Math.floor(this.#node.clusterTimeMs()));
  }

  #wallMs(): number {
    return Math.max(0, Math.floor(this.#node.clock.wallNow()));
  }

  async #proposeHere(entry: Uint8Array, deadlineMs: number, isOrder: boolean): Promise<CommandResult> {
    const { clock, activity } = this.#node;
    const beganAtMs = clock.now();
    const propose = (): ReturnType<RaftNode['propose']> => this.#raft.propose(entry, beganAtMs + deadlineMs);
    try {
      const { result } = await (isOrder ? this.gate.order(propose) : propose());
      activity.emit('committed', clock.now() - beganAtMs);
      return readResult(result, 'result');
    } catch (error) {
      throw fromRaft(error);
    }
  }

  async #forward(leaderId: string, data: Uint8Array, deadlineMs: number): Promise<CommandResult> {
    const call = this.#peers.call(leaderId, PROPOSE_METHOD, data, deadlineMs);
    const response = await unlessSilent(this.#node, leaderId, call);
    return readResult(decodeFrame(response), 'result');
  }

  /** Resolves once there is a leader other than the one tried, or one in a new term, or after the delay. */
  #leadershipAfter(tried: { leaderId: string | null; term: number }, delayMs: number): Promise<void> {
    const { clock } = this.#node;
    return new Promise((resolve) => {
      let timer: Timer | null = null;
      const finish = (): void => {
        unsubscribe();
        if (timer !== null) clock.clearTimeout(timer);
        resolve();
      };
      const unsubscribe = this.#node.onLeadership(() => {
        const { leaderId, term } = this.#node.leadership();
        if (leaderId !== null && (leaderId !== tried.leaderId || term !== tried.term)) finish();
      });
      timer = clock.setTimeout(finish, Math.max(0, delayMs));
    });
  }
}

function checkCommand(command: Command): void {
  const problem = commandProblem(command);
  if (problem !== null) throw new EvenkeelError(problem.code, problem.message);
}

function checkSize(command: Command, data: Uint8Array): void {
  const limit = entryLimit(command);
  if (data.byteLength <= limit) return;
  throw new EvenkeelError(
    'limit_exceeded',
    `the ${command.type} entry has ${data.byteLength} bytes, at most ${limit} are allowed: send it in parts`,
  );
}

function decodeForwarded(data: Uint8Array): CommandEnvelope {
  try {
    const envelope = readEntry(decodeFrame(data));
    checkSize(envelope.command, data);
    return envelope;
  } catch (error) {
    throw error instanceof Malformed ? new EvenkeelError('protocol_error', error.message) : error;
  }
}

/**
 * Returns the value of a command's result, or throws its error.
 * @param unknown Why an earlier attempt may have taken effect, or `null` if there was none.
 */
function valueOrThrow(result: CommandResult, unknown: SilentLeader | null): Proposed {
  if (result.ok) return { revision: result.revision, value: result.value };
  // After an earlier attempt, an expired session means an unknown outcome: that attempt may have taken effect
  // before the session was dropped.
  throw result.error.code === 'session_expired' && unknown !== null ? unknown : errorOf(result);
}

/** Throws `no_leader` unless this node leads in the term to which a command is bound. */
function checkLeadsTerm(
  { leaderId, term }: { leaderId: string | null; term: number },
  nodeId: string,
  inTerm: number,
): void {
  if (leaderId === nodeId && term === inTerm) return;
  throw new EvenkeelError('no_leader', `this node is not the leader in term ${inTerm}`, { leader: leaderId });
}

/**
 * Whether a command may be sent again after this error. If the leader has fallen silent, the command may be
 * in its log, so it needs a request id. A command that is bound to one term is never passed to another leader.
 */
function maySendAgain(error: unknown, { request, inTerm }: ProposeOptions): boolean {
  if (error instanceof SilentLeader && request !== undefined) return true;
  return isCertainlyUnproposed(error) && inTerm === undefined;
}

/** Whether the command is certainly in no log and never will be. */
function isCertainlyUnproposed(error: unknown): boolean {
  return error instanceof EvenkeelError && (error.code === 'no_leader' || error.code === 'unavailable');
}

function noLeader(leaderId: string | null): EvenkeelError {
  const message = leaderId === null ? NO_LEADER : `the leader ${leaderId} did not accept the command`;
  return new EvenkeelError('no_leader', message, { leader: leaderId });
}
