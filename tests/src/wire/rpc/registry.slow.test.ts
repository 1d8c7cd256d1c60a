import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { planFile } from '../../../../placement/index.ts';
import { DEFAULT_POLICY } from '../../../../placement/model/index.ts';
import { RPC_METHODS, findMethod } from '../../../../src/wire/index.ts';
import { NO_CONCERNS } from '../../../support/fakes/hand-state.ts';
import { AdminNode } from '../../../support/fakes/admin-node.ts';
import { importOf } from '../../apply/harness.ts';
import { assignment, HALF_WAY, importedBroker, replicated } from '../../../support/rows.ts';

let admin: AdminNode;
beforeAll(async () => {
  admin = await AdminNode.start();
  const rows = {
    brokers: ['b1', 'b2', 'b3'].map((id) => importedBroker(id)),
    resources: [
      replicated('orders', 2),
      replicated('kv', 1, { kind: 'cache' }),
      replicated('jobs', 1, {
        durable: false,
        replicationFactor: 1,
        constraints: { brokers: { 'evenkeel/worker/stream:jobs': '1' } },
      }),
    ],
    assignments: [
      assignment('stream:orders/0', ['b1', 'b2']),
      assignment('stream:orders/1', ['b2', 'b1'], { leader: 'b2' }),
      assignment('cache:kv/0', ['b1', 'b2']),
      assignment('stream:jobs/0', ['b1']),
    ],
  };
  for (const command of importOf(rows)) admin.node.harness.ok(command);
  admin.node.harness.ok(importOf({}, { importId: '9' })[0]);
  const aims = [
    { shard: 'stream:orders/0', leader: 'b2', replicas: ['b2', 'b1'], reason: 'balance' },
  ] as const;
  admin.node.harness.ok({ type: 'layout', part: 0, aims, last: { header: HALF_WAY.layout, answers: 99 } });
  const empty = { version: 1, brokers: [], resources: [], assignments: [], policy: DEFAULT_POLICY } as const;
  admin.node.serve('placement.plan', async () => planFile(empty));
  admin.node.serve('raft.transfer', async () => ({ from: 'n2', to: 'n1', term: 3 }));
  admin.node.serve('member.change', async ({ id }) => ({ id, changed: true, warning: null }));
  admin.node.serve('node.version', async ({ hold }) => ({
    release: '0.2.0',
    speaks: { min: 1, max: 3 },
    hold,
  }));
  admin.node.serve('backup.begin', async () => ({ backupId: 1, revision: 5 }));
  admin.node.serve('backup.read', async () => ({ data: '', done: true }));
  admin.node.serve('backup.confirm', async () => ({}));
  admin.node.serve('raft.snapshot', async () => ({ id: 'n1', index: 5 }));
  admin.node.serve('broker.contacts', async () => ({ nowMs: 0, brokers: [] }));
  admin.node.serve('cluster.concerns', async () => NO_CONCERNS);
  admin.node.serve('placement.progress', async () => HALF_WAY);
  admin.node.serve('placement.status', async () => ({
    paused: false,
    level: true,
    leaderMovesLeft: 0,
    movesInFlight: 0,
  }));
  const move = {
    generation: 4,
    written: true,
    step: 'stage',
    shard: 'stream:orders/0',
    role: 'leader',
    from: 'b1',
    to: 'b2',
    copies: false,
    drops: null,
    zonesBefore: 1,
    zonesAfter: 1,
  };
  admin.node.serve('move.start', async () => ({ ...move, revision: 77 }));
  admin.node.serve('move.cancelAll', async () => ({ cancelled: [], refused: [], revision: 78 }));
  admin.node.serve('move.cancel', async () => ({ ...move, detail: 'the move is undone', revision: 78 }));
  const place = ['b1 leads'];
  const explained = {
    assignment: null,
    decision: null,
    place,
    offsets: null,
    moves: [],
    next: [],
    waiting: [],
  };
  admin.node.serve('shard.explain', async (params) => ({ ...(params as object), ...explained }));
  admin.node.serve('broker.evict', async () => ({ revision: 80, loss: null }));
  admin.node.serve('shard.adopt', async ({ shard, from }) => ({
    shard,
    from,
    revision: 79,
    generation: 4,
    written: true,
    records: 1,
    leaderRecords: null,
    loss: 'some',
  }));
  admin.node.serve('shard.abandon', async (params) => ({ ...(params as object), revision: 79 }));
  admin.node.serve('shard.discardUnsaved', async ({ shard }) => ({ shard, broker: 'w1' }));
});
afterAll(() => admin.stop());

