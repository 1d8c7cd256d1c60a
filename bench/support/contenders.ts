/** Three nodes of evenkeel or of etcd behind one interface, so that a benchmark gives both the same load. */
import { join } from 'node:path';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { credentialsIn, initSecrets, securedEnv } from '../../tests/support/processes/secured-cluster.ts';
import { EtcdGroup } from './etcd-group.ts';
import { GrpcLine, protobuf } from './grpc-line.ts';
import { RpcSocket } from './load.ts';

const NODES = [0, 1, 2];
const KEYS = 64;

/** One connection, and the call that a load repeats on it. */
export interface Line {
  readonly call: (n: number) => Promise<unknown>;
  close(): void;
}

export interface Contender {
  readonly pids: readonly number[];
  /** The number of the node that leads, from 0. */
  leader(): Promise<number>;
  /** Returns the Raft term. Only evenkeel has this. */
  readonly term?: () => Promise<number>;
  /** Each call gives one of 64 keys a new value. */
  writer(node: number, valueBytes?: number): Promise<Line>;
  /** Each call is a linearizable read of one key. */
  reader(node: number): Promise<Line>;
  /** Watches all keys on a connection of its own. */
  watcher(node: number, onChange: () => void): Promise<Pick<Line, 'close'>>;
  stop(): Promise<void> | void;
}

interface Leadership {
  readonly leaderId: string;
  readonly term: number;
}

const keyOf = (n: number): string => `bench-${n % KEYS}`;
let writes = 0;
const newValue = (bytes: number): string => String((writes += 1)).padEnd(bytes, 'x');

/**
 * A key is a cache, and its value is a label.
 * @param main the binary; by default that of the working tree
 * @param isSecured with TLS on every link, a token and an audit file, but at any pace
 */
export async function startEvenkeel({
  main,
  isSecured = false,
}: { main?: string; isSecured?: boolean } = {}): Promise<Contender> {
  const secured = (node: number): Record<string, string> => ({
    ...securedEnv(secrets, node),
    EVENKEEL_AUDIT_LOG: join(cluster.directory, `audit-${node}.log`),
    EVENKEEL_MAX_REQUESTS_PER_SECOND: '0',
  });
  const cluster = new Cluster({ ...(main !== undefined && { main }), ...(isSecured && { env: secured }) });
  const secrets = join(cluster.directory, 'secrets');
  const open = (node: number): Promise<RpcSocket> =>
    RpcSocket.connect(cluster.address(node), isSecured ? credentialsIn(secrets) : undefined);
  const lineTo = async (
    node: number,
    method: string,
    params: (n: number) => Record<string, unknown>,
  ): Promise<Line> => {
    const socket = await open(node);
    return { call: (n) => socket.call(method, params(n)), close: () => socket.close() };
  };
  const leadership = (): Promise<Leadership> =>
    until('a leader', async () => {
      const socket = await open(0);
      return (await socket.call('resource.list', {}).finally(() => socket.close())) as Leadership;
    });
  const leader = async (): Promise<number> => Number((await leadership()).leaderId.slice(1)) - 1;
  try {
    if (isSecured) await initSecrets(secrets);
    await cluster.reservePorts();
    await Promise.all(NODES.map((node) => cluster.startNode(node)));
    const creator = await lineTo(await leader(), 'resource.create', (n) => ({
      kind: 'cache',
      name: keyOf(n),
      shards: 1,
    }));
    for (let n = 0; n < KEYS; n++) await creator.call(n);
    creator.close();
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return {
    pids: cluster.nodes.map((node) => node?.child.pid ?? 0),
    leader,
    term: async () => (await leadership()).term,
    writer: (node, valueBytes = 256) =>
      lineTo(node, 'resource.alter', (n) => ({
        kind: 'cache',
        name: keyOf(n),
        labels: { n: newValue(valueBytes) },
      })),
    reader: (node) => lineTo(node, 'resource.show', (n) => ({ kind: 'cache', name: keyOf(n) })),
    async watcher(node, onChange) {
      const socket = await open(node);
      socket.onChanges = onChange;
      await socket.call('watch', {});
      return socket;
    },
    stop: () => cluster.stop(),
  };
}

export async function startEtcd(): Promise<Contender> {
  const group = await EtcdGroup.start();
  const open = (node: number, method: string): Promise<GrpcLine> =>
    GrpcLine.open(group.clientPort(node), `/etcdserverpb.${method}`);
  const lineTo = async (node: number, method: string, fields: (n: number) => string[]): Promise<Line> => {
    const line = await open(node, method);
    return {
      call: (n) => line.call(protobuf(...fields(n).map((field) => Buffer.from(field)))),
      close: () => line.close(),
    };
  };
  return {
    pids: group.children.map((child) => child.pid ?? 0),
    leader: () => group.leader(),
    writer: (node, valueBytes = 256) => lineTo(node, 'KV/Put', (n) => [keyOf(n), newValue(valueBytes)]),
    reader: (node) => lineTo(node, 'KV/Range', (n) => [keyOf(n)]),
    async watcher(node, onChange) {
      const line = await open(node, 'Watch/Watch');
      // The first response says that the watch exists.
      await new Promise<void>((resolve) => {
        let onMessage = (): void => {
          onMessage = onChange;
          resolve();
        };
        line.stream(protobuf(protobuf(Buffer.from('bench-'), Buffer.from('bench.'))), () => onMessage());
      });
      return line;
    },
    stop: () => group.stop(),
  };
}
