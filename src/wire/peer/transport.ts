import { hasFeature } from '../../../placement/model/features.ts';
import type { Clock } from '../../platform/clock.ts';
import type {
  Configuration,
  MemberId,
  Message,
  Snapshot,
  Transport,
  TransportHandler,
} from '../../../raft/index.ts';
import type { Random } from '../../platform/random.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import type { Listener, Net, Refused } from '../../platform/net/net.ts';
import type { Applicant } from '../../node/index.ts';
import { PeerAcceptor } from './acceptor.ts';
import { Admission } from './admission.ts';
import { CHUNK_METHOD, decodeChunkRequest, encodeChunk } from './chunks.ts';
import type { HelloFrame, PeerIdentity, RequestFrame, Roster } from './codec.ts';
import { FirstProbe } from './first-probe.ts';
import { PeerLink } from './link.ts';
import { listenTls, netTo, type PeerTls } from './tls.ts';
import { belongsToOtherGroup } from './twins.ts';
import { versionMismatch } from './versions.ts';

/**
 * The most peer connections from one address. That is far more than the largest group needs, even if all its
 * members share an address.
 */
const MAX_CONNECTIONS_PER_ADDRESS = 512;

export interface PeerTransportOptions {
  readonly net: Net;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly self: PeerIdentity;
  /** Where this member listens for its peers, `host:port`. */
  readonly listen: string;
  /**
   * Addresses by member id, `host:port`. Once a configuration is known, they are tried if its addresses fail. This
   * member's own entry tells the others where it is; without one it is the address where it listens.
   */
  readonly peers: ReadonlyMap<MemberId, string>;
  /**
   * Called once if this process must end: the group has removed or replaced the member, or its data directory
   * is an older copy.
   */
  readonly onExcluded?: (error: EvenkeelError) => void;
  readonly tls?: PeerTls;
  /** Called when the listener has refused a connection before its hello. */
  readonly onRefused?: (refused: Refused) => void;
  /** Whether this member starts with a log, so that `configure` will tell which members were removed. */
  readonly hasLog?: boolean;
  /** The cluster version that this member has applied. Without it, every release is let in. */
  readonly clusterVersion?: () => number;
}

/** Runs one method for a peer. A rejection crosses the wire as code, message and data. */
export type PeerService = (params: Uint8Array, context: PeerCallContext) => Promise<Uint8Array>;

interface PeerCallContext {
  readonly from: MemberId;
  /** How much longer the caller waits. */
  readonly deadlineMs: number;
}

/**
 * Carries Raft's messages and the nodes' calls between peers. Each member dials every other one. It sends over the
 * sockets it dialed; on those that others dialed it only receives, and responds to requests. `Transport` has the
 * contract.
 */
export class PeerTransport implements Transport {
  readonly #options: PeerTransportOptions;
  readonly #links = new Map<MemberId, PeerLink>();
  readonly #services = new Map<string, PeerService>();
  readonly #rosterListeners = new Set<() => void>();
  readonly #firstProbe: FirstProbe;
  readonly #acceptor: PeerAcceptor;
  readonly #admission: Admission;
  /**
   * Rosters that arrived before this member's log was read, by the member that sent them. It is null once the
   * log is read.
   */
  #toldEarly: Map<MemberId, Roster | null> | null;
  readonly #unsubscribe: (() => void) | undefined;
  #excluded = false;
  #handler: TransportHandler | null = null;
  #listener: Listener | null = null;
  #starting: Promise<void> | null = null;
  #stopped = false;

