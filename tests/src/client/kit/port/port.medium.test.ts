import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import {
  createSystemClock,
  createWebSocketNet,
  startBroker,
  type BrokerOptions,
} from '../../../../../src/client/index.ts';
import { COPY_PATH, COPY_SUBPROTOCOL } from '../../../../../src/client/kit/copy/protocol.ts';
import { DATA_PATH, DATA_SUBPROTOCOL } from '../../../../../src/client/kit/index.ts';
import { BrokerPort } from '../../../../../src/client/kit/port/port.ts';
import type { Connection, TlsKeys } from '../../../../../src/platform/net/net.ts';
import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../../../src/protocol/index.ts';
import { startTestCluster } from '../../../../../src/testing/index.ts';
import { inDays, loggerInto, TestAuthority, writeKeys, type Keys } from '../../../../support/certificates.ts';
import { temporaryDirectory } from '../../../../support/data-directories.ts';
import { MemoryStorage } from '../../../../support/fakes/memory-storage.ts';

const PATIENT = { timeout: 60_000 };
const LIMITS = { maxPayloadBytes: 1_000, timeoutMs: 60_000 };
const COPY = { ...LIMITS, path: COPY_PATH, subprotocol: COPY_SUBPROTOCOL };
const DATA = { ...LIMITS, path: DATA_PATH, subprotocol: DATA_SUBPROTOCOL };
const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
const net = createWebSocketNet();
const [ca, otherCa] = [await TestAuthority.create(), await TestAuthority.create()];
const root = await temporaryDirectory();
afterAll(root.remove);

const keysOf = (id: string, by = ca) =>
  by.issue(`broker/${id}`, { hosts: [], uses: ['serverAuth', 'clientAuth'] });

let directories = 0;
function directoryWith(keys: Keys): string {
  const path = join(root.path, String(directories++));
  writeKeys(path, keys);
  return path;
}

/** Starts b1, which requires TLS unless the options say otherwise. */
async function leader(options: Partial<BrokerOptions> = {}) {
  const cluster = await startTestCluster();
  onTestFinished(() => cluster.close());
  const lines: string[] = [];
  const tlsDir = directoryWith(await keysOf('b1'));
  const broker = await startBroker({
    ...{ id: 'b1', clusterId: 'test', endpoints: cluster.endpoints, timeoutMs: PATIENT.timeout },
    ...{ storage: new MemoryStorage(), log: loggerInto(lines), tlsDir, dataApi: true, ...options },
  });
  onTestFinished(() => broker.close());
  const dial = (keys: TlsKeys, route = COPY) =>
    net.connect(broker.address, { ...route, tls: { keys, check: () => null } });
  return { address: broker.address, lines, tlsDir, dial };
}

/** Opens the port of b2. */
async function follower(keys: Keys | null, copyTls?: 'accept') {
  const lines: string[] = [];
  const tlsDir = keys === null ? undefined : directoryWith(keys);
  const port = new BrokerPort({
    id: 'b2',
    clusterId: 'test',
    listen: '127.0.0.1:0',
    net,
    clock: createSystemClock(),
    log: loggerInto(lines),
    tlsDir,
    copyTls,
  });
  const listener = await port.listen('127.0.0.1:0', {});
  onTestFinished(() => listener.close());
  return { lines, tlsDir, dial: (address: string, id = 'b1') => port.netTo(id).connect(address, COPY) };
}

/** Says hello as these brokers and asks for a shard. Resolves with `answered`, or with why the leader has closed. */
function follow(connection: Connection, brokers = ['b2']): Promise<string> {
  return new Promise((resolve) => {
    connection.onMessage = () => resolve('answered');
    connection.onClose = (_, reason) => resolve(reason);
    for (const broker of brokers)
      connection.send(codec.encode({ type: 'hello', clusterId: 'test', broker, incarnation: 1 }));
    connection.send(codec.encode({ type: 'follow', shard: 'stream:s/0', epoch: 1, end: 0, lastEpoch: 0 }));
  });
}

