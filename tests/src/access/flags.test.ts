import { expect, it, onTestFinished } from 'vitest';
import { readServeConfig } from '../../../src/config.ts';
import { http, verdictOf } from '../../support/clients/raw-clients.ts';
import { SecuredNodes } from '../../support/worlds/secured-nodes.ts';

const BASE = { nodeId: 'n1', clusterId: 'c', members: 'n1=127.0.0.1:7501', dataDir: 'd' };
const JWT = { jwtIssuer: 'i', jwtAudience: 'a', jwtKeys: 'https://id.example/keys' };

it.each([{ tlsDir: 'tls' }, { adminVerifierFile: 'v' }, JWT])(
  'a node with %j asks for credentials',
  (flags) => {
    expect(readServeConfig({ ...BASE, ...flags }, {}).access?.mode).toBe('require');
  },
);

it.each([
  [{ auth: 'on' }, '--auth'],
  [{ ...JWT, auth: 'off' }, 'checks no tokens'],
  [{ jwtRoleMap: 'sub=ci=view' }, 'need all of'],
  [{ ...JWT, jwtRoleMap: 'ci=view' }, 'is not claim=value=role'],
  [{ ...JWT, jwtRoleMap: 'sub=a=veiw,sub=b=admin' }, '"veiw" is not a role'],
  [{ ...JWT, jwtAudience: '' }, 'need all of'],
  [{ jwtIssuer: 'http://id.example', jwtAudience: 'a' }, '--jwt-keys'],
  [{ ...JWT, jwtKeys: 'http://id.example/keys' }, 'https'],
  [{ maxStateBytes: '401MiB' }, 'from 1MiB to 400MiB'],
  [{ maxRequestsPerSecond: '-1' }, '--max-requests-per-second'],
])('the options %j are refused', (flags, words) => {
  expect(() => readServeConfig({ ...BASE, ...flags }, {})).toThrow(words);
});

it('without --jwt-keys, a node asks the issuer where its keys are', () => {
  const { access } = readServeConfig({ ...BASE, jwtIssuer: 'https://id.example/a/', jwtAudience: 'a' }, {});
  expect(access?.jwt?.keys).toBe('https://id.example/a/.well-known/openid-configuration');
});

function nodes(): SecuredNodes {
  const cluster = new SecuredNodes();
  onTestFinished(() => cluster.stop());
  return cluster;
}

it.each([
  [{ adminVerifierFile: '/nowhere/file' }, 'cannot be read'],
  [{ adminVerifierFile: import.meta.filename }, 'is not the hash of a token'],
  [{ auditLog: '/nowhere/file' }, '--audit-log'],
])('a node with a wrong file does not start (%#)', async (flags, words) => {
  await expect(nodes().start(1, flags)).rejects.toThrow(words);
});

it('--open-metrics opens /metrics and nothing else', async () => {
  const cluster = await nodes().start(1, { openMetrics: 'true' });
  const answers = await Promise.all(
    ['/metrics', '/version', '/metrics/x'].map((path) => http(cluster.address(), `GET ${path}`, {})),
  );
  expect(answers.map(verdictOf)).toEqual(['ok', 'unauthenticated', 'unauthenticated']);
});
