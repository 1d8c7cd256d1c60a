import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import {
  AdminClient,
  BrokerClient,
  connectRouter,
  createSystemClock,
  createWebSocketNet,
  joinCluster,
} from '../../../../src/client/index.ts';
import { withTls } from '../../../../src/platform/tls/tls.ts';
import { writeProfiles } from '../../../../src/client/connecting/profiles.ts';
import { SecuredNodes } from '../../../support/worlds/secured-nodes.ts';

afterEach(() => void vi.unstubAllEnvs());

describe('on a cluster that asks for tokens', () => {
  const nodes = new SecuredNodes();
  beforeAll(() => nodes.start(1));
  afterAll(() => nodes.stop());

  async function status(client: AdminClient) {
    return (await client.call('cluster.status').finally(() => client.close())).clusterId;
  }

  it("a client without options reads the CLI's variables, or the profile that they name", async () => {
    const tokenFile = join(nodes.directory, 'token');
    writeFileSync(tokenFile, `${nodes.bootstrap.token}\n`, { mode: 0o600 });
    vi.stubEnv('EVENKEEL_ENDPOINTS', ` http://${nodes.address()}/, `);
    vi.stubEnv('EVENKEEL_TOKEN_FILE', tokenFile);
    expect(await status(new AdminClient())).toBe('test');

    vi.unstubAllEnvs();
    vi.stubEnv('XDG_CONFIG_HOME', nodes.directory);
    vi.stubEnv('EVENKEEL_PROFILE', 'here');
    const profiles = new Map([['here', { endpoints: nodes.address(), tokenFile }]]);
    writeProfiles(process.env, { current: null, profiles });
    expect(await status(new AdminClient())).toBe('test');
  });

  it('a client with its own network and endpoints takes no token from the environment', async () => {
    vi.stubEnv('EVENKEEL_TOKEN', nodes.bootstrap.token);
    const endpoints = [nodes.address()];
    const client = new AdminClient({ net: createWebSocketNet(), clock: createSystemClock(), endpoints });
    await expect(status(client)).rejects.toMatchObject({ code: 'unauthenticated' });
    expect(await status(new AdminClient({ endpoints }))).toBe('test');
  });

  it('a worker needs the role of its broker and an existing resource, and a router the role view', async () => {
    const endpoints = nodes.address();
    const timeoutMs = 60_000;
    const options = { endpoints, timeoutMs, id: 'w1', resources: { jobs: { shards: 4 } } };
    const own = await nodes.token('w1', 'broker:w1');
    const viewer = await nodes.token('viewer', 'view');
    await expect(joinCluster({ ...options, ...viewer })).rejects.toThrow('needs the role broker:w1');
    await expect(joinCluster({ ...options, ...own })).rejects.toThrow(
      'run `evenkeel stream create jobs --shards 4 --workers`',
    );
    const constraints = { brokers: { 'evenkeel/worker/stream:jobs': '4' } };
    await nodes.admin.call('resource.create', { name: 'jobs', shards: 4, durable: false, constraints });
    const worker = await joinCluster({ ...options, ...own });
    await expect(connectRouter({ endpoints, timeoutMs })).rejects.toMatchObject({ code: 'unauthenticated' });
    const router = await connectRouter({ endpoints, timeoutMs, ...viewer });
    expect(await router.send('jobs', 'a', ({ leader }) => leader, { timeoutMs })).toBe('w1');
    router.close();
    await worker.close();
  });
});

it.each([
  [{ endpoint: 'a:1' }, 'AdminClient: endpoint is not an option; did you mean endpoints?'],
  ['a:1', 'the options must be an object'],
  [{ endpoints: 7401 }, 'endpoints must be host:port, or a list of them, not 7401'],
  [{ endpoints: ['localhost'] }, 'endpoint "localhost" is not host:port'],
  [{ endpoints: [] }, 'no endpoints given'],
  [{ timeoutMs: '5s' }, 'timeoutMs must be a number of milliseconds above 0'],
  [{ key: '-----BEGIN PRIVATE KEY-----' }, /key must be the path of a file, not this string$/],
  [{ ca: '/no/such/ca.crt' }, '/no/such/ca.crt'],
  [
    { endpoints: 'example.test:1', token: 'secret' },
    'the token would travel to example.test:1 in plain text',
  ],
])('the options %j get a clear error', (options, message) => {
  expect(() => new AdminClient(options as never)).toThrow(message);
});

it('a client with its own network ignores the keys in PEM that the network was built from', () => {
  const keys = { ca: '-----BEGIN CERTIFICATE-----', key: '-----BEGIN PRIVATE KEY-----' };
  const net = withTls(createWebSocketNet(), () => keys);
  expect(() => new AdminClient({ ...keys, net, endpoints: ['127.0.0.1:1'] })).not.toThrow();
});

it('a broker client names the option that it lacks', () => {
  expect(() => new BrokerClient({} as never)).toThrow('BrokerClient: registration is missing');
});
