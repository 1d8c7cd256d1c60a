import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseRights } from '../../../src/access/index.ts';
import { parseRoleMap, deriveRights } from '../../../src/access/jwt-roles.ts';
import { joinCluster, connectRouter, type Worker } from '../../../src/client/index.ts';
import { RPC_METHODS } from '../../../src/wire/index.ts';
import { METHOD_REACH } from '../../../src/wire/rpc/reach.ts';
import { TestAuthority, writeKeys } from '../../support/certificates.ts';
import { http, Line, registration, verdictOf, type Login } from '../../support/clients/raw-clients.ts';
import { createIssuer, ISSUED } from '../../support/fakes/issuer.ts';
import { until } from '../../support/processes/cluster.ts';
import { runCli } from '../../support/worlds/cli.ts';
import { SecuredNodes } from '../../support/worlds/secured-nodes.ts';

const DENIED = 'permission_denied';
const KINDS = ['token', 'certificate', 'JWT'] as const;
const cluster = new SecuredNodes();
const workers: Worker[] = [];
let loginAs: (kind: (typeof KINDS)[number], role: string, limit?: string) => Promise<Login>;

const label = (name: string) => ({ [`evenkeel/worker/stream:${name}`]: '2' });

async function joinAs(id: string, name: string, limit: string) {
  const { token } = await loginAs('token', `broker:${id}`, limit);
  const worker = await joinCluster({
    endpoints: cluster.address(),
    token,
    id,
    resources: { [name]: { shards: 2 } },
    timeoutMs: 60_000,
    onError() {},
  });
  workers.push(worker);
  return worker;
}

beforeAll(async () => {
  const [authority, issuer] = await Promise.all([TestAuthority.create(), createIssuer()]);
  const [tlsDir, jwtKeys] = [join(cluster.directory, 'tls'), join(cluster.directory, 'keys.json')];
  writeKeys(tlsDir, await authority.issue('member/n1'));
  writeFileSync(jwtKeys, issuer.keys);
  const jwt = { jwtKeys, jwtIssuer: ISSUED.iss, jwtAudience: ISSUED.aud };
  await cluster.start(1, { tlsDir, clientTls: 'accept', maxRequestsPerSecond: '0', ...jwt });
  let made = 0;
  loginAs = async (kind, role, limit = 'ads-*') => {
    const name = `n${made++}`;
    if (kind === 'token') return cluster.token(name, `${role}@${limit}`);
    if (kind === 'JWT') return { token: await issuer.sign({ sub: name, roles: [`${role}@${limit}`] }) };
    return {
      keys: await authority.issue(
        `${role.includes(':') ? role.replace(':', '/') : `${role}/${name}`}@${limit}`,
      ),
    };
  };
  for (const name of ['ads-a', 'carts']) {
    await cluster.admin.call('resource.create', {
      name,
      shards: 2,
      durable: false,
      constraints: { brokers: label(name) },
    });
    const worker = await joinAs(`${name}-1`, name, name);
    await until('the shards', async () => worker.shards().length === 2);
  }
}, 120_000);

afterAll(async () => {
  await Promise.all(workers.map((worker) => worker.close({ timeoutMs: 0 })));
  await cluster.stop();
});

/** For each method that a limited principal may call: parameters about one resource. No call changes anything that a test needs. */
function callsAbout(name: string): Record<string, object> {
  const [shard, id, stale] = [`${name}/9`, `${name}-1`, { expectedRevision: 1 }];
  return {
    'resource.show': { name },
    'resource.create': { name, shards: 1 },
    'resource.alter': { name, labels: {}, ...stale },
    'resource.delete': { name, ...stale },
    'resource.rename': { name, to: 'ads-z', ...stale },
    resolve: { name, key: 'k' },
    'shard.list': { resource: name },
    'shard.show': { shard },
    'shard.explain': { shard },
    'shard.park': { shard },
    'shard.resume': { shard },
    'shard.adopt': { shard, from: id },
    'shard.abandon': { shard },
    'shard.discardUnsaved': { shard },
    'move.list': { kind: 'stream', resource: name },
    'move.start': { shard, to: id },
    'move.cancel': { shard },
    'placement.pause': { resource: name },
    'placement.resume': { resource: name },
    'broker.show': { id },
    'broker.drain': { id },
    'broker.undrain': { id },
    'broker.cordon': { id },
    'broker.uncordon': { id },
    'broker.undamp': { id },
    'history.list': { resource: name },
    'placement.replication': { resource: name },
    'placement.shares': { resource: name },
  };
}
const ABOUT_NOTHING = ['session.open', 'security.whoami', 'resource.list', 'broker.list', 'cluster.health'];
const RANKS = ['view', 'operate', 'admin'];

