// How a client learns the addresses of the nodes. docs/spec/protocol.md states it for other languages.

/** With this header in its upgrade to `/broker` or `/rpc`, a client asks for the list of nodes, and for each new one. */
export const FOLLOW_NODES_HEADERS = { 'evenkeel-follow': 'nodes' } as const;

/** A WebSocket on which a node sends the id of its Raft group as text, and closes. It needs no credentials. */
export const GROUP_PATH = '/group';

/** The client addresses of the members, as one node knows them. */
export interface NodeList {
  /** The id of the Raft group. It tells two clusters with the same cluster id apart. */
  readonly group: string;
  /** The address of the node that sends the list, or `null` if it has none. */
  readonly own: string | null;
  /** The addresses of all members that have one, as `host:port`. */
  readonly addresses: readonly string[];
}
