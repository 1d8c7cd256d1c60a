import { DATA_PATH } from '../../src/broker/index.ts';
import type { Connection, Net, Route } from '../../src/platform/net/net.ts';
import {
  BROKER_PATH,
  brokerCodec,
  MSGPACK_SUBPROTOCOL,
  type ShardReportMessage,
} from '../../src/protocol/index.ts';
import type { SimProcess } from './world.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);

/** The faults on a broker's connection to the nodes. They outlive the broker's processes. */
export interface BrokerLine {
  /** Requests of these types are never sent. A mute broker sends only heartbeats. */
  swallowed: ReadonlySet<string>;
  /** The answers to this many reports are lost, with everything that follows until the connection breaks. */
  answersToLose: number;
  /** How long the connection receives nothing after such a report, ms. */
  deafMs: number;
  /** Called with the in-sync set of the next report that changes one. Decides whether the report is sent. */
  onReport: ((named: ReadonlySet<string>) => 'goesOn' | 'lost') | null;
  /** Called for every answer that arrives. */
  onAnswer: ((type: string) => void) | null;
  /** Called when the next snapshot loses its end and the connection breaks. */
  onHalfSnapshot: (() => void) | null;
}

export function quietLine(): BrokerLine {
  return {
    swallowed: new Set(),
    answersToLose: 0,
    deafMs: 0,
    onReport: null,
    onAnswer: null,
    onHalfSnapshot: null,
  };
}

/** Called when the broker sends a client the answer of a successful request. */
export type OnServed = (type: 'append' | 'read', shard: string) => void;

/**
 * Wraps a broker's `Net`: injects faults on its connection to the nodes, and observes its answers to clients.
 */
export function brokerNet(net: Net, process: SimProcess, line: BrokerLine, onServed: OnServed): Net {
  return {
    lifetime: net.lifetime,
    async connect(address, options) {
      const connection = await net.connect(address, options);
      return options.path === BROKER_PATH ? onLine(connection, process, line) : connection;
    },
    listen(address, options) {
      const data = options.routes[DATA_PATH];
      if (data === undefined) return net.listen(address, options);
      return net.listen(address, {
        ...options,
        routes: { ...options.routes, [DATA_PATH]: watched(data, onServed) },
      });
    },
  };
}

function onLine(connection: Connection, process: SimProcess, line: BrokerLine): Connection {
  let isDeaf = false;
  const wrapped: Connection = {
    subprotocol: connection.subprotocol,
    remoteAddress: connection.remoteAddress,
    get bufferedBytes() {
      return connection.bufferedBytes;
    },
    send(data) {
      if (line.swallowed.size > 0 || line.answersToLose > 0 || line.onReport !== null) {
        const message = codec.decode(data) as { readonly type: string };
        const { type } = message;
        if (line.swallowed.has(type)) return;
        if (type === 'report' && !isDeaf && isLost(line, message)) {
          isDeaf = true;
          connection.terminate();
          return;
        }
        if (type === 'report' && line.answersToLose > 0 && !isDeaf) {
          line.answersToLose--;
          isDeaf = true;
          process.clock.setTimeout(() => connection.terminate(), line.deafMs);
        }
      }
      connection.send(data);
    },
    close: (code, reason) => connection.close(code, reason),
    terminate: () => connection.terminate(),
    onMessage: () => {},
    onClose: () => {},
  };
  connection.onMessage = (data) => {
    if (isDeaf) return;
    const { onHalfSnapshot } = line;
    const push = onHalfSnapshot === null ? null : (codec.decode(data) as { readonly type: string });
    if (onHalfSnapshot !== null && push?.type === 'watch.snapshot') {
      line.onHalfSnapshot = null;
      isDeaf = true;
      wrapped.onMessage(codec.encode({ ...push, done: false }));
      connection.terminate();
      onHalfSnapshot();
      return;
    }
    wrapped.onMessage(data);
    line.onAnswer?.((codec.decode(data) as { readonly type: string }).type);
  };
  connection.onClose = (code, reason) => wrapped.onClose(code, reason);
  return wrapped;
}

/** Whether the fault that waits for a changed in-sync set wants this report lost. */
function isLost(line: BrokerLine, message: object): boolean {
  const { onReport } = line;
  if (onReport === null) return false;
  const named = inSyncOf(message);
  if (named.size === 0) return false;
  line.onReport = null;
  return onReport(named) === 'lost';
}

/** The brokers in the in-sync sets that a report wants to change. */
function inSyncOf(message: object): Set<string> {
  const { shards } = message as { readonly shards: readonly ShardReportMessage[] };
  return new Set(shards.flatMap(({ inSync }) => inSync ?? []));
}

function watched(route: Route, onServed: OnServed): Route {
  return {
    ...route,
    onConnection(connection) {
      /** The shard of each request, by the request's number. */
      const shards = new Map<number, string>();
      const wrapped: Connection = {
        subprotocol: connection.subprotocol,
        remoteAddress: connection.remoteAddress,
        get bufferedBytes() {
          return connection.bufferedBytes;
        },
        send(data) {
          const { id, type } = JSON.parse(String(data)) as { readonly id: number; readonly type: string };
          if (type === 'append.ok') onServed('append', shards.get(id) ?? '');
          else if (type === 'read.ok') onServed('read', shards.get(id) ?? '');
          connection.send(data);
        },
        close: (code, reason) => connection.close(code, reason),
        terminate: () => connection.terminate(),
        onMessage: () => {},
        onClose: () => {},
      };
      connection.onMessage = (data) => {
        const { id, shard, shardId } = JSON.parse(String(data)) as {
          id: number;
          shard: string;
          shardId?: string;
        };
        shards.set(id, shardId ?? shard);
        wrapped.onMessage(data);
      };
      connection.onClose = (code, reason) => wrapped.onClose(code, reason);
      route.onConnection(wrapped);
    },
  };
}
