import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { AdminClient } from '../../../../../src/client/index.ts';
import { RPC_METHODS } from '../../../../../src/wire/index.ts';
import { clusterFile, skewed } from '../../../../support/plans/layouts.ts';
import { runCli } from '../../../../support/worlds/cli.ts';

const LOPSIDED = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../../../../examples/lopsided.json'), 'utf8'),
);
const withFirstBroker = (change: object) => ({
  ...LOPSIDED,
  timeMs: 90_000,
  brokers: LOPSIDED.brokers.map((row: object, i: number) => (i === 0 ? { ...row, ...change } : row)),
});
const brokers = ['b1', 'b2', 'b3'];
const FILES = {
  'piled.json': JSON.stringify(
    clusterFile(brokers, [skewed({ name: 's', brokers, leaders: [3, 0, 1], replicationFactor: 3 })]),
  ),
  'lopsided.json': JSON.stringify(LOPSIDED),
  'unplaced.json': JSON.stringify({ ...LOPSIDED, assignments: [] }),
  'down.json': JSON.stringify(withFirstBroker({ lifecycle: 'down', downSinceMs: 80_000 })),
  'paused.json': JSON.stringify({ ...LOPSIDED, policy: { paused: true } }),
};

const undo: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const step of undo.splice(0)) await step();
});

async function show(file: string) {
  let interrupt = () => {};
  const printed = new Promise<string>((resolve, reject) => {
    const run = runCli(['console', '-f', file], {
      files: FILES,
      environment: { out: (text) => resolve(String(text)) },
      onStart: (stop) => (interrupt = stop),
    });
    run.then(({ note }) => reject(new Error(note)), reject);
    undo.push(async () => {
      interrupt();
      expect(await run).toMatchObject({ code: 0, note: expect.not.stringContaining('error') });
    });
  });
  const url = new URL(await printed);
  const client = new AdminClient({ endpoints: [url.host] });
  undo.unshift(async () => client.close());
  return { url, client };
}

const offline = async (words: string[], files: Record<string, string> = FILES) =>
  JSON.parse((await runCli([...words, '-o', 'json'], { files })).out);

it('the console of a file without assignments has the cluster that a simulation makes of it', async () => {
  const { client } = await show('unplaced.json');
  const { phases } = await offline(['simulate', '-f', 'unplaced.json']);
  expect(phases[0].cluster.assignments).not.toEqual([]);
  expect((await client.call('export')).cluster.assignments).toEqual(phases[0].cluster.assignments);
  expect(await client.call('placement.plan')).toMatchObject({
    moves: [],
    steps: [],
    levels: phases[0].levels,
  });
});

it.each(Object.keys(FILES).filter((file) => file !== 'unplaced.json'))(
  'the console of %s has the plan and the simulation of that file',
  async (file) => {
    const { client } = await show(file);
    const { layout, moves, steps, levels, later } = await offline(['plan', '-f', file]);
    expect(await client.call('placement.plan')).toMatchObject({ layout, moves, steps, levels, later });
    expect(await client.call('placement.status')).toMatchObject({ layout, level: false, movesInFlight: 0 });
    const exported = { [file]: JSON.stringify((await client.call('export')).cluster) };
    expect(await offline(['simulate', '-f', file], exported)).toEqual(
      await offline(['simulate', '-f', file]),
    );
    expect((await client.call('placement.levels')).revision).toBe(1);
  },
);

it('the console of a file listens on loopback, and lets everybody read and nobody write', async () => {
  const { url, client } = await show('lopsided.json');
  expect(url.hostname).toBe('127.0.0.1');
  expect(await client.call('security.whoami')).toMatchObject({ role: 'view', file: 'lopsided.json' });
  await expect(client.call('placement.pause')).rejects.toMatchObject({ code: 'permission_denied' });
});

it('the health of a file is that of its shards and brokers', async () => {
  const { client } = await show('down.json');
  const { checks } = await client.call('cluster.health');
  expect(checks.map(({ name }) => name)).not.toContain('leader');
  expect(checks.find(({ name }) => name === 'brokers')?.detail).toContain('b1 has been down for 10');
});

it('every read that needs no parameter answers for a file, as its schema says', async () => {
  const { url } = await show('lopsided.json');
  const reads = RPC_METHODS.filter(
    ({ role, http, params, isDocument }) =>
      role === 'view' && http?.verb === 'GET' && !isDocument && params.safeParse({}).success,
  );
  const failed = [];
  for (const { name, http, answer } of reads) {
    const body = await (await fetch(new URL(`v1${http!.path}`, url))).json();
    if (!answer.safeParse(body).success) failed.push([name, body]);
  }
  expect(failed).toEqual([]);
});

it('omitZeros leaves out the brokers that lead none of a resource, and nothing else', async () => {
  const { client } = await show('piled.json');
  const { levels, ...rest } = await client.call('placement.plan');
  expect(levels.leaders).toEqual({ 'stream:s': { b1: 3, b2: 0, b3: 1 } });
  expect(await client.call('placement.plan', { omitZeros: true })).toEqual({
    ...rest,
    levels: { ...levels, leaders: { 'stream:s': { b1: 3, b3: 1 } } },
  });
});

it('placement.levels leaves out all leaders, or those of the other brokers', async () => {
  const { client } = await show('piled.json');
  const all = await client.call('placement.levels');
  expect(await client.call('placement.levels', { omitLeaders: true })).toEqual({ ...all, leaders: {} });
  expect(await client.call('placement.levels', { broker: 'b3' })).toEqual({
    ...all,
    leaders: { 'stream:s': { b3: 1 } },
  });
  expect(await client.call('placement.levels', { broker: 'b2' })).toEqual({ ...all, leaders: {} });
});

it('a shard of a file is explained', async () => {
  const { client } = await show('lopsided.json');
  const { shard } = (await client.call('placement.plan')).moves[0]!;
  expect((await client.call('shard.explain', { shard })).moves).toMatchObject([{ role: 'leader' }]);
});

it('a port in use is named', async () => {
  const { url } = await show('lopsided.json');
  const { code, note } = await runCli(['console', '-f', 'lopsided.json', '--port', url.port], {
    files: FILES,
  });
  expect(code).not.toBe(0);
  expect(note).toContain(`${url.host} is in use`);
});
