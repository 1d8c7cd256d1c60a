import { RaftError } from '../../raft/index.ts';
import type { Timer } from '../platform/clock.ts';
import { EvenkeelError } from '../errors.ts';
import { decodeFrame, encodeStored } from '../platform/encoding/msgpack.ts';
import { containsToken } from '../platform/text/secrets.ts';
import { errorOf, Malformed, readResult, type CommandResult } from '../state/index.ts';
import { decodeCommand, encodeCommand, entryLimit, readEntry } from './codec.ts';
import { MAX_STATE_BYTES } from './limits.ts';
import type { Proposed, ProposeOptions } from './proposal.ts';
import { SilentLeader, unlessSilent, type LeaderNews } from './silent-leader.ts';
import { CAN_WAIT, COMMAND_VERSION, type Command, type CommandEnvelope } from './types.ts';
import { commandProblem } from './validate.ts';

/** What the proposer needs from the node. All durations are in ms from now. */
export interface ProposalPath extends LeaderNews {
  readonly nodeId: string;
  /** The limit on the size of the state while this node leads. `MAX_STATE_BYTES` by default. */
  readonly maxStateBytes?: number;
  clusterTimeMs(): number;
  /** Returns the reason why this leader refuses commands that can wait (`CAN_WAIT`), or null. */
  refusal(): EvenkeelError | null;
  /**
   * Appends an entry to the log and resolves with the result of applying exactly this entry. Rejects with a
   * RaftError.
   */
  proposeHere(data: Uint8Array, deadlineMs: number): Promise<{ readonly result: unknown }>;
  /** Runs `accept` on the leader. Rejects with an EvenkeelError; `unavailable` means that nothing was sent. */
  forward(leaderId: string, data: Uint8Array, deadlineMs: number): Promise<Uint8Array>;
}

/** The first wait after a leader refused or was unreachable. It doubles with each try. */
const FIRST_BACK_OFF_MS = 50;
const MAX_BACK_OFF_MS = 1_000;

/**
 * Takes commands on any member, checks them, passes them to the leader and resolves once they are applied.
 * It sends a command again only if the command is certainly in no log (hazard 35), or has a request id, which makes it
 * take effect once (hazard 34).
 */
export class Proposer {
  readonly #path: ProposalPath;
  readonly #limit: Pick<CommandEnvelope, 'maxStateBytes'>;

  constructor(path: ProposalPath) {
    this.#path = path;
    const { maxStateBytes = MAX_STATE_BYTES } = path;
    this.#limit = maxStateBytes < MAX_STATE_BYTES ? { maxStateBytes } : {};
  }

  /** Implements `ControlNode.propose`. */
  async propose(command: Command, options: ProposeOptions): Promise<Proposed> {
    const { nodeId, clock } = this.#path;
    const endMs = clock.now() + options.deadlineMs;
    let data = this.#encode(command, options);
    /** Why the outcome is unknown: an earlier attempt may still take effect. */
    let unknown: SilentLeader | null = null;
    for (let backOffMs = FIRST_BACK_OFF_MS; ; backOffMs = Math.min(2 * backOffMs, MAX_BACK_OFF_MS)) {
      const tried = this.#path.leadership();
      const { leaderId } = tried;
      const local = leaderId === nodeId;
      if (options.inTerm !== undefined && (!local || tried.term !== options.inTerm)) {
        throw new EvenkeelError('no_leader', `this node is not the leader in term ${options.inTerm}`, {
          leader: leaderId,
        });
      }
      const tryMs = endMs - clock.now();
      if (tryMs <= 0) throw unknown ?? noLeader(leaderId);
      if (leaderId !== null) {
        let result: CommandResult | null = null;
        try {
          if (local) this.#checkSpace(command);
          result = local ? await this.#proposeHere(data, tryMs) : await this.#forward(leaderId, data, tryMs);
        } catch (error) {
          if (error instanceof SilentLeader && options.request !== undefined) unknown = error;
          else if (!isCertainlyUnproposed(error) || options.inTerm !== undefined) throw unknown ?? error;
        }
        if (result !== null) return proposed(result, unknown);
      }
      const leftMs = endMs - clock.now();
      await this.#leadershipAfter(tried, leaderId === null ? leftMs : Math.min(backOffMs, leftMs));
      data = this.#encode(command, options);
    }
  }