  constructor(options: PeerTransportOptions) {
    this.#options = options;
    const { clock, logger, self, peers, tls, hasLog = false } = options;
    this.#toldEarly = tls !== undefined && hasLog ? new Map() : null;
    this.#unsubscribe = tls?.keys.onDistrust(() => this.#links.forEach((link) => link.distrust()));
    this.#admission = new Admission(self, peers, clock);
    this.#firstProbe = new FirstProbe(
      options.hasLog === false,
      (peer) => this.#handler !== null && this.isConnected(peer),
    );
    this.#acceptor = new PeerAcceptor({
      clock,
      logger,
      self,
      names: tls?.names,
      admit: (hello) => this.#greeted(hello),
      roster: () => this.roster,
      onHello: (hello) => {
        const link = this.#links.get(hello.memberId);
        link?.addresses.told(hello.address);
        link?.heard(hello);
      },
      onMessages: (messages, from) => {
        const counted = this.#admission.counted(from, messages);
        if (counted.length > 0 && !this.#firstProbe.keeps(counted)) this.#handler?.onMessages(counted);
      },
      run: (from, frame) => this.#run(from, frame),
    });
  }

  /** Connects Raft. Calls work before this, so it may come after `start`: Raft is then told which peers are up. */
  bind(handler: TransportHandler): void {
    if (this.#handler !== null) throw new Error('the peer transport already has a handler');
    this.#handler = handler;
    this.serve(CHUNK_METHOD, async (params, { from }) => {
      const { snapshot, offset } = decodeChunkRequest(params);
      return encodeChunk(offset, await handler.onChunkAsked(from, snapshot, offset));
    });
    const connected = [...this.#links].filter(([, link]) => link.isReported);
    this.#options.clock.defer(() => {
      if (this.#stopped) return;
      for (const [peer, { isReported, identity }] of connected) {
        if (isReported && identity !== null) handler.onPeerUp(peer, identity.bootId);
      }
      this.#passProbe();
    });
  }

  #passProbe(): void {
    const probe = this.#firstProbe.take();
    if (probe !== null) this.#handler?.onMessages([probe]);
  }

  /** Listens and dials; a second call waits for the first. Rejects with `address_in_use`. */
  start(): Promise<void> {
    this.#starting ??= this.#listen();
    return this.#starting;
  }

  send(messages: readonly Message[]): void {
    const byPeer = new Map<MemberId, Message[]>();
    for (const message of messages) {
      // A member of an earlier release would close the connection at this message.
      if (
        message.type === 'mayReplace' &&
        !hasFeature({ clusterVersion: this.#options.clusterVersion?.() ?? 0 }, 'makingWay')
      )
        continue;
      byPeer.getOrInsert(message.to, []).push(message);
    }
    for (const [peer, gathered] of byPeer) this.#links.get(peer)?.send(gathered);
  }

  async fetchChunk(peer: MemberId, snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    const link = this.#links.get(peer);
    if (link === undefined) throw new EvenkeelError('unavailable', `this node has no peer ${peer}`);
    return link.fetchChunk(snapshot, offset);
  }

  isConnected(peer: MemberId): boolean {
    return this.#links.get(peer)?.isOpen ?? false;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#unsubscribe?.();
    for (const link of this.#links.values()) link.stop();
    await this.#starting?.catch(() => {});
    await this.#listener?.close();
    this.#listener = null;
  }

  /** Where this member listens, with the port it was given. Throws before `start` has resolved. */
  get address(): string {
    if (this.#listener === null) throw new Error('the peer transport has not been started');
    return this.#listener.address;
  }

  /** The address at which this member reaches a peer now, or its own; `null` if the peer is not connected. */
  runsAt(member: MemberId): string | null {
    const { self, peers } = this.#options;
    if (member === self.memberId) return peers.get(member) ?? this.address;
    return this.#links.get(member)?.openAt ?? null;
  }

  /** Bytes that the peer has not read yet. */
  bufferedBytes(peer: MemberId): number {
    return this.#links.get(peer)?.bufferedBytes ?? 0;
  }

  /** The newest committed configuration that this member or one of its peers has; `null`: none has a group. */
  get roster(): Roster | null {
    return this.#admission.roster;
  }

  /** Calls the listener when a peer has told a newer roster. Returns a function that ends this. */
  onRoster(listener: () => void): () => void {
    this.#rosterListeners.add(listener);
    return () => void this.#rosterListeners.delete(listener);
  }

  /** Members that the group does not know, or not with this data directory, and that try to connect. */
  get applicants(): readonly Applicant[] {
    return this.#admission.applicants;
  }

  /** Former applicants that the group has let in a moment ago. */
  get newcomers(): readonly MemberId[] {
    return this.#admission.newcomers;
  }

  /** Returns the nodes of `peers` that are not members here, and belong to another group with this cluster id. */
  async findTwins(): Promise<{ readonly id: MemberId; readonly address: string }[]> {
    const { self, net, clock, peers, tls } = this.#options;
    const others = [...peers].filter(([id]) => id !== self.memberId && !this.#links.has(id));
    const asked = others.map(async ([peer, address]) => {
      const isTwin = await belongsToOtherGroup({
        net: tls === undefined ? net : netTo(peer, net, tls),
        clock,
        self,
        peer,
        address,
        ownAddress: () => peers.get(self.memberId) ?? this.address,
        roster: () => this.roster,
      });
      return isTwin ? [{ id: peer, address }] : [];
    });
    return (await Promise.all(asked)).flat();
  }

  /** Notes the group as it was when this member formed or joined it. Call this before `configure`. */
  joined(roster: Roster): void {
    this.#admission.joined(roster);
  }

  configure(
    configuration: Configuration,
    { index, isCommitted }: { readonly index: number; readonly isCommitted: boolean },
  ): void {
    this.#admission.configure(configuration, index, isCommitted);
    this.#follow();
    const told = this.#toldEarly ?? [];
    this.#toldEarly = null;
    for (const [from, roster] of told) this.#learn(roster, from);
  }

  /**
   * Takes a roster that a peer has sent. With TLS, rosters of removed members are ignored: such a member
   * still has a valid certificate, and could forge a roster that lets it in again.
   */
  #learn(roster: Roster | null, from: MemberId): void {
    if (this.#options.tls !== undefined && this.#admission.isRemoved(from)) return;
    if (this.#toldEarly !== null) this.#toldEarly.set(from, roster);
    else if (this.#admission.learn(roster)) {
      this.#follow();
      for (const listener of this.#rosterListeners) listener();
    }
  }

  /**
   * Dials new members, and disconnects those that were removed or replaced. A member that only has a new address
   * keeps its connections: it is dialed there once they break.
   */
  #follow(): void {
    const { addresses, exclusion } = this.#admission;
    const isPeer = ({ memberId, directoryId }: PeerIdentity): boolean =>
      this.#admission.isMember(memberId, directoryId);
    for (const [peer, link] of this.#links) {
      const address = addresses.get(peer);
      if (address === undefined) {
        link.stop();
        this.#links.delete(peer);
        continue;
      }
      link.addresses.record(address);
      if (link.identity !== null && !isPeer(link.identity)) link.redial();
    }
    this.#acceptor.keepOnly(isPeer);
    if (this.#listener !== null && !this.#stopped) this.#dialMissing();
    if (exclusion !== null) this.#exclude(exclusion);
  }

  #exclude(error: EvenkeelError): void {
    if (this.#excluded || this.#stopped) return;
    this.#excluded = true;
    this.#options.onExcluded?.(error);
  }

  /** Registers a method that peers may call on this member. */
  serve(method: string, service: PeerService): void {
    if (this.#services.has(method)) throw new Error(`the method ${method} is registered already`);
    this.#services.set(method, service);
  }

  /**
   * Runs a method on a peer.
   *
   * @param deadlineMs - how long to wait from now.
   * @throws the service's own error, or `unavailable` or `overloaded` (never sent), `limit_exceeded`, `unknown_method`,
   * `deadline_exceeded` or `outcome_unknown` (the peer may have run it).
   */
  call(peer: MemberId, method: string, params: Uint8Array, deadlineMs: number): Promise<Uint8Array> {
    const link = this.#links.get(peer);
    if (link === undefined)
      return Promise.reject(new EvenkeelError('unavailable', `this node has no peer ${peer}`));
    return link.call(method, params, deadlineMs);
  }

  async #listen(): Promise<void> {
    const { net, listen, tls, onRefused } = this.#options;
    this.#listener = await net.listen(listen, {
      routes: this.#acceptor.routes(),
      maxConnectionsPerAddress: MAX_CONNECTIONS_PER_ADDRESS,
      tls: tls === undefined ? undefined : listenTls(tls),
      onRefused,
    });
    if (!this.#stopped) this.#dialMissing();
  }

  #dialMissing(): void {
    const { self, net, clock, random, logger, peers, tls } = this.#options;
    for (const [peer, address] of this.#admission.addresses) {
      if (peer === self.memberId || this.#links.has(peer)) continue;
      const link = new PeerLink({
        net: tls === undefined ? net : netTo(peer, net, tls),
        clock,
        random,
        logger,
        self,
        peer,
        address,
        givenAddress: peers.get(peer),
        admit: (identity, theirs) => this.#admit(identity, theirs, peer),
        ownAddress: () => peers.get(self.memberId) ?? this.address,
        roster: () => this.roster,
        onRoster: (roster) => this.#learn(roster, peer),
        onRefused: (code, message) => {
          if (code === 'old_directory') this.#exclude(new EvenkeelError(code, message));
        },
        onUp: (identity) => {
          this.#handler?.onPeerUp(peer, identity.bootId);
          this.#passProbe();
        },
        onDown: () => this.#handler?.onPeerDown(peer),
      });
      this.#links.set(peer, link);
      link.start();
    }
  }

  #admit(identity: PeerIdentity, roster: Roster | null, expected: MemberId): EvenkeelError | null {
    const { clusterId, memberId } = identity;
    if (memberId !== expected && clusterId === this.#options.self.clusterId) {
      return new EvenkeelError(
        'refused',
        `${memberId} runs at the address of ${expected}: check the addresses in --members`,
      );
    }
    return this.#refusal(identity, roster);
  }

  #refusal(identity: PeerIdentity, roster: Roster | null): EvenkeelError | null {
    const refusal = this.#admission.refusal(identity, roster);
    // An unknown node whose release cannot follow this cluster gets the version error, so that it does not
    // become an applicant.
    if (refusal !== null && refusal.code !== 'not_member') return refusal;
    return versionMismatch(identity, this.#options.clusterVersion?.() ?? 0) ?? refusal;
  }

  /** Handles the hello of another member. Returns why it is not let in, or `null`. */
  #greeted(hello: HelloFrame): EvenkeelError | null {
    if (hello.clusterId === this.#options.self.clusterId) this.#learn(hello.roster, hello.memberId);
    const refusal = this.#refusal(hello, hello.roster) ?? this.#admitBeside(hello);
    if (refusal?.code === 'not_member') this.#admission.note(hello);
    return refusal;
  }

  /** Refuses a second node that uses the id of a connected member. */
  #admitBeside(identity: PeerIdentity): EvenkeelError | null {
    const link = this.#links.get(identity.memberId);
    if (link?.isOpen !== true || link.identity?.directoryId === identity.directoryId) return null;
    return new EvenkeelError(
      'refused',
      `${identity.memberId} is already connected with another data directory: give each node its own --node-id`,
    );
  }

  #run(from: MemberId, frame: RequestFrame): Promise<Uint8Array> {
    const service = this.#services.get(frame.method);
    if (service === undefined) {
      return Promise.reject(
        new EvenkeelError('unknown_method', `this node has no method ${frame.method} for peers`),
      );
    }
    return service(frame.params, { from, deadlineMs: frame.deadlineMs });
  }
}
