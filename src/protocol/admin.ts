/** The largest JSON-RPC request or HTTP body a node accepts, in bytes. One part of an import fits with its frame. */
export const MAX_RPC_MESSAGE_BYTES = 1024 * 1024;

/** The roles of operators, the weakest first. Each includes those before it (docs/guides/secure.md). */
export const OPERATOR_ROLES = ['view', 'operate', 'admin'] as const;
export type OperatorRole = (typeof OPERATOR_ROLES)[number];

/** What a principal may do. `broker:<id>` acts as that broker, and includes no operator's role. */
export type PrincipalRole = OperatorRole | `broker:${string}`;

/**
 * The prefix of the subprotocol in which a browser sends its token, since it cannot set headers on a
 * WebSocket.
 */
export const BEARER_SUBPROTOCOL_PREFIX = 'evenkeel.bearer.';
/** The subprotocol that a browser offers on `/rpc` beside its token, so that the node has one to choose. */
export const RPC_SUBPROTOCOL = 'evenkeel.rpc.v1';
