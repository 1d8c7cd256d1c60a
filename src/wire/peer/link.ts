import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { MemberId, Message, Snapshot } from '../../../raft/index.ts';
import type { Random } from '../../platform/random.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import type { Connection, Net } from '../../platform/net/net.ts';
import { Backoff } from '../../platform/backoff.ts';
import { messageOf } from '../../platform/thrown.ts';
import { PeerAddresses } from './addresses.ts';
import { OutgoingCalls } from './calls.ts';
import {
  decodePeerFrame,
  encodeMessages,
  encodePeerFrame,
  type Lane,
  type PeerIdentity,
  type Roster,
} from './codec.ts';
import { dialPeer } from './dial.ts';
import type { MessagesHeader } from './header.ts';
import { LANE_RULES, laneOf, laneOfCall, maxBufferedBefore } from './lanes.ts';
import { SnapshotLane } from './snapshot-lane.ts';

const BACKOFF = { firstMs: 20, maxMs: 1_000 };

/**
 * - closed: not started, or stopped.
 * - connecting: the first attempt, or one after a wait.
 * - open: the peer has welcomed this member on every lane.
 * - retrying: a lane closed, and the one immediate reconnect is under way.
 * - waiting: the next attempt follows after a random back-off.
 */
type LinkState = 'closed' | 'connecting' | 'open' | 'retrying' | 'waiting';

const NEXT_STATES: Readonly<Record<LinkState, readonly LinkState[]>> = {
  closed: ['connecting'],
  connecting: ['open', 'waiting', 'closed'],
  open: ['retrying', 'closed'],
  retrying: ['open', 'waiting', 'closed'],
  waiting: ['connecting', 'closed'],
};

export interface PeerLinkOptions {
  readonly net: Net;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly self: PeerIdentity;
  readonly peer: MemberId;
  /** The peer's address in the group's configuration. */
  readonly address: string;
  /** The peer's address in this node's `--members`, if it has one. */
  readonly givenAddress?: string | undefined;
  /** Returns why this identity with this roster may not be the peer, or `null` if it may. */
  readonly admit: (identity: PeerIdentity, roster: Roster | null) => EvenkeelError | null;
  /** Where others reach this member. */
  readonly ownAddress: () => string;
  readonly roster: () => Roster | null;
  readonly onRoster: (roster: Roster | null) => void;
  /** Called when the peer does not let this member in. `code` may be one that this release does not know. */
  readonly onRefused: (code: string, message: string) => void;
  readonly onUp: (identity: PeerIdentity) => void;
  readonly onDown: () => void;
}

/** The sockets that this member dialed to one peer. Everything it sends to that peer goes over them. */
export class PeerLink {
  readonly #options: PeerLinkOptions;
  readonly addresses: PeerAddresses;
  /** The address of the attempt under way, or of the open lanes. */
  #dialed: string;
  readonly #calls: OutgoingCalls;
  #state: LinkState = 'closed';
  #lanes: ReadonlyMap<Lane, Connection> = new Map();
  #snapshots: SnapshotLane | null = null;
  /** The identity in the last welcome. */
  #identity: PeerIdentity | null = null;
  #header: MessagesHeader;
  /** Whether `onUp` was called, and `onDown` not since. */
  #reported = false;
  readonly #backoff = new Backoff(BACKOFF);
  readonly #timer: ResettableTimer;
  /** Increases with each attempt and each stop. Events of an older attempt are ignored. */
  #attempt = 0;
  /** Whether the attempt under way began before a CA was removed. */
  #isDistrusted = false;
  /** By address: why the last attempt there failed. */
  readonly #complaints = new Map<string, string>();