it('the matrix has every method that limited credentials may call', () => {
  expect([...Object.keys(callsAbout('x')), ...ABOUT_NOTHING].sort()).toEqual([...METHOD_REACH.keys()].sort());
});

it('lists and health show only the resources of the caller', async () => {
  const line = new Line(cluster.address(), '/rpc', await loginAs('token', 'view'));
  const text = async (method: string, params = {}) => JSON.stringify(await line.call(method, params));
  await cluster.admin.call('shard.park', { shard: 'carts/0' });
  expect(await text('cluster.health')).toContain('"healthy":true');
  await cluster.admin.call('shard.park', { shard: 'ads-a/0' });
  expect(await text('cluster.health')).toContain('"healthy":false');
  const lists = [
    'resource.list',
    'broker.list',
    'shard.list',
    'history.list',
    'placement.replication',
    'cluster.health',
  ];
  for (const answer of await Promise.all([
    ...lists.map((method) => text(method)),
    text('shard.list', { unhealthy: true }),
    text('placement.shares', { resource: 'ads-a' }),
  ])) {
    expect(answer).toContain('ads-a');
    expect(answer).not.toContain('carts');
  }
  expect(await text('shard.list', { leader: 'carts-1' })).toContain('"items":[]');
  expect(await text('history.list', { broker: 'carts-1' })).toContain('"items":[]');
  expect(await text('placement.shares')).toContain(DENIED);
  for (const shard of ['carts/0', 'ads-a/0']) await cluster.admin.call('shard.resume', { shard });
  await until('the shards', async () => workers.every((worker) => worker.shards().length === 2));
  line.socket.close();
});