/** Valid parameters for each method, in an order in which each call finds the state that it needs. */
const GOOD: Record<string, Record<string, unknown>> = {
  'cluster.status': {},
  'cluster.health': { consistency: 'local' },
  'raft.status': {},
  'placement.approve': { layout: 1 },
  'placement.discard': { layout: 1 },
  'member.list': {},
  'member.add': { id: 'n4', address: '10.0.0.4:7501', promote: true },
  'member.promote': { id: 'n4' },
  'member.remove': { id: 'n4' },
  'member.replace': { id: 'n1' },
  'member.update': { id: 'n1', address: '10.0.0.9:7501' },
  'raft.transfer': { to: 'n1' },
  'raft.snapshot': {},
  'cluster.version': {},
  'cluster.version.hold': {},
  'cluster.version.release': {},
  'cluster.version.raise': {},
  'cluster.epochs': {},
  'cluster.epochs.widen': {},
  'cluster.epochs.raise': { above: 0 },
  'broker.list': { deadlineMs: 1_000 },
  'broker.show': { id: 'b1' },
  'broker.canStop': { id: 'b1' },
  'broker.drain': { id: 'b2' },
  'broker.undrain': { id: 'b2' },
  'broker.evict': { id: 'b2', force: true },
  'broker.readmit': { id: 'b2' },
  'broker.dismiss': { id: 'b2', dryRun: true },
  'broker.maintenance': { id: 'b2' },
  'broker.endMaintenance': { id: 'b2' },
  'broker.cordon': { id: 'b2' },
  'broker.uncordon': { id: 'b2' },
  'broker.undamp': { id: 'b2' },
  'broker.set': { id: 'b2', weight: 2, labels: { disk: 'ssd' }, unset: ['zone'] },
  'broker.remove': { id: 'b3' },
  'resource.list': { kind: 'cache' },
  'resource.show': { name: 'orders' },
  'resource.create': { name: 'fresh', shards: 3, replicationFactor: 2, labels: { team: 'x' } },
  'resource.alter': { name: 'fresh', labels: { team: null, tier: '1' } },
  'resource.rename': { name: 'fresh', to: 'old' },
  'resource.delete': { name: 'old' },
  'resources.apply': { resources: [{ name: 'listed', shards: 1, labels: { team: 'y' } }] },
  'resources.alter': { selector: 'team=y', shards: 2, dryRun: true },
  'resources.delete': { selector: 'team=y' },
  'shard.list': { resource: 'orders', leader: 'b1', limit: 1 },
  'shard.show': { shard: 'stream:orders/0' },
  'shard.explain': { shard: 'orders/0' },
  resolve: { name: 'orders', key: 'customer-42' },
  'shard.adopt': { shard: 'cache:kv/0', from: 'b1' },
  'shard.abandon': { shard: 'cache:kv/0', expectedGeneration: 4 },
  'shard.discardUnsaved': { shard: 'jobs/0' },
  'shard.park': { shard: 'jobs/0', reason: 'a bad record' },
  'shard.resume': { shard: 'jobs/0' },
  'move.list': {},
  'move.start': { shard: 'orders/0', role: 'follower', from: 'b2', to: 'b3' },
  'move.cancelAll': { broker: 'b1' },
  'move.cancel': { shard: 'orders/0' },
  'placement.levels': {},
  'placement.replication': {},
  'placement.shares': {},
  'placement.plan': {},
  'placement.status': {},
  'placement.rebalance': {},
  'placement.pause': {},
  'placement.resume': {},
  'placement.policy.get': {},
  'placement.policy.set': { restoreAfterMs: 5 },
  'session.open': {},
  'security.token.create': { name: 'ci', role: 'operate' },
  'security.token.list': {},
  'security.token.revoke': { name: 'ci' },
  'security.whoami': {},
  'history.list': { limit: 5 },
  'audit.tail': { limit: 5 },
  export: {},
  'backup.begin': {},
  'backup.read': { member: 'n1', backupId: 1, chunk: 0 },
  'backup.confirm': { member: 'n1', backupId: 1 },
  'import.begin': {},
  'import.part': { importId: '1', part: 0 },
  'import.commit': { importId: '1', parts: 1, timeMs: 7, policy: DEFAULT_POLICY, overwrite: true },
  'import.list': {},
  'import.abort': { importId: '9' },
};

const PUSHING = ['watch', 'unwatch'];

/** Values of a wrong type for each type of parameter. */
const WRONG: Record<string, unknown[]> = {
  string: [5, true, ['x'], { x: 1 }],
  integer: ['five', 1.5, true, [1], 2 ** 53],
  number: ['five', true],
  boolean: ['perhaps', 1],
  array: ['x', { x: 1 }],
  object: ['x', 5, ['x']],
};

