import type { Authorization } from '../access/index.ts';
import type { ClientAddresses } from '../node/index.ts';
import type { Connection } from '../platform/net/net.ts';
import { FOLLOW_NODES_HEADERS, type NodeList } from '../protocol/index.ts';

export type NodeLists = Pick<ClientAddresses, 'follow'>;

/** Whether the client has asked for the list of nodes, and so can turn to another one. */
export function followsNodes({ handshake }: Connection): boolean {
  return Object.entries(FOLLOW_NODES_HEADERS).every(([name, value]) => handshake?.headers[name] === value);
}

/** Sends the list of nodes to a client that has asked for it, and has logged in. Returns a function that ends this. */
export function sendNodeLists(
  lists: NodeLists | undefined,
  connection: Connection,
  { principal }: Authorization,
  send: (list: NodeList) => void,
): () => void {
  return lists !== undefined && followsNodes(connection) && principal !== null
    ? lists.follow(send)
    : () => {};
}
