import type { Agent, IncomingMessage } from 'node:http';
import { isIPv6, type Server } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../platform/clock.ts';
import { WebSocket, WebSocketServer } from '../../platform/net/ws.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { messageOf } from '../../platform/thrown.ts';
import { answer, ANSWERS, callerOfUpgrade } from '../http/caller.ts';
import { CALLER_HEADER, REFUSED_BY_HEADER } from '../http/headers.ts';
import { isTokenOf, ownHopKey, trust } from '../http/hop-keys.ts';
import { parseProof, prove } from '../http/hop-proof.ts';
import type { Caller } from '../router/routes.ts';
import type { Owners } from '../worker/owners.ts';
import type { Lane } from './lane.ts';
import { acceptLinks, LINK_HEADER } from './link-reception.ts';
import { Link, MAX_FRAME_BYTES } from './link.ts';
import { MAY_CALL, refusal, type Call, type Reply } from './messages.ts';

const SUBPROTOCOL = 'evenkeel.calls.1';
const PATH = '/evenkeel-calls';
/** How long a link may take to open, ms. A busy worker accepts only one connection in each turn of its event loop. */
const CONNECT_MS = 10_000;
const SERVER_POLL_MS = 250;
const SOCKET_OPTIONS = { perMessageDeflate: false, maxPayload: MAX_FRAME_BYTES };

interface LinksOptions {
  readonly id: string;
  readonly address: string;
  readonly clock: Clock;
  readonly owners: Owners;
  readonly take: (call: Call, waitMs: number, lane: Lane) => Promise<Reply>;
  /** Returns this worker's answer to `MAY_CALL`. */
  readonly mayCall: () => boolean;
  /** Called for each call that arrives. Its sender has then reached this worker at its address. */
  readonly onReached: () => void;
  /** Called for each call that could not reach an owner at its address. */
  readonly onMissed: (owner: string) => void;
}

interface Peer {
  readonly id: string;
  readonly hopKey: string;
}

/**
 * The links of one worker, one for each other worker. Both ends of a link prove themselves as the sender of a hop does, since
 * both send calls.
 *
 * A worker dials before its first call, also if the other has dialed it. Otherwise nobody would try the address of a worker that
 * always calls first, and a release with a wrong one would not halt. Of two links, the one that the lower id has dialed stays.
 */
export class Links {
  readonly #options: LinksOptions;
  /** The link that new calls take, by `nameOf` the other worker. */
  readonly #current = new Map<string, Link>();
  /** The links that workers with lower ids have dialed, by `nameOf` the other worker. */
  readonly #offered = new Map<string, Link>();
  /** The links whose sockets have not closed. */
  readonly #all = new Set<Link>();
  readonly #server = new WebSocketServer({ ...SOCKET_OPTIONS, noServer: true, clientTracking: false });
  readonly #stopAccepting: () => void;
  #isStopped = false;