describe('the registry', () => {
  it('has each method once, with a summary', () => {
    const names = RPC_METHODS.map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
    expect(Object.keys(GOOD).concat(PUSHING, 'rpc.discover', 'openapi').sort()).toEqual([...names].sort());
    for (const { summary } of RPC_METHODS) expect(summary.length).toBeGreaterThan(10);
  });

  it('has a parameter for every brace in a path, and no route twice', () => {
    const routes = RPC_METHODS.flatMap(({ http }) => (http === null ? [] : [`${http.verb} ${http.path}`]));
    expect(new Set(routes).size).toBe(routes.length);
    for (const { http, params } of RPC_METHODS) {
      for (const [, name = ''] of http?.path.matchAll(/\{(\w+)\}/g) ?? [])
        expect(params.shape).toHaveProperty(name);
    }
    expect(RPC_METHODS.filter(({ http }) => http === null).map(({ name }) => name)).toEqual(PUSHING);
  });

  it('has the paths that scripts use', () => {
    const route = (name: string): string => {
      const http = findMethod(name)?.http;
      return `${http?.verb} /v1${http?.path}`;
    };
    expect(route('shard.list')).toBe('GET /v1/shard-assignments');
    expect(route('move.start')).toBe('POST /v1/shard-moves');
    expect(route('move.cancel')).toBe('DELETE /v1/shard-moves/{shard}');
    expect(route('broker.drain')).toBe('POST /v1/brokers/{id}/drain');
    expect(route('placement.pause')).toBe('POST /v1/placement/pause');
    expect(route('placement.resume')).toBe('POST /v1/placement/resume');
    expect(route('placement.plan')).toBe('GET /v1/placement/plan');
  });
});

describe.each(Object.keys(GOOD))('%s', (name) => {
  const good = GOOD[name] ?? {};
  const method = findMethod(name);
  if (method === undefined) throw new Error(`the method ${name} does not exist`);
  const properties = z
    .object({
      properties: z.record(
        z.string(),
        z.looseObject({ type: z.preprocess((type) => [type].flat()[0], z.string()).optional() }),
      ),
    })
    .parse(z.toJSONSchema(method.params, { io: 'input', metadata: z.registry() })).properties;

  it('returns a result that fits its schema, in the envelope', async () => {
    const { result, error } = await admin.call(name, good);
    expect(error).toBeUndefined();
    expect(result).toMatchObject({ term: 3, leaderId: 'n1' });
    expect(Number.isSafeInteger(result?.['revision'])).toBe(true);
    expect(method.answer.safeParse(result).error).toBeUndefined();
  });

  it('refuses an unknown key and names it', async () => {
    const { error } = await admin.call(name, { ...good, shrads: 1 });
    expect(error?.data['code']).toBe('invalid_argument');
    expect(error?.message).toContain('"shrads"');
    expect(error?.message).toContain(name);
  });

  it.each(Object.entries(properties).filter(([, { type }]) => type !== undefined))(
    'refuses a %s of a wrong type and names it',
    async (key, { type = '' }) => {
      for (const wrong of WRONG[type] ?? []) {
        const { error } = await admin.call(name, { ...good, [key]: wrong });
        expect(error?.data, `${key}: ${JSON.stringify(wrong)}`).toMatchObject({
          code: 'invalid_argument',
          retriable: false,
        });
        expect(error?.message).toContain(key);
        expect(error?.code).toBe(-32602);
      }
    },
  );

  it('refuses a call without a required parameter', async () => {
    const { required = [] } = z
      .object({ required: z.array(z.string()).optional() })
      .parse(z.toJSONSchema(method.params, { io: 'input', metadata: z.registry() }));
    for (const key of required) {
      const { [key]: _left, ...rest } = good;
      const { error } = await admin.call(name, rest);
      expect(error?.data['code'], key).toBe('invalid_argument');
      expect(error?.message).toContain(`"${key}"`);
    }
  });

  it('refuses a deadline out of range', async () => {
    for (const deadlineMs of [0, -1, 60_001]) {
      const { error } = await admin.call(name, { ...good, deadlineMs });
      expect(error?.data['code']).toBe('invalid_argument');
      expect(error?.message).toContain('"deadlineMs"');
    }
  });

  if (method.kind === 'write') {
    it('refuses an invalid requestId, and a consistency', async () => {
      for (const requestId of ['', '1', '1:', '1:-1', 'a:b', '0:1', '1:2:3', '99999999999999999:1']) {
        const { error } = await admin.call(name, { ...good, requestId });
        expect(error?.data['code'], requestId).toBe('invalid_argument');
        expect(error?.message).toContain('requestId');
      }
      const { error } = await admin.call(name, { ...good, consistency: 'local' });
      expect(error?.message).toContain('"consistency"');
    });
  } else {
    it('takes a consistency and refuses a requestId', async () => {
      expect((await admin.call(name, { ...good, consistency: 'local' })).error).toBeUndefined();
      expect((await admin.call(name, { ...good, consistency: 'eventual' })).error?.message).toContain(
        'consistency',
      );
      expect((await admin.call(name, { ...good, requestId: '1:1' })).error?.message).toContain('"requestId"');
    });
  }
});

