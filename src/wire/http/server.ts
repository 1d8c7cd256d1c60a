import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Clock } from '../../platform/clock.ts';
import type { Authorization } from '../../access/index.ts';
import type { ControlNode } from '../../node/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { admitted, isOpenPath, PATH_ROLES } from './admit.ts';
import { ConsoleFiles, isConsolePath } from './console.ts';
import { DEMO_PATH, parseDemoRequest, type Demo } from './demo.ts';
import { livenessChecks, readinessChecks, sendChecks, type NodeHealth } from './health.ts';
import {
  dropUnlessRead,
  readJsonBody,
  send,
  sendError,
  sendJson,
  sendReply,
  sendWrongVerb,
  verbOf,
} from './respond.ts';
import { serveV1 } from './v1.ts';
import type { Caller } from '../rpc/call.ts';
import { answerJsonRpc } from '../rpc/json.ts';
import type { Socket } from 'node:net';

/** The source of the text of `/metrics`. */
export interface MetricsSource {
  readonly contentType: string;
  exposition(): Promise<string>;
}

export interface HttpServerOptions {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly caller: Caller;
  readonly health: NodeHealth;
  readonly metrics: MetricsSource;
  /** The version of this package. */
  readonly version: string;
  readonly demo?: Demo | undefined;
  onFault(error: unknown, where: string): void;
}

type Handler = (request: IncomingMessage, response: ServerResponse) => void;

/** Returns the HTTP handler of one node: console, health, metrics, version, JSON-RPC by POST, and `/v1`. It never throws. */
export function createHttpHandler(options: HttpServerOptions): Handler {
  const consoleFiles = new ConsoleFiles({ isDemo: options.demo !== undefined });
  return (request, response) => {
    closeWithConnection(request, response);
    dropUnlessRead(response, options.clock);
    serve(request, response, options, consoleFiles).catch((error: unknown) => {
      if (error instanceof EvenkeelError) {
        // The rest of the body is not read, so the connection cannot be reused.
        if (!request.complete) response.setHeader('connection', 'close');
        sendError(response, options.caller, error);
        return;
      }
      options.onFault(error, `${request.method} ${request.url}`);
      const text = 'internal error: look for it in the log of this node';
      sendError(response, options.caller, new EvenkeelError('internal', text));
    });
  };
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  options: HttpServerOptions,
  consoleFiles: ConsoleFiles,
): Promise<void> {
  const { caller, clock, demo } = options;
  const { guard } = caller;
  const url = parseTarget(request.url ?? '/');
  const { pathname: path, searchParams: query } = url;
  if (isConsolePath(path)) {
    if (takes(request, response, caller, 'GET')) await consoleFiles.serve(request, response, path);
    return;
  }
  if (isOpenPath(path, guard)) return servePage(request, response, url, options);
  return admitted(request, response, { guard, path }, async (authorization) => {
    if (path.startsWith('/v1/')) {
      await serveV1(request, response, {
        path: path.slice('/v1'.length),
        query,
        caller,
        clock,
        authorization,
      });
    } else if (path === DEMO_PATH && demo !== undefined) {
      authorization.require('operate', { method: `${request.method} ${path}` });
      if (!takes(request, response, caller, 'POST')) return;
      const asked = parseDemoRequest(await readJsonBody(request, clock, authorization.quota));
      sendJson(response, 200, { text: await demo(asked) });
    } else if (path !== '/rpc') {
      authorization.require(PATH_ROLES.get(path) ?? 'view', { method: `${request.method} ${path}` });
      await servePage(request, response, url, options);
    } else if (takes(request, response, caller, 'POST')) {
      await respondToPost(
        await readJsonBody(request, clock, authorization.quota),
        response,
        caller,
        authorization,
      );
    }
  });
}

/** Serves the paths that run no method. */
async function servePage(
  request: IncomingMessage,
  response: ServerResponse,
  url: URL,
  options: HttpServerOptions,
): Promise<void> {
  const { caller, node, health, metrics } = options;
  const verbose = url.searchParams.has('verbose');
  switch (url.pathname) {
    case '/livez':
      if (takes(request, response, caller, 'GET')) sendChecks(response, livenessChecks(health), verbose);
      return;
    case '/readyz':
      if (takes(request, response, caller, 'GET')) {
        sendChecks(response, readinessChecks(node, health), verbose);
      }
      return;
    case '/metrics':
      if (takes(request, response, caller, 'GET')) {
        send(response, 200, metrics.contentType, await metrics.exposition());
      }
      return;
    case '/version':
      if (takes(request, response, caller, 'GET')) {
        const { nodeId, clusterId } = node;
        sendJson(response, 200, { version: options.version, nodeId, clusterId, node: process.version });
      }
      return;
    default:
      throw new EvenkeelError('not_found', `the path ${url.pathname} does not exist`);
  }
}

function parseTarget(target: string): URL {
  try {
    return new URL(target, 'http://node');
  } catch {
    throw new EvenkeelError('invalid_argument', 'the request target is not a valid path');
  }
}

function takes(request: IncomingMessage, response: ServerResponse, caller: Caller, verb: string): boolean {
  if (verbOf(request) === verb) return true;
  sendWrongVerb(response, caller, [verb]);
  return false;
}

async function respondToPost(
  text: string,
  response: ServerResponse,
  caller: Caller,
  authorization: Authorization,
): Promise<void> {
  const reply = await answerJsonRpc(text, caller, { authorization, subscriber: null });
  if (reply === null) {
    response.writeHead(204).end();
    return;
  }
  const reader = { unreadBytes: () => reply.bytes, drop: () => void response.req.socket.destroy() };
  authorization.quota.readers.add(reader);
  await sendReply(response, reply, caller.clock).finally(() => authorization.quota.readers.delete(reader));
}

const queued = new WeakMap<Socket, Set<ServerResponse>>();

/**
 * Closes the response of a pipelined request when its connection closes. Node does that only for the current
 * response, so the queued ones would keep their memory and their principal's quota for ever.
 */
function closeWithConnection({ socket }: IncomingMessage, response: ServerResponse): void {
  if (response.socket !== null) return;
  const waiting = queued.get(socket) ?? new Set();
  if (!queued.has(socket)) {
    queued.set(socket, waiting);
    socket.once('close', () => {
      for (const each of waiting) each.destroy().emit('close');
    });
  }
  waiting.add(response);
  response.once('socket', () => waiting.delete(response));
}
