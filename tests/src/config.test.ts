import { expect, onTestFinished, test, vi } from 'vitest';
import { OPEN_ACCESS } from '../../src/access/index.ts';
import { SERVE_OPTIONS, readServeConfig } from '../../src/config.ts';
import { runCli } from '../support/worlds/cli.ts';

const MEMBERS = 'n1=127.0.0.1:7501,n2=127.0.0.1:7502,n3=[::1]:7503';
const FLAGS = { nodeId: 'n1', clusterId: 'demo', members: MEMBERS, dataDir: '/data' };

test('readServeConfig takes flags first, then defaults', () => {
  const config = readServeConfig(FLAGS, {});
  expect(config).toMatchObject({
    nodeId: 'n1',
    clusterId: 'demo',
    listen: '127.0.0.1:7401',
    peerListen: '127.0.0.1:7501',
    dataDir: '/data',
    allowedHosts: [],
    maxConnectionsPerAddress: 2_500,
    diskReserveBytes: 512 * 1024 * 1024,
    access: OPEN_ACCESS,
    maxStateBytes: 400 * 1024 * 1024,
    initialClusterState: 'existing',
    logLevel: 'info',
    raft: { heartbeatMs: 100, electionTimeoutMs: 1_000 },
    broker: { heartbeatMs: 1_000, leaseMs: 4_000, expiryMs: 6_000, marginMs: 500, loadWindowMs: 60_000 },
  });
  expect([...config.members.keys()]).toEqual(['n1', 'n2', 'n3']);
});

test('each option has an environment variable, and its flag takes precedence', () => {
  const environment = Object.fromEntries(
    Object.entries({ ...FLAGS, listen: '127.0.0.1:1', leaseMs: '5000' }).map(([key, value]) => [
      SERVE_OPTIONS.find((option) => option.key === key)?.environment ?? '',
      value,
    ]),
  );
  expect(environment).toMatchObject({ EVENKEEL_NODE_ID: 'n1', EVENKEEL_LEASE_MS: '5000' });
  const config = readServeConfig({ listen: '127.0.0.1:2' }, environment);
  expect(config).toMatchObject({ nodeId: 'n1', listen: '127.0.0.1:2', broker: { leaseMs: 5_000 } });
});

test.each([
  [{ nodeId: undefined }, /--node-id \(EVENKEEL_NODE_ID\) is required/],
  [{ nodeId: 'a b' }, /--node-id .*"a b"/],
  [{ nodeId: 'n9' }, /--members does not name this node, "n9"/],
  [{ clusterId: '' }, /--cluster-id/],
  [{ members: 'n1' }, /--members .*"n1" is not id=host:port/],
  [{ members: 'n1=127.0.0.1:0' }, /is not id=host:port/],
  [{ members: 'n1=h:1=2' }, /is not id=host:port/],
  [{ members: 'n1=h:99999' }, /is not id=host:port/],
  [{ members: 'n1=127.0.0.1:1,n1=127.0.0.1:2' }, /"n1" is named twice/],
  [{ members: 'n1=127.0.0.1:1,n2=127.0.0.1:1' }, /given to two nodes/],
  [{ members: Array.from({ length: 16 }, (_, at) => `n${at}=h:${at + 1}`).join(',') }, /at most 15/],
  [{ dataDir: '' }, /--data-dir/],
  [{ listen: '7401' }, /--listen .*"7401" is not host:port/],
  [{ diskReserve: '10%' }, /--disk-reserve .*"10%" is not a size such as 512MiB/],
  [{ initialClusterState: 'old' }, /--initial-cluster-state/],
  [{ logLevel: 'loud' }, /--log-level/],
  [{ leaseMs: '1.5' }, /--lease-ms .*whole number/],
  [{ leaseMs: '-1' }, /--lease-ms .*whole number/],
  [{ leaseMs: '9999999' }, /--lease-ms .*at most/],
  [{ leaseMs: '6.5s' }, /--lease-ms 6500 .*--expiry-ms 6000/],
  [{ heartbeatMs: '3000' }, /--heartbeat-ms 3000/],
  [{ raftHeartbeatMs: '500' }, /--election-timeout-ms >= 3 \* --raft-heartbeat-ms/],
  [{ peerTls: 'require' }, /need --tls-dir/],
  [{ tlsDir: '/tls', clientTls: 'off' }, /accept or require/],
  [{ tlsDir: '/tls', peerNames: 'n1=a,n2=A' }, /a name twice/],
  [{ tlsDir: '/tls', peerNames: 'n1' }, /id=name/],
  [{ allowedHosts: 'a,b:7401' }, /without ports/],
  [{ maxConnectionsPerAddress: '0' }, /from 1 to 10000/],
])('readServeConfig refuses %j', (change, message) => {
  const read = () => readServeConfig({ ...FLAGS, ...change }, {});
  expect(read).toThrow(message);
  expect(read).toThrow(expect.objectContaining({ code: 'invalid_argument' }));
});

