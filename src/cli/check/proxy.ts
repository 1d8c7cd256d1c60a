import type { Clock } from '../../platform/clock.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import type { Connection, Listener, Net } from '../../platform/net/net.ts';
import {
  BROKER_PATH,
  brokerCodec,
  JSON_SUBPROTOCOL,
  MAX_BROKER_PUSH_BYTES,
  MAX_BROKER_REQUEST_BYTES,
  MSGPACK_SUBPROTOCOL,
} from '../../protocol/index.ts';
import type { Message } from './witness.ts';

const CONNECT_TIMEOUT_MS = 10_000;

/** The callbacks by which a proxy reports the messages that pass. */
export interface ProxyObserver {
  /** Called when a request arrives. That request and later ones wait for the returned promise. */
  sent(request: Message, atMs: number): Promise<unknown>;
  /** Called when an answer is delivered. `atMs` is when its request arrived. */
  answered(request: Message, atMs: number, answer: Message): void;
  pushed(push: Message): void;
  /** Called when the node has closed the connection because of a frame that it could not read. */
  malformed(reason: string): void;
}

/**
 * A proxy between the checked program and the node's `/broker`. It reports every message, and can delay them.
 */
export class Proxy {
  /** While this is above 0, answers to heartbeats arrive that much later, ms. */
  heartbeatDelayMs = 0;
  /** How many answers have entered the heartbeat delay, and how many have left it. */
  readonly delayed = { begun: 0, ended: 0 };
  readonly #net: Net;
  readonly #clock: Clock;
  readonly #node: string;
  readonly #clients = new Set<Connection>();
  #listener: Listener | null = null;
  #deliveryGate: Promise<void> = Promise.resolve();
  #requestGate: Promise<void> = Promise.resolve();

  constructor({ net, clock }: { readonly net: Net; readonly clock: Clock }, node: string) {
    this.#net = net;
    this.#clock = clock;
    this.#node = node;
  }

  /** Listens on loopback, and returns the address. */
  async listen(observer: ProxyObserver): Promise<string> {
    const route = {
      subprotocols: [JSON_SUBPROTOCOL, MSGPACK_SUBPROTOCOL],
      maxPayloadBytes: MAX_BROKER_REQUEST_BYTES,
      maxSilenceMs: 30_000,
      onConnection: (client: Connection) => this.#relay(client, observer),
    };
    this.#listener = await this.#net.listen('127.0.0.1:0', { routes: { [BROKER_PATH]: route } });
    return this.#listener.address;
  }

  /** Delivers nothing to the program until the returned function is called. */
  hold(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#deliveryGate = promise;
    return resolve;
  }

  /** Passes no request on to the node until the returned function is called. */
  holdRequests(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#requestGate = promise;
    return resolve;
  }

  /** Closes every connection, as a node does when it stops. */
  disconnect(): void {
    for (const client of this.#clients) client.close(CLOSE.draining, 'the node stops');
  }

  async close(): Promise<void> {
    for (const client of this.#clients) client.terminate();
    await this.#listener?.close();
  }

  #relay(client: Connection, observer: ProxyObserver): void {
    const { subprotocol } = client;
    const requests = new Map<unknown, { readonly request: Message; readonly atMs: number }>();
    const deliver = (frame: string | Uint8Array, message: Message): void => {
      if (!this.#clients.has(client)) return;
      const asked = requests.get(message['id']);
      requests.delete(message['id']);
      if (asked === undefined) observer.pushed(message);
      else observer.answered(asked.request, asked.atMs, message);
      client.send(frame);
    };
    const toClient = inOrder();
    const attach = (node: Connection): Connection => {
      node.onMessage = (frame) => {
        const message = decode(subprotocol, frame);
        const queue = (): void => toClient(this.#deliveryGate, () => deliver(frame, message));
        if (message['type'] !== 'heartbeat.ok' || this.heartbeatDelayMs === 0) return queue();
        this.delayed.begun++;
        this.#clock.setTimeout(() => {
          this.delayed.ended++;
          queue();
        }, this.heartbeatDelayMs);
      };
      node.onClose = (code, reason) => {
        if (code === CLOSE.protocol) observer.malformed(reason);
        // The close codes 1005 and 1006 mean that no code was received. They cannot be sent, so the
        // connection is dropped.
        toClient(this.#deliveryGate, () =>
          code === 1005 || code === 1006 ? client.terminate() : client.close(code, reason),
        );
      };
      return node;
    };
    const options = {
      path: BROKER_PATH,
      subprotocol,
      maxPayloadBytes: MAX_BROKER_PUSH_BYTES,
      timeoutMs: CONNECT_TIMEOUT_MS,
    };
    const dialed = this.#net.connect(this.#node, options).then(attach, () => client.terminate());
    const toNode = inOrder();
    this.#clients.add(client);
    client.onMessage = (frame) => {
      const request = decode(subprotocol, frame);
      const atMs = this.#clock.now();
      if (request['id'] !== undefined) requests.set(request['id'], { request, atMs });
      toNode(Promise.all([observer.sent(request, atMs), this.#requestGate]), async () =>
        (await dialed)?.send(frame),
      );
    };
    client.onClose = () => {
      this.#clients.delete(client);
      toNode(dialed, async () => (await dialed)?.close(CLOSE.normal, 'the program has disconnected'));
    };
  }
}

/** Returns a function that runs each step after the earlier ones, and after its own wait. */
function inOrder(): (wait: Promise<unknown>, step: () => unknown) => void {
  let last: Promise<unknown> = Promise.resolve();
  return (wait, step) => {
    last = Promise.all([last, wait]).then(step);
  };
}

/**
 * Decodes a frame for the observer. An unreadable frame gives an empty message, and the node says what is
 * wrong with it.
 */
function decode(subprotocol: string, frame: string | Uint8Array): Message {
  try {
    return Object(brokerCodec(subprotocol).decode(frame)) as Message;
  } catch {
    return {};
  }
}
