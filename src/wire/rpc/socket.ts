import { EvenkeelError } from '../../errors.ts';
import type { Connection, Route } from '../../platform/net/net.ts';
import { MAX_RPC_MESSAGE_BYTES, RPC_SUBPROTOCOL } from '../../protocol/index.ts';
import { followsNodes, sendNodeLists, type NodeLists } from '../follow-nodes.ts';
import { GuardedConnection } from '../guarded-connection.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import type { Client } from './limits/call-slots.ts';
import type { AnswerMemory } from './limits/answer-memory.ts';
import { Outbox } from './limits/outbox.ts';
import type { Caller } from './call.ts';
import { answerJsonRpc } from './json.ts';
import type { Subscriber } from './method.ts';

/** If a client has left more bytes than this unread, its next message closes the connection. */
export const MAX_UNREAD_BYTES = 64 * 1024 * 1024;
/**
 * After an `overloaded` error, a connection is not read for this long, in ms. Refusing requests at full speed
 * would keep the node busy too.
 */
const OVERLOAD_HOLD_MS = 50;

const NOT_READ = 'the client does not read its responses: connect again';

/** JSON-RPC 2.0 over WebSocket, text frames, at `/rpc`. */
export class RpcSockets {
  readonly #caller: Caller;
  readonly #open = new Set<GuardedConnection>();
  readonly #nodeLists: NodeLists | undefined;

  constructor(caller: Caller, nodeLists?: NodeLists) {
    this.#nodeLists = nodeLists;
    this.#caller = caller;
  }

  readonly route: Route = {
    subprotocols: [],
    optionalSubprotocols: [RPC_SUBPROTOCOL],
    maxPayloadBytes: MAX_RPC_MESSAGE_BYTES,
    onConnection: (connection) => this.#serve(connection),
  };

  close(): void {
    for (const connection of this.#open)
      connection.close(CLOSE.draining, 'this node is stopping: connect to another');
  }

  #serve(connection: Connection): void {
    const { clock, answers } = this.#caller;
    const outbox = new Outbox(connection, clock, () => guarded.close(CLOSE.tryLater, NOT_READ));
    const subscriber = {
      ...createSubscriber(outbox, answers, () => this.#open.has(guarded)),
      followsNodes: followsNodes(connection),
    };
    let client: Client | null = null;
    let unfollow: (() => void) | undefined;
    const guarded: GuardedConnection = new GuardedConnection(connection, this.#caller, {
      unreadBytes: () => outbox.waitingBytes,
      onEnd: () => {
        this.#open.delete(guarded);
        unfollow?.();
        outbox.end();
        for (const end of subscriber.watches.values()) end();
      },
      onMessage: async (data, authorization) => {
        if (typeof data !== 'string')
          return guarded.close(CLOSE.protocol, 'JSON-RPC messages must be text frames');
        if (outbox.waitingBytes > MAX_UNREAD_BYTES) return guarded.close(CLOSE.tryLater, NOT_READ);
        unfollow ??= sendNodeLists(this.#nodeLists, connection, authorization, (list) =>
          subscriber.notify('nodes', JSON.stringify(list)),
        );
        client ??= { authorization, subscriber, onOverload: () => guarded.hold(OVERLOAD_HOLD_MS) };
        try {
          const reply = await answerJsonRpc(data, this.#caller, client);
          if (reply === null) return;
          // The responses of one turn are sent together. A client that got one response early would send its
          // next request alone, and so split the next batch of writes.
          connection.gather?.();
          outbox.send(reply);
        } catch (error) {
          this.#caller.fault(error, '/rpc');
          guarded.close(CLOSE.internal, 'internal error: look for it in the log of this node');
        }
      },
    });
    this.#open.add(guarded);
  }
}

function createSubscriber(outbox: Outbox, answers: AnswerMemory, isOpen: () => boolean): Subscriber {
  let watches = 0;
  return {
    watches: new Map(),
    notify(method, params) {
      const text = `{"jsonrpc":"2.0","method":"${method}","params":${params}}`;
      outbox.send(answers.keep({ pieces: [text], bytes: Buffer.byteLength(text) }));
    },
    // While the node's memory for answers is full, every watcher is treated as one that reads too slowly. It
    // gets a snapshot later.
    bufferedBytes: () => (answers.isFull ? Infinity : outbox.waitingBytes),
    nextWatchId: () => {
      if (!isOpen()) throw new EvenkeelError('unavailable', 'the connection has closed');
      return (watches += 1);
    },
  };
}