  constructor(options: PeerLinkOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    this.addresses = new PeerAddresses(options.address, options.givenAddress);
    this.#dialed = options.address;
    this.#calls = new OutgoingCalls(options.clock, options.peer);
    this.#header = buildHeader(options, '');
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /**
   * Whether the peer is up as `onUp` and `onDown` reported it: a lost connection counts as up until one reconnect
   * fails.
   */
  get isReported(): boolean {
    return this.#reported;
  }

  /** The address of the open lanes; `null` without any. */
  get openAt(): string | null {
    return this.isOpen ? this.#dialed : null;
  }

  get identity(): PeerIdentity | null {
    return this.#identity;
  }

  /** Bytes in this process that the peer has not read. */
  get bufferedBytes(): number {
    let bytes = 0;
    for (const lane of this.#lanes.values()) bytes += lane.bufferedBytes;
    return bytes;
  }

  start(): void {
    if (this.#state === 'closed') this.#connect('connecting');
  }

  stop(): void {
    if (this.#state === 'closed') return;
    this.#enter('closed');
    this.#drop();
    this.#timer.clear();
  }

  /** Sends the messages at once, in as few frames as possible. Drops them if the peer is not connected. */
  send(messages: readonly Message[]): void {
    if (this.#state !== 'open') return;
    this.#sendOn('control', messages);
    this.#sendOn('log', messages);
  }

  call(method: string, params: Uint8Array, deadlineMs: number): Promise<Uint8Array> {
    return this.#calls.start({ method, params, deadlineMs }, (frame) => {
      const { peer } = this.#options;
      const lane = laneOfCall(method);
      const connection = this.#state === 'open' ? this.#lanes.get(lane) : undefined;
      if (connection === undefined) throw this.#unreachable();
      if (connection.bufferedBytes > maxBufferedBefore(lane, params.byteLength)) {
        const text = `${peer} is not reading its connection: ${connection.bufferedBytes} bytes wait; retry`;
        throw new EvenkeelError('overloaded', text);
      }
      connection.gather?.();
      connection.send(encodePeerFrame(frame));
    });
  }

  async fetchChunk(snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    if (this.#state !== 'open') throw this.#unreachable();
    if (this.#snapshots === null || this.#snapshots.isClosed)
      this.#snapshots = new SnapshotLane({ ...this.#options, address: this.#dialed });
    return this.#snapshots.fetch(snapshot, offset);
  }

  #unreachable(): EvenkeelError {
    const why = this.#complaints.size === 0 ? '' : `: ${[...this.#complaints.values()].join('; ')}`;
    return new EvenkeelError('unavailable', `cannot connect to ${this.#options.peer} now${why}`);
  }

  /**
   * Notes that the peer has sent a hello. If it is a new process, the sockets to the old one count as closed.
   */
  heard(identity: PeerIdentity): void {
    if (this.#state === 'open' && this.#identity?.bootId !== identity.bootId) this.#lost();
    // The peer runs, so the next attempt need not wait.
    else if (this.#state === 'waiting') this.#connect('connecting');
  }

  /** Connects again, because the data directory expected of the peer has changed. */
  redial(): void {
    if (this.#state === 'open') this.#lost();
  }

  /**
   * Connects again because a CA is no longer trusted: at once, or when the attempt under way has ended. That
   * attempt must not count as failed, or Raft would consider a healthy leader gone.
   */
  distrust(): void {
    this.#isDistrusted = true;
    this.redial();
  }

  #connect(state: 'connecting' | 'retrying'): void {
    this.#enter(state);
    this.#timer.clear();
    this.#attempt += 1;
    const attempt = this.#attempt;
    const { net, clock, self, peer, admit, ownAddress, roster, onRoster } = this.#options;
    const address = this.addresses.next;
    this.#dialed = address;
    this.#isDistrusted = false;
    const hooks = {
      onFrame: (data: string | Uint8Array) => this.#received(attempt, data),
      onClosed: () => this.#laneClosed(attempt),
    };
    dialPeer({ net, clock, self, peer, address, admit, ownAddress, roster, onRoster, ...hooks }).then(
      ({ lanes, identity }) => this.#opened(attempt, lanes, identity),
      (error: unknown) => this.#failed(attempt, error),
    );
  }

  #opened(attempt: number, lanes: ReadonlyMap<Lane, Connection>, identity: PeerIdentity): void {
    if (attempt !== this.#attempt || this.#state === 'closed') {
      for (const connection of lanes.values()) connection.terminate();
      return;
    }
    this.#enter('open');
    this.#lanes = lanes;
    if (this.#isDistrusted) return this.#lost();
    this.#backoff.reset();
    this.#complaints.clear();
    const before = this.#identity?.directoryId;
    if (before !== undefined && before !== identity.directoryId) {
      const fields = { peer: identity.memberId, before, now: identity.directoryId };
      this.#options.logger.warn(fields, 'a peer came back with another data directory');
    }
    const sameBoot = this.#identity?.bootId === identity.bootId;
    this.#identity = identity;
    this.#header = buildHeader(this.#options, identity.directoryId);
    if (this.#reported && sameBoot) return;
    this.#reportDown();
    this.#reported = true;
    this.#options.logger.info({ peer: identity.memberId, boot: identity.bootCount }, 'peer connected');
    this.#warnIfMoved();
    this.#options.onUp(identity);
  }

  #warnIfMoved(): void {
    const { logger, peer } = this.#options;
    const { recorded } = this.addresses;
    if (this.#dialed === recorded) return;
    logger.warn(
      { peer, address: this.#dialed, recorded },
      `${peer} is not at its recorded address: if it has moved for good, run \`evenkeel member update ${peer} --address ${this.#dialed}\``,
    );
  }

  #failed(attempt: number, error: unknown): void {
    if (attempt !== this.#attempt || this.#state === 'closed') return;
    const { random, logger, peer } = this.#options;
    const address = this.#dialed;
    this.addresses.failed(address);
    // Ignore the other lanes of this attempt, which are still closing.
    this.#attempt += 1;
    this.#enter('waiting');
    const reason = messageOf(error);
    // Each reason is logged once, and not for each attempt.
    if (reason !== this.#complaints.get(address))
      logger.warn({ peer, address, reason }, 'cannot connect to peer');
    this.#complaints.set(address, reason);
    this.#timer.set(() => this.#connect('connecting'), this.#backoff.next(random));
    this.#reportDown();
    if (error instanceof EvenkeelError && typeof error.data['reason'] === 'string')
      this.#options.onRefused(error.data['reason'], reason);
  }

  #laneClosed(attempt: number): void {
    if (attempt === this.#attempt && this.#state === 'open') this.#lost();
    // A lane closed while others are still being dialed: the attempt has failed.
    else if (attempt === this.#attempt && this.#state !== 'closed') {
      this.#attempt += 1;
      const error = new EvenkeelError('unreachable', `${this.#options.peer} closed the connection`);
      this.#failed(this.#attempt, error);
    }
  }

  /** Closes all lanes: a peer that lost one counts as disconnected. */
  #lost(): void {
    this.#drop();
    this.#connect('retrying');
  }

  #drop(): void {
    this.#attempt += 1;
    const lanes = this.#lanes;
    this.#lanes = new Map();
    for (const connection of lanes.values()) connection.terminate();
    this.#snapshots?.close();
    this.#calls.lose();
  }

  #received(attempt: number, data: string | Uint8Array): void {
    if (attempt !== this.#attempt) return;
    const { logger, peer } = this.#options;
    try {
      if (typeof data === 'string')
        throw new EvenkeelError('protocol_error', 'expected a binary frame from the peer, not text');
      const frame = decodePeerFrame(data);
      if (frame.kind !== 'answer' && frame.kind !== 'failure') {
        const text = `expected a response on this connection, not ${frame.kind}`;
        throw new EvenkeelError('protocol_error', text);
      }
      this.#calls.settle(frame);
    } catch (error) {
      logger.warn({ peer, reason: messageOf(error) }, 'a peer sent a malformed frame: connecting again');
      this.#lost();
    }
  }

  /** Sends the messages of one lane. Drops them while the peer reads too slowly: Raft repeats what it needs. */
  #sendOn(lane: 'control' | 'log', all: readonly Message[]): void {
    const connection = this.#lanes.get(lane);
    const messages = all.filter((message) => laneOf(message) === lane);
    if (connection === undefined || messages.length === 0) return;
    for (const frame of encodeMessages(this.#header, messages)) {
      if (connection.bufferedBytes > LANE_RULES[lane].maxBufferedBytes) return;
      connection.send(frame);
    }
  }

  #reportDown(): void {
    if (!this.#reported) return;
    this.#reported = false;
    this.#options.logger.info({ peer: this.#options.peer }, 'peer disconnected');
    this.#options.onDown();
  }

  #enter(next: LinkState): void {
    if (!NEXT_STATES[this.#state].includes(next))
      throw new Error(`a peer link cannot go from ${this.#state} to ${next}`);
    this.#state = next;
  }
}

function buildHeader({ self, peer }: PeerLinkOptions, toDirectory: string): MessagesHeader {
  return {
    clusterId: self.clusterId,
    from: self.memberId,
    to: peer,
    fromDirectory: self.directoryId,
    toDirectory,
    bootId: self.bootId,
  };
}