test('readServeConfig refuses addresses beyond loopback without --insecure', () => {
  for (const change of [
    { listen: '0.0.0.0:7401' },
    { peerListen: '10.0.0.1:7501' },
    { listen: '[::]:7401' },
  ]) {
    const read = () => readServeConfig({ ...FLAGS, ...change }, {});
    expect(read).toThrow(expect.objectContaining({ code: 'insecure_listen' }));
    expect(readServeConfig({ ...FLAGS, ...change, insecure: true }, {})).toMatchObject(change);
    expect(readServeConfig({ ...FLAGS, ...change }, { EVENKEEL_INSECURE: '1' })).toMatchObject(change);
  }
  for (const listen of ['localhost:1', '[::1]:1', '127.9.9.9:1']) {
    expect(readServeConfig({ ...FLAGS, listen }, {}).listen).toBe(listen);
  }
  expect(() => readServeConfig({ ...FLAGS, listen: '127.evil.example:1' }, {})).toThrow(/other machines/);
});

test('readServeConfig allows addresses beyond loopback only if TLS and credentials are required', () => {
  const open = { ...FLAGS, listen: '0.0.0.0:7401', peerListen: '0.0.0.0:7501', tlsDir: '/tls' };
  expect(readServeConfig({ ...open, peerNames: 'n1=One' }, {}).tls).toEqual({
    directory: '/tls',
    peers: 'require',
    clients: 'require',
    peerNames: new Map([['n1', 'one']]),
  });
  for (const weaker of [{ peerTls: 'accept' }, { clientTls: 'accept' }, { auth: 'accept' }, { auth: 'off' }])
    expect(() => readServeConfig({ ...open, ...weaker }, {})).toThrow(/other machines/);
});

test('variables may have another letter case, a line end, or no value', () => {
  const config = readServeConfig(
    { nodeId: 'n1', dataDir: '/data' },
    {
      EVENKEEL_CLUSTER_ID: 'Demo\r',
      EVENKEEL_MEMBERS: 'n1=10.0.0.1:7501\nn2=10.0.0.2:7501,\n',
      EVENKEEL_LOG_LEVEL: 'WARN',
      EVENKEEL_INITIAL_CLUSTER_STATE: 'New',
      EVENKEEL_INSECURE: 'Yes',
      EVENKEEL_OPEN_METRICS: 'False',
      EVENKEEL_DISK_RESERVE: '1Gi',
      EVENKEEL_LEASE_MS: '',
    },
  );
  expect(config).toMatchObject({
    clusterId: 'Demo',
    logLevel: 'warn',
    initialClusterState: 'new',
    diskReserveBytes: 2 ** 30,
    access: { openMetrics: false },
    broker: { leaseMs: 4_000 },
  });
  expect([...config.members.keys()]).toEqual(['n1', 'n2']);
});

test('serve joins a repeated list, and names a mistyped variable', async () => {
  vi.stubEnv('EVENKEEL_TLSDIR', '/keys');
  onTestFinished(() => void vi.unstubAllEnvs());
  const line =
    'serve --node-id n1 --cluster-id c --data-dir d --members n1=10.0.0.1:1 --members n2=10.0.0.2:1';
  const { code, note } = await runCli(line.split(' '));
  expect(code).toBe(2);
  expect(note).toContain('--peer-listen 10.0.0.1:1 is open to other machines');
  expect(note).toContain('EVENKEEL_TLSDIR is not a known variable; did you mean EVENKEEL_TLS_DIR?');
});
