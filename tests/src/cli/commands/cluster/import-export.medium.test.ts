import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { RpcLink } from '../../../../../src/client/admin/admin-link.ts';
import type { AdminClient } from '../../../../../src/client/index.ts';
import { importCluster } from '../../../../../src/cli/commands/cluster/import-export.ts';
import { parseClusterFile, readClusterFile } from '../../../../../src/cluster-file/index.ts';
import { AdminNode } from '../../../../support/fakes/admin-node.ts';
import { runCli } from '../../../../support/worlds/cli.ts';
import { importOf } from '../../../apply/harness.ts';
import { assignment, importedBroker } from '../../../../support/rows.ts';

let admin: AdminNode;
beforeEach(async () => {
  admin = await AdminNode.start();
});
afterEach(() => admin.stop());

const small = {
  version: 1,
  brokers: [{ id: 'b1' }, { id: 'b2', weight: 3 }],
  resources: [{ name: 'orders', shards: 2 }],
  assignments: [{ shard: 'stream:orders/0', leader: 'b1', replicas: ['b1', 'b2'] }],
  policy: { restoreAfterMs: 7 },
};

const cli = (args: string[], files: Record<string, string> = {}) =>
  runCli([...args, '--endpoints', admin.address], { files });

describe('import and export', () => {
  it('the method returns format 2 by default, and refuses a caller that reads only format 1', async () => {
    const file = { ...small, version: 2, policy: { balanceTotals: false } };
    expect(await cli(['import', '-f', '-'], { '-': JSON.stringify(file) })).toMatchObject({ code: 0 });
    const exported = async (query: string) =>
      (await fetch(`http://${admin.address}/v1/export${query}`)).json();
    for (const query of ['', '?version=2', '?version=3'])
      expect(await exported(query)).toMatchObject({
        cluster: { version: 2, policy: { balanceTotals: false } },
      });
    expect(await exported('?version=1')).toMatchObject({
      error: { code: 'invalid_argument', message: expect.stringContaining('must be at least 2') },
    });
  });

  it('an exported cluster is the imported one with every default filled in', async () => {
    const imported = await cli(['import', '-f', 'c.json'], { 'c.json': JSON.stringify(small) });
    expect(imported).toEqual({
      code: 0,
      out: '',
      note: 'imported 2 brokers, 1 resources, 1 assignments\n',
    });
    const { out } = await cli(['export']);
    const file = JSON.parse(out) as Record<string, unknown>;
    expect(file).toMatchObject({
      version: 1,
      brokers: [
        { id: 'b1', lifecycle: 'live' },
        { id: 'b2', weight: 3 },
      ],
      resources: [{ kind: 'stream', name: 'orders', replicationFactor: 1, durable: true }],
      assignments: [{ shard: 'stream:orders/0', inSync: ['b1', 'b2'], state: 'active', move: null }],
      policy: { restoreAfterMs: 7, maxConcurrentMoves: 1 },
    });
    expect(Object.keys(file)).toEqual(['version', 'brokers', 'resources', 'assignments', 'policy']);
    expect(parse((await cli(['export', '-o', 'yaml'])).out)).toEqual(file);
    const again = await cli(['import', '-f', '-', '--overwrite', '--yes'], { '-': out });
    expect(again.code).toBe(0);
  });

  it('an export in YAML is refused wherever it is cut between two lines', async () => {
    await cli(['import', '-f', '-'], { '-': JSON.stringify(small) });
    const { out } = await cli(['export', '-o', 'yaml']);
    expect(parseClusterFile(out).assignments).toHaveLength(1);
    for (let end = out.indexOf('\n'); end < out.length - 1; end = out.indexOf('\n', end + 1))
      expect(() => parseClusterFile(out.slice(0, end))).toThrow('may be cut off');
  });

  it('a large export has one row on each line', async () => {
    const shard = (i: number) => ({ shard: `stream:orders/${i}`, leader: 'b1', replicas: ['b1'] });
    const assignments = Array.from({ length: 10_000 }, (_, i) => shard(i));
    const large = { ...small, resources: [{ name: 'orders', shards: 10_000 }], assignments };
    await cli(['import', '-f', '-'], { '-': JSON.stringify(large) });
    const { out } = await cli(['export']);
    expect(JSON.parse(out)).toMatchObject(large);
    const rows = out.split('\n').filter((line) => line.startsWith('    {"shard":'));
    expect(rows).toHaveLength(10_000);
  });

  it.each([
    [[], 60_000],
    [['--timeout', '20s'], 20_000],
  ])('with the flags %j, an export and the commit of an import may take %i ms', async (flags, limitMs) => {
    const request = vi.spyOn(RpcLink.prototype, 'request');
    onTestFinished(() => request.mockRestore());
    await cli(['import', '-f', '-', ...flags], { '-': JSON.stringify(small) });
    await cli(['export', ...flags]);
    const limits = new Map(request.mock.calls.map(([method, , timeoutMs]) => [method, timeoutMs]));
    for (const method of ['import.commit', 'export']) {
      expect(limits.get(method)).toBeGreaterThan(limitMs - 9_000);
      expect(limits.get(method)).toBeLessThan(limitMs + 1_000);
    }
  });

  it('an unfinished import is listed and can be aborted', async () => {
    const [part] = importOf({ brokers: [importedBroker('b1'), importedBroker('b2')] }, { importId: '44' });
    admin.node.harness.ok(part);
    const listed = await cli(['import', '--list']);
    expect(listed.out).toBe('IMPORT  PARTS  ROWS  EXPIRES IN\n44          1     2  1 h 0 m\n');
    expect(JSON.parse((await cli(['import', '--list', '-o', 'json'])).out)).toMatchObject({
      items: [{ importId: '44', parts: 1, rows: 2, expiresInMs: 3_600_000 }],
    });
    expect(await cli(['import', '--abort', '44'])).toMatchObject({ code: 0, note: 'aborted import 44\n' });
    expect(admin.node.state.stagedImports).toEqual([]);
    expect((await cli(['import', '--abort', '44'])).code).toBe(3);
    expect((await cli(['import'])).code).toBe(2);
    expect((await cli(['import', '--list', '--abort', '44'])).code).toBe(2);
  });

  it('a refused import leaves nothing staged', async () => {
    admin.node.harness.register('b9');
    expect((await cli(['import', '-f', 'c.json'], { 'c.json': JSON.stringify(small) })).code).toBe(4);
    expect(admin.node.state.stagedImports).toEqual([]);
  });

  it('an import replaces a cluster in use only with --overwrite', async () => {
    admin.node.harness.register('b9');
    const files = { 'c.json': JSON.stringify(small) };
    const refused = await cli(['import', '-f', 'c.json'], files);
    expect(refused.code).toBe(4);
    expect(refused.note).toContain('overwrite');
    expect(admin.node.state.brokers.has('b9')).toBe(true);
    expect((await cli(['import', '-f', 'c.json', '--overwrite', '--yes'], files)).code).toBe(0);
    expect([...admin.node.state.brokers.keys()]).toEqual(['b1', 'b2']);
  });

  it('a large file is sent in parts of at most 256 KiB and becomes visible at once', async () => {
    const count = 4_000;
    const assignments = Array.from({ length: count }, (_, i) => assignment(`stream:big/${i}`, ['b1', 'b2']));
    const brokers = ['b1', 'b2'].map((id) => importedBroker(id));
    const resources = [{ name: 'big', shards: count, replicationFactor: 2 }];
    const file = JSON.stringify({ version: 1, brokers, resources, assignments });
    const revisions = new Set<number>();
    const { state } = admin.node;
    admin.node.onPropose = async () => void revisions.add(state.assignments.size);
    expect((await cli(['import', '-f', 'c.json'], { 'c.json': file })).code).toBe(0);
    expect([...revisions]).toEqual([0]);
    expect(state.assignments.size).toBe(count);
    const parts = admin.node.proposed.flatMap(({ command }) =>
      command.type === 'importPart' ? [command] : [],
    );
    expect(parts.length).toBeGreaterThan(1);
    for (const { brokers: b, resources: r, assignments: a } of parts) {
      expect(Buffer.byteLength(JSON.stringify([b, r, a]))).toBeLessThanOrEqual(256 * 1024);
    }
    const list = await cli(['shard', 'list', '-o', 'json']);
    expect((JSON.parse(list.out) as { items: unknown[] }).items).toHaveLength(count);
  });

  it.each([
    ['text that is not JSON', '{', 'not JSON'],
    ['an unknown key', JSON.stringify({ ...small, broker: [] }), 'broker'],
    [
      'a broker twice',
      JSON.stringify({ ...small, brokers: [{ id: 'b1' }, { id: 'b1' }, { id: 'b2' }] }),
      'b1',
    ],
    [
      'a leader without a copy',
      JSON.stringify({ ...small, assignments: [{ shard: 'orders/0', leader: 'b2', replicas: ['b1'] }] }),
      'orders/0',
    ],
    [
      'a shard past the count',
      JSON.stringify({
        ...small,
        assignments: [{ shard: 'stream:orders/2', leader: 'b1', replicas: ['b1'] }],
      }),
      'orders/2',
    ],
    [
      'no shards',
      JSON.stringify({ ...small, resources: [{ name: 'orders', shards: 0 }], assignments: [] }),
      'shards',
    ],
    [
      'a name with a space',
      JSON.stringify({ ...small, resources: [{ name: 'a b', shards: 1 }], assignments: [] }),
      'a b',
    ],
    [
      'a replication factor above the limit',
      JSON.stringify({ ...small, resources: [{ name: 'orders', shards: 2, replicationFactor: 99 }] }),
      '99',
    ],
  ])('%s is refused before anything is sent', async (_what, text, word) => {
    const { code, note } = await cli(['import', '-f', 'c.json'], { 'c.json': text });
    expect(code).toBe(3);
    expect(note).toContain(word);
    expect(admin.node.proposed).toEqual([]);
  });
});

it('aborts an import only after the parts under way, and sends no more once one has failed', async () => {
  const calls: string[] = [];
  const call = async (method: string, { part }: { part?: number } = {}) => {
    if (part === 1) throw new Error('the state is full');
    await new Promise((resolve) => setImmediate(resolve));
    calls.push(`${method} ${part ?? ''}`.trim());
    return { importId: '1', maxPartBytes: 1 };
  };
  const brokers = Array.from({ length: 10 }, (_, n) => ({ id: `b${n}` }));
  const file = readClusterFile({ version: 1, brokers, resources: [] });
  await expect(importCluster({ call } as unknown as AdminClient, file, { overwrite: false })).rejects.toThrow(
    'the state is full',
  );
  expect(calls).toEqual(['import.begin', 'import.part 0', 'import.part 2', 'import.abort']);
});