  constructor(options: LinksOptions) {
    const { id, address } = options;
    this.#options = options;
    this.#stopAccepting = acceptLinks(addressee({ id, hopKey: ownHopKey() }, address), (...upgrade) =>
      this.#accept(...upgrade),
    );
    this.#server.on('headers', (lines, { headers }) => {
      lines.push(`${CALLER_HEADER}: ${prove(parseProof(headers[CALLER_HEADER])?.sender, null)}`);
    });
  }

  /** Returns the link to an owner, and dials it if there is none. */
  to(target: Caller, hopKey: string, agent: Agent | undefined): Link {
    const peer = { id: target.leader, hopKey };
    return this.#current.get(nameOf(peer)) ?? this.#dial(peer, target, agent);
  }

  /** Closes each link once its calls have ended, including those that open later. They would keep the process from exiting. */
  workerStopped(): void {
    this.#isStopped = true;
    this.#stopAccepting();
    for (const link of this.#all) link.closeWhenIdle();
  }

  /** Whether a link that has been closed may still have answers that the other worker has not read. */
  get isClosing(): boolean {
    return this.#all.values().some((link) => link.isClosing);
  }

  #dial(peer: Peer, target: Caller, agent: Agent | undefined): Link {
    const { id, clock, owners, onMissed } = this.#options;
    const { protocol, hostname, port } = owners.originOf(target);
    const host = `${isIPv6(hostname) ? `[${hostname}]` : hostname}:${port}`;
    const socket = new WebSocket(`${protocol}//${host}${PATH}`, SUBPROTOCOL, {
      ...SOCKET_OPTIONS,
      agent,
      headers: {
        [LINK_HEADER]: addressee(peer, target.address),
        [CALLER_HEADER]: prove(peer.hopKey, id) ?? '',
      },
      // Masking protects proxies from scripts in browsers, and a key of zeros saves a pass over the bytes.
      generateMask: () => {},
    });
    const link = this.#add(peer);
    this.#current.set(nameOf(peer), link);
    const timer = clock.setTimeout(() => fail('it accepts no connection'), CONNECT_MS);
    const fail = (why: string, hasReachedOwner = false): void => {
      clock.clearTimeout(timer);
      socket.removeAllListeners().on('error', () => {});
      socket.terminate();
      for (let calls = hasReachedOwner ? 0 : link.openCalls; calls > 0; calls--) onMissed(peer.id);
      link.fail(`cannot connect to ${target.address}: ${why}`);
    };
    socket.on('error', (error) => fail(messageOf(error)));
    socket.once('unexpected-response', (_, { statusCode, headers }) =>
      fail(`the server there answers with status ${statusCode}`, headers[REFUSED_BY_HEADER] === peer.hopKey),
    );
    socket.once('upgrade', ({ headers }) => {
      if (!isTokenOf(peer.hopKey, parseProof(headers[CALLER_HEADER])?.token ?? ''))
        fail('the server there has not proved that it is this worker');
    });
    socket.once('open', () => {
      clock.clearTimeout(timer);
      link.opened(socket.removeAllListeners());
      this.#keepOne(peer);
    });
    link.onAbandoned = () => fail('no call waits for it', true);
    return link;
  }

  #accept(request: IncomingMessage, socket: Duplex, head: Buffer, server: Server): void {
    const { id, clock, owners } = this.#options;
    const caller = callerOfUpgrade(request, socket, head);
    const { sender = '', token = '', claim = '' } = parseProof(request.headers[CALLER_HEADER]) ?? {};
    const peer = { id: /^"([^"]+)"$/.exec(claim)?.[1] ?? '', hopKey: sender };
    const isProven = owners.knows(sender) && trust(sender) && isTokenOf(sender, token);
    // The routes may not show a new worker yet. It dials again after a pause.
    if (!isProven || request.headers['sec-websocket-protocol'] !== SUBPROTOCOL)
      return answer(caller, 421, ANSWERS.notOwner, { [REFUSED_BY_HEADER]: ownHopKey() });
    this.#server.handleUpgrade(request, socket, head, (accepted) => {
      // A server does not finish closing while it has a connection, and has no event for the beginning of its close.
      const wasListening = server.listening;
      const hasServerClosed = (): boolean => wasListening && !server.listening;
      const [link, timer] = [this.#add(peer, hasServerClosed), new ResettableTimer(clock)];
      const watch = (): void => (hasServerClosed() ? link.retire() : timer.set(watch, SERVER_POLL_MS));
      if (wasListening) watch();
      accepted.once('close', () => timer.clear());
      link.opened(accepted);
      if (peer.id < id) this.#offered.set(nameOf(peer), link);
      this.#keepOne(peer);
    });
  }

  /** Changes to the link that a lower id has dialed, once this worker has reached that one too. */
  #keepOne(peer: Peer): void {
    const [current, offered] = [this.#current.get(nameOf(peer)), this.#offered.get(nameOf(peer))];
    if (current?.isOpen !== true || offered === undefined || offered === current) return;
    this.#current.set(nameOf(peer), offered);
    current.retire();
  }

  #add(peer: Peer, hasServerClosed = (): boolean => false): Link {
    const { clock, owners, take, mayCall, onReached } = this.#options;
    const link: Link = new Link({
      clock,
      peer: `worker ${peer.id}`,
      async take(call, waitMs, lane) {
        if (call.resource === MAY_CALL.resource) return ['answer', String(mayCall())];
        if (hasServerClosed()) return refusal("the owner's server is closing");
        if (!owners.knows(peer.hopKey, [call.resource]))
          return refusal('the owner does not know the caller as a worker of this resource');
        onReached();
        return take(call, waitMs, lane);
      },
      onSpent: () => {
        for (const links of [this.#current, this.#offered])
          if (links.get(nameOf(peer)) === link) links.delete(nameOf(peer));
      },
      onGone: () => this.#all.delete(link),
    });
    this.#all.add(link);
    if (this.#isStopped) link.closeWhenIdle();
    return link;
  }
}

/** Workers in one process, as in a test, have the same key. */
function nameOf({ id, hopKey }: Peer): string {
  return `${hopKey} ${id}`;
}

function addressee(peer: Peer, address: string): string {
  return encodeURIComponent(`${nameOf(peer)} ${address}`);
}