it('a leader answers only the broker that a certificate names, and logs why not', async () => {
  const b1 = await leader();
  expect(await follow(await b1.dial(await keysOf('b2')))).toBe('answered');
  expect(await follow(await b1.dial(await keysOf('b2')), ['b2', 'b3'])).toContain('not broker/b3');
  const wrong: [TlsKeys, string][] = [
    [await keysOf('b3'), 'names broker/b3, not broker/b2'],
    [await ca.issue('view/b2'), 'names view/b2, not broker/b2'],
    [await ca.issue('admin/b2'), 'names admin/b2, not broker/b2'],
    [await keysOf('b2@carts'), 'is limited to some resources'],
    [await ca.issue('member/b2'), 'names no broker or operator of cluster test'],
    [await ca.issue('b2', { uris: ['evenkeel://prod/broker/b2'] }), 'of cluster test'],
    [await ca.issue('broker/b2', { notAfter: inDays(-0.5) }), 'has expired'],
    [{ ...(await keysOf('b2', otherCa)), ca: ca.own.cert }, 'not signed by a trusted CA'],
    [{ ca: ca.own.cert }, 'is missing'],
  ];
  for (const [keys, why] of wrong) {
    expect(await b1.dial(keys).then(follow, String)).toContain(why);
    expect(b1.lines.join()).toContain(why);
  }
});

it('a follower checks its leader, even while it accepts plain text, and logs each cause once', async () => {
  const b1 = await leader({ copyTls: 'accept' });
  const b2 = await follower(await keysOf('b2'), 'accept');
  for (let i = 0; i < 2; i++) await expect(b2.dial(b1.address, 'b3')).rejects.toThrow();
  expect(b2.lines).toEqual([expect.stringMatching(/cannot copy from b3.*names broker.b1, not broker.b3/)]);
  const foreign = await follower(await keysOf('b2', otherCa), 'accept');
  await expect(foreign.dial(b1.address)).rejects.toThrow('not signed by a trusted CA');
});

it('a broker that requires TLS and one without it both say why they cannot copy', async () => {
  const [secured, plain] = [await leader(), await follower(null)];
  await expect(plain.dial(secured.address)).rejects.toThrow();
  for (const { lines } of [secured, plain]) expect(lines.join()).toContain('this port needs TLS');
  const b2 = await follower(await keysOf('b2'));
  await expect(b2.dial((await leader({ tlsDir: undefined })).address)).rejects.toThrow();
  expect(b2.lines.join()).toContain('it does not use TLS');
});

it('both ends load new keys, and a follower leaves a leader whose CA it no longer trusts', async () => {
  const [b1, b2] = [await leader(), await follower(await keysOf('b2'))];
  const connection = await b2.dial(b1.address);
  const closed = new Promise((resolve) => (connection.onClose = resolve));
  writeKeys(b2.tlsDir!, await keysOf('b2', otherCa));
  await closed;
  writeKeys(b1.tlsDir, await keysOf('b1', otherCa));
  await expect.poll(() => b2.dial(b1.address).then(follow, String), PATIENT).toBe('answered');
});

it("a broker's certificate does not open /data", async () => {
  const connection = await (await leader()).dial(await keysOf('b2'), DATA);
  const answer = new Promise((resolve) => (connection.onMessage = resolve));
  connection.send(JSON.stringify({ id: 1, type: 'read', shardId: 'stream:s/0' }));
  expect(await answer).toContain('permission_denied');
});

it('a broker does not start with keys that could not work', async () => {
  await expect(leader({ tlsDir: directoryWith(await keysOf('b2')) })).rejects.toThrow(
    'names broker/b2, not broker/b1',
  );
  await expect(leader({ tlsDir: directoryWith(await ca.issue('broker/b1')) })).rejects.toThrow(
    /not meant for this use.*security issue broker.b1 --copy-tls/,
  );
  await expect(leader({ tlsDir: undefined, copyTls: 'require' })).rejects.toThrow('needs tlsDir');
});
