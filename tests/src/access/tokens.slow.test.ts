import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BrokerClient } from '../../../src/client/index.ts';
import { AdminWatch } from '../../../src/client/admin/admin-watch.ts';
import { createSystemClock, createSystemRandom, createWebSocketNet } from '../../../src/index.ts';
import { until } from '../../support/processes/cluster.ts';
import { http, Line, registration, verdictOf } from '../../support/clients/raw-clients.ts';
import { SecuredNodes } from '../../support/worlds/secured-nodes.ts';

const cluster = new SecuredNodes();
const system = { net: createWebSocketNet(), clock: createSystemClock(), random: createSystemRandom() };
beforeAll(() => cluster.start(3).then(() => {}), 60_000);
afterAll(() => cluster.stop());

const revoke = (name: string): Promise<unknown> => cluster.admin.call('security.token.revoke', { name });

describe('a token', () => {
  it("counts in a header and in a browser's subprotocol, but never in a URL", async () => {
    const { token } = await cluster.token('page', 'view');
    const page = new Line(cluster.address(), '/rpc', {}, [`evenkeel.bearer.${token}`, 'evenkeel.rpc.v1']);
    expect(verdictOf(await page.call('broker.list'))).toBe('ok');
    expect(page.socket.protocol).toBe('evenkeel.rpc.v1');
    const { response } = await http(
      cluster.address(),
      `GET /v1/brokers?token=${token}&access_token=${token}`,
      {},
    );
    expect([response.statusCode, response.headers['www-authenticate']]).toEqual([
      401,
      'Bearer realm="evenkeel"',
    ]);
  });

  it.each(['revoked', 'expired'])(
    'loses its connections of all surfaces on all nodes once it is %s',
    async (how) => {
      const [viewer, other] = [
        await cluster.token(how, 'view', 600_000),
        await cluster.token(`not-${how}`, 'view'),
      ];
      const ends: Promise<unknown>[] = [];
      for (const { address } of cluster.nodes) {
        const headers = { authorization: `Bearer ${viewer.token}`, expect: '100-continue' };
        const unfinished = request(`http://${address}/rpc`, { method: 'POST', headers });
        const [rpc, broker] = [new Line(address, '/rpc', viewer), new Line(address, '/broker', viewer)];
        ends.push(
          rpc.closed,
          broker.closed,
          once(unfinished, 'error').then(() => 'dropped'),
        );
        await once(unfinished, 'continue');
        expect([await rpc.call('watch'), await broker.request('watch')].map(verdictOf)).toEqual(['ok', 'ok']);
      }
      const bystander = new Line(cluster.address(), '/rpc', other);
      await bystander.call('watch');
      if (how === 'revoked') await revoke(how);
      else cluster.aheadMs += 600_000;
      expect(await Promise.all(ends)).toEqual(cluster.nodes.flatMap(() => [1008, 1008, 'dropped']));
      expect(verdictOf(await bystander.call('broker.list'))).toBe('ok');
    },
  );

  it('is not returned for a retry, whose secret would not match the stored hash', async () => {
    const line = new Line(cluster.address(), '/rpc', cluster.bootstrap);
    const { session } = await cluster.admin.call('session.open');
    const params = { name: 'twice', role: 'view', requestId: `${session}:1` };
    expect(verdictOf(await line.call('security.token.create', params))).toBe('ok');
    expect(verdictOf(await line.call('security.token.create', params))).toBe('conflict');
  });

  it("cannot use another principal's session", async () => {
    const { session } = await cluster.admin.call('session.open');
    const thief = await cluster.token('thief', 'operate');
    for (const { address } of cluster.nodes) {
      const said = await http(address, 'POST /v1/placement/pause', thief, { requestId: `${session}:1` });
      expect(verdictOf(said)).toBe('permission_denied');
    }
  });

  it('is in no log, error, answer or file, even if it is pasted into the wrong field', async () => {
    const login = await cluster.token('careless', 'admin');
    const { token } = login;
    const [rpc, broker] = [
      new Line(cluster.address(), '/rpc', login),
      new Line(cluster.address(), '/broker', login),
    ];
    const answers = [
      await rpc.call(token),
      await rpc.call('security.token.revoke', { name: token }),
      await rpc.call('resource.create', { name: 'leak', shards: 1, labels: { note: token } }),
      await rpc.call('broker.drain', { id: 'b1', [token]: 1, password: 'hunter2' }),
      await broker.request('register', registration(token)),
      await broker.request(token),
      (await http(cluster.address(), `GET /${token}`, {})).text,
      (await http(cluster.address(), `GET /v1/brokers/${token}`, login)).text,
      (await http(cluster.address(), 'GET /metrics', login)).text,
      ...(await Promise.all(
        ['export', 'security.token.list', 'audit.tail'].map((method) => rpc.call(method)),
      )),
    ];
    const shown = JSON.stringify(answers) + cluster.log;
    const stored = readdirSync(cluster.directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1'))
      .join('');
    for (const secret of [token.slice(21, 37), cluster.bootstrap.token.slice(21, 37), 'hunter2']) {
      expect([shown.includes(secret), stored.includes(secret)]).toEqual([false, false]);
    }
    const hash = `sha256:${token.slice(4, 20)}`;
    expect([shown.includes(hash), stored.includes(hash)]).toEqual([false, true]);
  });
});

describe('the clients', () => {
  it('the admin client names the role that its method needs, and does not retry without credentials', async () => {
    const viewer = cluster.client((await cluster.token('viewer', 'view')).token);
    await expect(viewer.call('resource.delete', { name: 's' })).rejects.toMatchObject({
      code: 'permission_denied',
      data: { role: 'admin' },
    });
    await expect(cluster.client(undefined).call('broker.list')).rejects.toMatchObject({
      code: 'unauthenticated',
      data: { tries: 1 },
    });
  });

  it('the admin client continues with a new token from its function', async () => {
    let current = await cluster.token('old', 'view');
    const client = cluster.client(() => current.token);
    await client.call('broker.list');
    current = await cluster.token('new', 'view');
    await revoke('old');
    await expect(client.call('broker.list')).resolves.toHaveProperty('items');
  });

  it('a watch ends with unauthenticated once its token is revoked', async () => {
    let seen = false;
    const options = {
      ...system,
      ...(await cluster.token('watcher', 'view')),
      endpoints: [cluster.address(1)],
    };
    const ended = new AdminWatch({ ...options, fromRevision: 0, onNotification: () => (seen = true) })
      .run()
      .catch((error: unknown) => error);
    await cluster.admin.call('resource.create', { name: 'watched', shards: 1 });
    await until('a change', async () => seen);
    await revoke('watcher');
    expect(await ended).toMatchObject({ code: 'unauthenticated' });
  });

  it('a broker reports a revoked token, and resumes its incarnation with a new one', async () => {
    let current = await cluster.token('b1-old', 'broker:b1');
    const events = new Set<string>();
    const broker = new BrokerClient({
      ...system,
      endpoints: [cluster.address(2)],
      clusterId: 'test',
      token: () => current.token,
      registration: { id: 'b1', addresses: {} },
      handlers: {
        onRegistered: (_, resumed) => events.add(resumed ? 'resumed' : 'new'),
        onRefused: ({ code }) => events.add(code),
      },
    });
    broker.start();
    try {
      await until('a lease', async () => broker.hasLease());
      await revoke('b1-old');
      await until('a refusal', async () => events.size === 2);
      current = await cluster.token('b1-new', 'broker:b1');
      await until('its return', async () => events.size === 3);
      expect([...events]).toEqual(['new', 'unauthenticated', 'resumed']);
    } finally {
      broker.stop();
    }
  });
});

it('the audit log has each write and each denial, and audit.tail merges the nodes', async () => {
  const [ann, b7] = [await cluster.token('ann', 'operate'), await cluster.token('b7', 'broker:b7')];
  const { session } = await cluster.client(ann.token).call('session.open');
  const { next: after } = await cluster.admin.call('audit.tail');
  const params = { name: 'audited', shards: 1 };
  const { revision } = await http(cluster.address(1), 'POST /v1/resources', ann, {
    ...params,
    requestId: `${session}:1`,
  });
  expect(cluster.audit(1).at(-1)).toEqual({
    ...{ time: expect.stringMatching(/^\d{4}-.*Z$/), node: 'n2', sequence: expect.any(Number) },
    ...{ principal: 'token:ann', address: '127.0.0.1', method: 'resource.create', params },
    ...{ requestId: `${session}:1`, result: 'ok', revision, tokenId: ann.token.slice(4, 20) },
  });
  const [line, broker] = [
    new Line(cluster.address(2), '/rpc', ann),
    new Line(cluster.address(2), '/broker', b7),
  ];
  await line.call('resource.list');
  await line.call('resource.create', params);
  await line.call('security.token.list');
  await http(cluster.address(2), 'GET /v1/export', {});
  const { incarnation } = await broker.request('register', registration('b7'));
  await broker.request('report', { incarnation, shards: [] });
  await broker.request('leave', { incarnation });
  const { items, missing } = await cluster.admin.call('audit.tail', { after });
  expect(missing).toEqual([]);
  expect(
    items.map(({ node, principal, method, result }) => `${node} ${principal} ${method} ${result}`),
  ).toEqual([
    'n2 token:ann resource.create ok',
    'n3 token:ann resource.create already_exists',
    'n3 token:ann security.token.list permission_denied',
    'n3 null GET /v1/export unauthenticated',
    'n3 token:b7 broker/register ok',
    'n3 token:b7 broker/leave ok',
  ]);
  const { text } = await http(cluster.address(2), 'GET /metrics', ann);
  expect(text).toContain('evenkeel_audit_routine_requests_total{type="report",node="n3"} 1\n');
});

it('the history names the principal through every node, and has nothing of tokens', async () => {
  const { token } = await cluster.token('bea', 'operate');
  for (const node of [0, 1, 2]) {
    await cluster.client(token, node).call('resource.create', { name: `told-${node}`, shards: 1 });
    await cluster.client(token, node).call('move.cancelAll');
  }
  const { items } = await cluster.admin.call('history.list');
  const own = items.filter(({ event, by }) => by === 'token:bea' && event !== 'cancellation_ended');
  expect(own.map(({ event }) => event)).toEqual(
    [0, 1, 2].flatMap(() => ['resource_created', 'cancellation_began']),
  );
  expect(JSON.stringify(items)).not.toContain(token.slice(4, 20));
});
