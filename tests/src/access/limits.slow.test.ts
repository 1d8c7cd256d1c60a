import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { QUOTAS } from '../../../src/access/index.ts';
import { until } from '../../support/processes/cluster.ts';
import {
  http,
  Line,
  registration,
  verdictOf,
  type Login,
  type Said,
} from '../../support/clients/raw-clients.ts';
import { SecuredNodes } from '../../support/worlds/secured-nodes.ts';

const cluster = new SecuredNodes();
const flags = {
  auth: 'accept',
  maxStateBytes: '1MiB',
  maxRequestsPerSecond: '0',
  leaseMs: '300000',
  expiryMs: '600000',
};
beforeAll(() => cluster.start(1, flags).then(() => {}), 60_000);
afterAll(() => cluster.stop());

const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));
const rpc = (login: Login): Line => new Line(cluster.address(), '/rpc', login);
const brokerLine = (login: Login): Line => new Line(cluster.address(), '/broker', login);

async function tally(answers: Promise<Said>[]): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const verdict of (await Promise.all(answers)).map(verdictOf))
    counts[verdict] = (counts[verdict] ?? 0) + 1;
  return counts;
}

it('--auth accept lets a caller without credentials in, and checks those of others', async () => {
  const logins = [{}, { token: 'wrong' }, await cluster.token('viewer', 'view')];
  const answers = await Promise.all(logins.map((login) => rpc(login).call('session.open')));
  expect(answers.map(verdictOf)).toEqual(['ok', 'unauthenticated', 'permission_denied']);
});

it('a long id or cluster id is not repeated in the answer', async () => {
  const [long, login] = ['x'.repeat(50_000), await cluster.token('echo', 'broker:echo')];
  const { text } = await http(cluster.address(), 'POST /rpc', login, {
    jsonrpc: '2.0',
    id: long,
    method: 'x',
  });
  const said = await brokerLine(login).request('register', { ...registration('echo'), clusterId: long });
  expect((text + JSON.stringify(said)).length).toBeLessThan(1_000);
});

describe('one principal', () => {
  it('has a limited number of watches on both surfaces together, and gets them back', async () => {
    const greedy = await cluster.token('watches', 'view');
    const [admins, brokers] = [times(9, () => rpc(greedy)), times(8, () => brokerLine(greedy))];
    const watches = [
      ...admins.flatMap((line) => times(16, () => line.call('watch'))),
      ...brokers.flatMap((line) => times(16, () => line.request('watch'))),
    ];
    expect(await tally(watches)).toEqual({ ok: QUOTAS.watches.limit, limit_exceeded: 16 });
    expect(verdictOf(await rpc(cluster.bootstrap).call('watch'))).toBe('ok');
    expect((await http(cluster.address(), 'GET /metrics', {})).text).toContain(
      'limited_total{limit="watches",node="n1"} 16\n',
    );
    for (const { socket } of [...admins, ...brokers]) socket.terminate();
    await until('their end', async () => cluster.nodes[0]!.node.activity.watches.size === 1);
    expect(
      await tally(times(16, () => rpc(greedy)).flatMap((line) => times(16, () => line.call('watch')))),
    ).toEqual({ ok: 256 });
  });

  it('has a limited number of requests open, and gets back those of a pipeline that it drops', async () => {
    const greedy = await cluster.token('pipeline', 'view');
    const { node } = cluster.nodes[0]!;
    const barrier = node.readBarrier.bind(node);
    let release = (): void => {};
    node.readBarrier = () => new Promise((resolve) => (release = resolve));
    const get = (query: string): string =>
      `GET /v1/raft${query} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer ${greedy.token}\r\n\r\n`;
    let answered = 0;
    node.activity.on('called', () => (answered += 1));
    const socket = connect(Number(cluster.address().split(':')[1]), '127.0.0.1');
    // The responses wait behind the first, whose deadline must outlast the opening of all the other connections.
    socket.write(get('?deadlineMs=60000') + get('?consistency=local').repeat(20));
    await until('the pipeline', async () => answered === 20);
    node.readBarrier = barrier;
    const open = (count: number): Promise<Said>[] => times(count, () => rpc(greedy).call('raft.status'));
    expect(await tally(open(QUOTAS.connections.limit - 20))).toEqual({
      ok: QUOTAS.connections.limit - 21,
      overloaded: 1,
    });
    expect(verdictOf(await rpc(cluster.bootstrap).call('raft.status'))).toBe('ok');
    await once(socket.resetAndDestroy(), 'close');
    release();
    await until('a free place', async () => (await tally(open(1)))['ok'] === 1);
    expect(await tally(open(19))).toEqual({ ok: 19 });
  });
});