  /** Proposes a command that another member forwarded. Leader only. Checks the bytes like those of any caller. */
  async accept(data: Uint8Array, deadlineMs: number): Promise<Uint8Array> {
    const { leaderId } = this.#path.leadership();
    if (leaderId !== this.#path.nodeId) throw noLeader(leaderId);
    const { maxStateBytes: _ofFollower, ...envelope } = decodeForwarded(data);
    if (envelope.inTerm !== null) {
      throw new EvenkeelError('protocol_error', 'a command bound to one term must not be forwarded');
    }
    checkCommand(envelope.command);
    this.#checkSpace(envelope.command);
    // Use the leader's time, because a follower's cluster time stands still.
    const entry = encodeCommand({
      ...envelope,
      ...this.#limit,
      timeMs: this.#timeMs(),
      wallMs: this.#wallMs(),
    });
    return encodeStored(await this.#proposeHere(entry, deadlineMs));
  }

  #checkSpace({ type }: Command): void {
    const refusal = CAN_WAIT.has(type) ? this.#path.refusal() : null;
    if (refusal !== null) throw refusal;
  }

  /** Encodes the entry with this member's cluster time. */
  #encode(command: Command, options: ProposeOptions): Uint8Array {
    checkCommand(command);
    const data = encodeCommand({
      version: COMMAND_VERSION,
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
    try {
      decodeCommand(data);
    } catch (error) {
      throw new EvenkeelError('invalid_argument', error instanceof Error ? error.message : String(error));
    }
    return data;
  }

  #timeMs(): number {
    return Math.max(0, Math.floor(this.#path.clusterTimeMs()));
  }

  #wallMs(): number {
    return Math.max(0, Math.floor(this.#path.clock.wallNow()));
  }

  async #proposeHere(entry: Uint8Array, deadlineMs: number): Promise<CommandResult> {
    try {
      const { result } = await this.#path.proposeHere(entry, deadlineMs);
      return readResult(result, 'result');
    } catch (error) {
      throw fromRaft(error);
    }
  }

  async #forward(leaderId: string, data: Uint8Array, deadlineMs: number): Promise<CommandResult> {
    const response = await unlessSilent(this.#path, leaderId, this.#path.forward(leaderId, data, deadlineMs));
    return readResult(decodeFrame(response), 'result');
  }

  /** Resolves once there is a leader other than the one tried, or one in a new term, or after the delay. */
  #leadershipAfter(tried: { leaderId: string | null; term: number }, delayMs: number): Promise<void> {
    const { clock } = this.#path;
    return new Promise((resolve) => {
      let timer: Timer | null = null;
      const finish = (): void => {
        unsubscribe();
        if (timer !== null) clock.clearTimeout(timer);
        resolve();
      };
      const unsubscribe = this.#path.onLeadership(() => {
        const { leaderId, term } = this.#path.leadership();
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
    if (error instanceof EvenkeelError) throw error;
    const message =
      error instanceof Malformed ? error.message : 'the forwarded command has an unknown version';
    throw new EvenkeelError('protocol_error', message);
  }
}

/** @param unknown why an earlier attempt may have taken effect; null without one */
function proposed(result: CommandResult, unknown: SilentLeader | null): Proposed {
  if (result.ok) return { revision: result.revision, value: result.value };
  // The earlier attempt may have taken effect before the session was dropped.
  throw result.error.code === 'session_expired' && unknown !== null ? unknown : errorOf(result);
}

/** Whether the command is certainly in no log and never will be. */
function isCertainlyUnproposed(error: unknown): boolean {
  return error instanceof EvenkeelError && (error.code === 'no_leader' || error.code === 'unavailable');
}

function noLeader(leaderId: string | null): EvenkeelError {
  const message =
    leaderId === null
      ? 'no leader is known: a quorum of members must be up and reach each other'
      : `the leader ${leaderId} did not accept the command`;
  return new EvenkeelError('no_leader', message, { leader: leaderId });
}

/** Translates a RaftError into the error codes that callers know. */
export function fromRaft(error: unknown): unknown {
  if (!(error instanceof RaftError)) return error;
  const open = { outcome: 'unknown' };
  switch (error.code) {
    case 'notLeader':
      return new EvenkeelError('no_leader', error.message, { leader: error.leaderId });
    case 'notCommitted':
    case 'stopped':
    case 'refused':
      return new EvenkeelError('unavailable', error.message);
    case 'overloaded':
      return new EvenkeelError('overloaded', error.message);
    case 'tooLarge':
      return new EvenkeelError('limit_exceeded', error.message);
    case 'deadlineExceeded':
      return new EvenkeelError('deadline_exceeded', error.message, open);
    case 'outcomeUnknown':
      return new EvenkeelError('outcome_unknown', error.message, open);
  }
}