describe.each(KINDS)('a limited %s', (kind) => {
  it.each(RANKS)(
    'with the role %s calls methods only about its resources, on every surface',
    async (role) => {
      const login = await loginAs(kind, role);
      const line = new Line(cluster.address(), '/rpc', login);
      const wrong: string[] = [];
      for (const { name: method, role: need, http: route } of RPC_METHODS) {
        for (const resource of ['ads-a', 'carts']) {
          const params = callsAbout(resource)[method];
          const isOwn = ABOUT_NOTHING.includes(method) || (params !== undefined && resource === 'ads-a');
          const may = isOwn && RANKS.indexOf(role) >= RANKS.indexOf(need);
          const answers = [
            await line.call(method, params),
            await http(cluster.address(), 'POST /rpc', login, { jsonrpc: '2.0', id: 1, method, params }),
          ];
          if (route !== null) {
            const rest: Record<string, unknown> = {
              kind: route.path.includes('{kind}') ? 'stream' : undefined,
              ...params,
            };
            const path = route.path.replaceAll(/\{(\w+)\}/g, (_, key: string) => {
              const value = (rest[key] as string | undefined) ?? '1';
              delete rest[key];
              return encodeURIComponent(value);
            });
            const hasBody = route.verb !== 'GET' && route.verb !== 'DELETE';
            const query = hasBody
              ? ''
              : `?${new URLSearchParams(JSON.parse(JSON.stringify(rest))).toString()}`;
            answers.push(
              await http(
                cluster.address(),
                `${route.verb} /v1${path}${query}`,
                login,
                hasBody ? rest : undefined,
              ),
            );
          }
          for (const verdict of answers.map(verdictOf))
            if ((verdict === DENIED) === may || (may && verdict === 'invalid_argument'))
              wrong.push(`${method} ${resource}: ${verdict}`);
        }
      }
      expect(wrong).toEqual([]);
      for (const path of ['/metrics', '/version'])
        expect(verdictOf(await http(cluster.address(), `GET ${path}`, login))).toBe(DENIED);
      line.socket.close();
    },
  );

  it('of a worker registers, watches and reports only its resources', async () => {
    const id = `ads-${kind}`;
    const line = new Line(cluster.address(), '/broker', await loginAs(kind, `broker:${id}`));
    const verdict = async (type: string, fields: object) => verdictOf(await line.request(type, fields));
    for (const labels of [{}, label('carts'), { ...label('ads-a'), ...label('carts') }])
      expect(await verdict('register', registration(id, { labels, weight: 100, storeId: null }))).toBe(
        DENIED,
      );
    expect(await verdict('register', registration(id, { labels: label('ads-a') }))).toBe(DENIED);
    const own = registration(id, { labels: label('ads-a'), storeId: null });
    expect(await verdict('register', { ...own, lineage: 12_345 })).toBe('wrong_cluster');
    const { checks } = await cluster.admin.call('cluster.health', {});
    expect(checks.filter(({ name, ok }) => name === 'history' && !ok)).toEqual([]);
    const { incarnation } = await line.request('register', own);
    const about = (name: string): [string, object][] => {
      const row = { shard: `stream:${name}/0`, generation: 1 };
      const report = (fields: object): [string, object] => ['report', { incarnation, shards: [], ...fields }];
      return [
        ['resolve', { resource: name, shard: 0 }],
        ['watch', { filter: { resources: [`stream:${name}`] } }],
        ['heartbeat', { incarnation, unserved: [{ cause: 'handler_fails', shards: { [row.shard]: 1 } }] }],
        ['confirm', { incarnation, shards: [row] }],
        report({ shards: [{ ...row, leaderOffset: 0, followers: {}, failing: true }] }),
        report({ loads: [{ ...row, load: 1 }] }),
        report({ prepared: [row] }),
        report({ copies: [{ ...row, end: 0 }] }),
        report({ discards: [{ ...row, resourceRevision: 1, lastEpoch: 1, end: 1 }] }),
      ];
    };
    const clusterWide: [string, object][] = [
      ['watch', {}],
      ['watch', { filter: { resources: ['*'] } }],
      ['watch', { filter: { broker: 'carts-1' } }],
      ['report', { incarnation, shards: [], kept: { copies: 1, records: 1, shards: [] } }],
      ['inventory', { broker: id, storeId: 's', brokers: [], resources: [], copies: [] }],
    ];
    for (const [type, fields] of [...about('carts'), ...clusterWide])
      expect(await verdict(type, fields), JSON.stringify(fields)).toBe(DENIED);
    for (const [type, fields] of about('ads-a'))
      expect(await verdict(type, fields), JSON.stringify(fields)).not.toMatch(/denied|invalid/);
    expect(await verdict('leave', { incarnation, leaseEnded: true })).toBe('ok');
    line.socket.close();
  });
});

it.each([
  ['resource.rename', { name: 'ads-a', to: 'carts-2' }],
  ['resource.create', { name: 'ads-b', shards: 2, constraints: { brokers: label('carts') } }],
  ['resource.create', { kind: 'cache', name: 'ads-b', shards: 2 }],
  ['resource.create', { name: 'ads-b', shards: 2, dryRun: true, price: true }],
  ['placement.pause', {}],
  ['placement.pause', { broker: 'carts-1' }],
  ['history.list', { resource: 'ads-a', shard: 'carts/0' }],
  ['broker.show', { id: 'nobody' }],
])('%s %j reaches beyond the limit', async (method, params) => {
  const said = await http(cluster.address(), 'POST /rpc', await loginAs('token', 'admin'), {
    jsonrpc: '2.0',
    id: 1,
    method,
    params,
  });
  expect(verdictOf(said)).toBe(DENIED);
});

it("a worker cannot join another team's service, or take the id of its worker", async () => {
  await expect(joinAs('ads-9', 'carts', 'ads-*')).rejects.toThrow(
    /for "stream:carts", but .* only for stream:ads-\*/,
  );
  await expect(joinAs('carts-1', 'ads-a', 'ads-*')).rejects.toMatchObject({ code: DENIED });
});

it("a limited router gets its routes, and no row of another team's worker", async () => {
  const { token } = await loginAs('token', 'view');
  const router = await connectRouter({
    endpoints: cluster.address(),
    token,
    resources: ['ads-a'],
    timeoutMs: 60_000,
  });
  await until('a route', async () => router.route('ads-a', 'k'));
  router.close();
  const line = new Line(cluster.address(), '/broker', { token: token! });
  let heard = '';
  line.socket.on('message', (data: Buffer) => (heard += data.toString()));
  await line.request('watch', { filter: { resources: ['stream:ads-a'] } });
  await joinAs('carts-2', 'carts', 'carts');
  await joinAs('ads-last', 'ads-a', 'ads-a');
  await until('the change', async () => heard.includes('ads-last'));
  expect([heard.includes('ads-a-1'), heard.includes('carts')]).toEqual([true, false]);
  line.socket.close();
});