describe('names and limits', () => {
  it.each([
    ['broker.show', { id: 'a b' }, 'id'],
    ['broker.show', { id: '' }, 'id'],
    ['broker.show', { id: 'x'.repeat(129) }, 'id'],
    ['resource.show', { name: 'a//b' }, 'name'],
    ['resource.show', { name: 'a/b/c/d' }, 'name'],
    ['resource.show', { name: '-a' }, 'name'],
    ['resource.create', { name: 'a b', shards: 1 }, 'name'],
    ['resource.create', { name: 'a', shards: 0 }, 'shards'],
    ['resource.create', { name: 'a', shards: 100_001 }, 'shards'],
    ['resource.create', { name: 'a', shards: 1, replicationFactor: 17 }, 'replicationFactor'],
    ['resource.create', { name: 'a', shards: 1, labels: { x: 'y'.repeat(4_096) } }, 'labels'],
    ['resource.create', { name: 'a', shards: 1, labels: { x: 1 } }, 'labels.x'],
    ['resource.alter', { name: 'a' }, 'there is nothing to change'],
    ['shard.show', { shard: 'orders' }, 'shard'],
    ['shard.show', { shard: 'topic:orders/1' }, 'shard'],
    ['shard.show', { shard: 'stream:orders/01' }, 'shard'],
    ['shard.list', { limit: 10_001 }, 'limit'],
    ['move.start', { shard: 'orders/0', to: 'b3', role: 'follower' }, '"from"'],
    ['placement.policy.set', {}, 'there is nothing to change'],
    ['placement.policy.set', { maxConcurrentMoves: 0 }, 'maxConcurrentMoves'],
    ['placement.policy.set', { passIntervalMs: 0 }, 'passIntervalMs'],
    ['placement.policy.set', { restoreAfterMs: -1 }, 'restoreAfterMs'],
    ['import.part', { importId: 'x', part: 0 }, 'importId'],
    ['import.part', { importId: '1', part: 10_000 }, 'part'],
    ['import.part', { importId: '1', part: 0, brokers: [{ id: 'b1' }] }, 'brokers.0'],
  ])('%s %j', async (method, params, word) => {
    const { error } = await admin.call(method, params);
    expect(error?.data['code']).toBe('invalid_argument');
    expect(error?.message).toContain(word);
  });

  it('import.part refuses a part over its limit', async () => {
    const assignments = Array.from({ length: 3_000 }, (_, i) =>
      assignment(`stream:orders/${i}`, ['b1', 'b2']),
    );
    const { error } = await admin.call('import.part', { importId: '1', part: 0, assignments });
    expect(error?.data['code']).toBe('limit_exceeded');
  });

  it.each([
    ['broker.show', { id: 'b9' }],
    ['resource.show', { kind: 'cache', name: 'orders' }],
    ['resource.alter', { name: 'nobody', shards: 3 }],
    ['resource.delete', { name: 'nobody' }],
    ['shard.show', { shard: 'orders/9' }],
    ['broker.drain', { id: 'b9' }],
    ['broker.remove', { id: 'b9' }],
  ])('%s %j is not_found', async (method, params) => {
    const { error } = await admin.call(method, params);
    expect(error?.data['code']).toBe('not_found');
    expect(error?.code).toBe(-32001);
  });
});

describe('shard.list', () => {
  it('shard.list returns pages in the order of resource and number, each shard once', async () => {
    const paged = await AdminNode.start();
    const numbers = Array.from({ length: 12 }, (_, i) => i);
    const rows = {
      brokers: [importedBroker('b1')],
      resources: [replicated('s', 12), replicated('s', 2, { kind: 'cache' }), replicated('s.a')],
      assignments: [
        ...numbers.map((i) => assignment(`stream:s/${i}`, ['b1'])),
        ...[0, 1].map((i) => assignment(`cache:s/${i}`, ['b1'])),
        assignment('stream:s.a/0', ['b1']),
      ].reverse(),
    };
    for (const command of importOf(rows)) paged.node.harness.ok(command);
    const seen: string[] = [];
    let after: unknown;
    do {
      const { result } = await paged.call('shard.list', { limit: 4, ...(after !== undefined && { after }) });
      seen.push(...((result?.['items'] ?? []) as { shard: string }[]).map(({ shard }) => shard));
      after = result?.['next'] ?? undefined;
    } while (after !== undefined);
    const expected = ['cache:s/0', 'cache:s/1', ...numbers.map((i) => `stream:s/${i}`), 'stream:s.a/0'];
    expect(seen).toEqual(expected);
    const exact = await paged.call('shard.list', { limit: 15 });
    expect(exact.result?.['next']).toBeNull();
    await paged.stop();
  });
});
