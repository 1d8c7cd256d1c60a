import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Clock } from '../platform/clock.ts';
import type { Guard } from '../access/index.ts';
import type { ControlNode } from '../node/index.ts';
import type { Route } from '../platform/net/net.ts';
import type { NodeLists } from './follow-nodes.ts';
import type { Demo } from './http/demo.ts';
import type { NodeHealth } from './http/health.ts';
import { createHttpHandler, type MetricsSource } from './http/server.ts';
import { Caller } from './rpc/call.ts';
import { serveNodeStatus } from '../health/index.ts';
import { RpcSockets } from './rpc/socket.ts';

export interface AdminSurfaceOptions {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly guard: Guard;
  readonly health: NodeHealth;
  readonly nodeLists?: NodeLists;
  readonly metrics: MetricsSource;
  /** The version of this package. */
  readonly version: string;
  /** The controls of the demo cluster, which exist only under `evenkeel dev`. */
  readonly demo?: Demo | undefined;
  /** Called with every internal error; `where` is the method or the request line. */
  onFault(error: unknown, where: string): void;
}

/** The admin API of one node, for its client listener. */
export interface AdminSurface {
  /** For the path `/rpc`. */
  readonly rpcRoute: Route;
  readonly http: (request: IncomingMessage, response: ServerResponse) => void;
  /** Closes all open WebSockets with 1001. */
  close(): void;
}

export function createAdminSurface(options: AdminSurfaceOptions): AdminSurface {
  const caller = new Caller(options);
  const sockets = new RpcSockets(caller, options.nodeLists);
  serveNodeStatus(options.node);
  return {
    rpcRoute: sockets.route,
    http: createHttpHandler({ ...options, caller }),
    close: () => sockets.close(),
  };
}