describe('a hostile broker with a valid token', () => {
  let evil: Login;
  beforeAll(async () => {
    evil = await cluster.token('evil', 'broker:evil');
  });

  it("changes nothing of another broker's", async () => {
    const { state } = cluster.nodes[0]!.node;
    const good = brokerLine(await cluster.token('good', 'broker:good'));
    await cluster.admin.call('placement.policy.set', { settleMs: 0 });
    const { incarnation } = await good.request('register', registration('good'));
    await cluster.admin.call('resource.create', { name: 'orders', shards: 1 });
    const { shard, generation } = await until('its shard', async () =>
      state.assignments.get('stream:orders/0'),
    );
    const before = state.brokers.get('good');
    const line = brokerLine(evil);
    const denied = [
      line.request('register', registration('good')),
      line.request('register', { ...registration('good'), incarnation }),
      line.request('register', registration('evil2')),
      line.request('lastStart', { broker: 'good', storeId: 'store-good' }),
      line.request('watch', { filter: { broker: 'good' } }),
      ...['broker.drain', 'broker.remove'].map((method) => rpc(evil).call(method, { id: 'good' })),
    ];
    expect(await tally(denied)).toEqual({ permission_denied: denied.length });
    const shards = [{ shard, generation, inSync: ['evil'], leaderOffset: 0, followers: {} }];
    const forged = { broker: 'good', incarnation, shards };
    expect(
      await tally(['heartbeat', 'report', 'confirm', 'leave'].map((type) => line.request(type, forged))),
    ).toEqual({ must_register: 4 });
    expect(await line.request('register', registration('evil'))).toMatchObject({ incarnation });
    for (const type of ['report', 'confirm'])
      expect(await line.request(type, forged)).toMatchObject({ results: [{ result: 'not_leader' }] });
    await line.request('leave', { ...forged, drain: true });
    expect([state.brokers.get('evil')?.lifecycle, state.brokers.size]).toEqual(['left', 2]);
    expect(state.brokers.get('good')).toBe(before);
    expect(state.assignments.get(shard)).toMatchObject({
      leader: 'good',
      state: 'assigning',
      inSync: ['good'],
    });
  });

  it('cannot pass --max-state-bytes, and neither can many proposals at once', async () => {
    const { state } = cluster.nodes[0]!.node;
    const [line, labels] = [rpc(cluster.bootstrap), { text: 'x'.repeat(4_000) }];
    await cluster.admin.call('broker.drain', { id: 'good' });
    const verdicts = await tally(
      times(300, (n) => line.call('resource.create', { name: `r${n}`, shards: 1, labels })),
    );
    expect(Object.keys(verdicts)).toEqual(['ok', 'limit_exceeded']);
    const addresses = Object.fromEntries(times(16, (n) => [`a${n}`, 'x'.repeat(256)]));
    expect(
      verdictOf(await brokerLine(evil).request('register', registration('evil', { labels, addresses }))),
    ).toBe('limit_exceeded');
    expect(state.bytes).toBeLessThanOrEqual(2 ** 20);
    expect(state.bytes).toBeGreaterThan(0.8 * 2 ** 20);
    expect((await cluster.admin.call('cluster.status')).state.maxBytes).toBe(2 ** 20);
    expect(verdictOf(await line.call('resource.delete', { name: 'r0' }))).toBe('ok');
  });
});
