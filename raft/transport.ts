import type { Configuration, MemberId, Message, Snapshot } from './types.ts';

/**
 * Carries messages between members. It may lose messages, reorder them across reconnects, and must never
 * block: it drops a message it cannot send now, because Raft repeats what matters.
 */
export interface Transport {
  /** Sets the handler of incoming events. Called once, before `start`. */
  bind(handler: TransportHandler): void;
  /**
   * Sets the members to connect to. Called before `start`, and again in the turn in which the newest
   * configuration changes or commits. From then on, replies from any other directory of a
   * member do not count towards a quorum: those already on their way are dropped.
   * @param place where the configuration stands in the log, and whether it is known to be committed
   */
  configure(
    configuration: Configuration,
    place: { readonly index: number; readonly isCommitted: boolean },
  ): void;
  /** Starts to listen and to connect. Resolves once peers can connect. */
  start(): Promise<void>;
  /** Sends each message to the member that it names, in order. */
  send(messages: readonly Message[]): void;
  /**
   * Asks a peer for the chunk of a snapshot that begins at `offset`. Nothing else waits behind it.
   * @returns null if the peer does not have that snapshot
   * @throws if the peer cannot be reached, or what it sent is damaged
   */
  fetchChunk(peer: MemberId, snapshot: Snapshot, offset: number): Promise<Uint8Array | null>;
  /** Whether a socket to that peer is open now. */
  isConnected(peer: MemberId): boolean;
  /** Closes every connection. Calls no handler afterwards. */
  stop(): Promise<void>;
}

/** What a transport tells the node. */
export interface TransportHandler {
  /** Called when messages from other members have arrived. */
  onMessages(messages: readonly Message[]): void;
  /**
   * Called when a connection is open and both ends have identified themselves. `bootId` changes with every
   * start of the peer's process.
   */
  onPeerUp(peer: MemberId, bootId: string): void;
  /** Called when the socket has closed and one immediate reconnect has failed. */
  onPeerDown(peer: MemberId): void;
  /** Called when a peer fetches a chunk. Returns null if this member does not have the snapshot. */
  onChunkAsked(peer: MemberId, snapshot: Snapshot, offset: number): Promise<Uint8Array | null>;
}