it.each([
  'stream show ads-a',
  'stream create ads-new --shards 2 --workers',
  'stream alter ads-new --label team=ads',
  'stream alter ads-new --label team=web --dry-run',
  'stream delete ads-new --yes',
  'shard list --resource ads-a',
  'shard show ads-a/0',
  'shard explain ads-a/0',
  'shard park ads-a/0',
  'shard resume ads-a/0',
  'resolve ads-a k',
  'history --resource ads-a',
  'broker show ads-a-1',
  'broker drain ads-a-1',
  'broker undrain ads-a-1',
  'placement pause --resource ads-a',
  'placement resume --resource ads-a',
  ...['move', 'shard', 'broker', 'resource'].map((noun) => `${noun} list`),
  'history',
])('a limited admin can run evenkeel %s', async (line) => {
  const { token = '' } = await loginAs('token', 'admin');
  const { code, note } = await runCli(line.split(' '), {
    env: { EVENKEEL_ENDPOINTS: cluster.address(), EVENKEEL_TOKEN: token },
  });
  expect(code, note).toBe(0);
});

describe('with limited credentials', () => {
  const run = async (line: string) => {
    const { token = '' } = await loginAs('token', 'admin');
    return runCli(line.split(' '), { env: { EVENKEEL_ENDPOINTS: cluster.address(), EVENKEEL_TOKEN: token } });
  };

  it('broker drain --wait waits until the worker has no shards', async () => {
    const constraints = { brokers: label('ads-w') };
    await cluster.admin.call('resource.create', { name: 'ads-w', shards: 2, durable: false, constraints });
    const leaving = await joinAs('ads-w-2', 'ads-w', 'ads-w');
    await until('the shards', async () => leaving.shards().length === 2);
    const staying = await joinAs('ads-w-1', 'ads-w', 'ads-w');
    const { code, note } = await run('broker drain ads-w-2 --wait');
    expect(code, note).toBe(0);
    await until('the shards to arrive', async () => staying.shards().length === 2);
    expect(leaving.shards()).toEqual([]);
  });

  it.each([
    'broker undrain ads-w-2',
    'broker uncordon ads-w-2',
    'broker undamp ads-w-2',
    'broker remove ads-w-2',
    'placement pause --resource ads-w',
    'placement resume --resource ads-w',
    'stream alter ads-w --label team=x',
    'stream rename ads-w ads-z',
    'stream delete ads-w --yes',
  ])('%s --wait is refused before it changes anything, since it watches the whole cluster', async (line) => {
    const { code, note } = await run(`${line} --wait`);
    expect({ code, note }).toEqual({
      code: 77,
      note: expect.stringMatching(/^error.*nothing was changed.*without --wait/s),
    });
    const { resource } = await cluster.admin.call('resource.show', { name: 'ads-w' });
    const { broker } = await cluster.admin.call('broker.show', { id: 'ads-w-2' });
    const { stops = [] } = await cluster.admin.call('placement.policy.get');
    expect({ team: resource.labels?.['team'], stops }).toEqual({ team: undefined, stops: [] });
    expect(broker.lifecycle).not.toBe('live');
  });
});

it.each(['view@', 'view@a+', 'view@a@b', 'view@*a', 'view@a**', 'root@a', `view@${'a+'.repeat(32)}a`])(
  '%s is not a role',
  (text) => {
    expect(parseRights(text)).toBeNull();
  },
);

it('the roles of a JWT add up, and a claim cannot widen the limit of its rule', () => {
  const roleMap = parseRoleMap('sub=ads=broker:{pod}@ads+cache:ads/*');
  const rights = (claims: object) =>
    deriveRights({ sub: 'ads', ...claims }, { rolesClaim: 'roles', roleMap } as never);
  expect(rights({ pod: 'p1', roles: ['view', 'operate@ads'] })).toEqual({
    role: 'view',
    limited: [
      { role: 'operate', resources: ['stream:ads'] },
      { role: 'broker:p1', resources: ['stream:ads', 'cache:ads/*'] },
    ],
    sharedRole: 'broker:p1',
  });
  expect(rights({ pod: 'p1@carts' })).toEqual({ role: null, sharedRole: null });
});
