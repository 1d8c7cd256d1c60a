import { expect, it } from 'vitest';
import { CliWorld } from '../../support/worlds/cli-world.ts';

const fileWith = (settings: object) => ({
  'r.json': JSON.stringify({ resources: [{ name: 'orders', shards: 3, replicationFactor: 2, ...settings }] }),
});
const SHARED = /end the exclusive owners of .*orders for good/;
const CHANGES = [
  ['stream alter orders --no-exclusive', {}, SHARED],
  ['resource alter --all --no-exclusive', {}, SHARED],
  ['apply -f r.json', fileWith({ exclusive: false }), SHARED],
  ['stream alter orders --shards 4', {}, /add shards to orders for good/],
  ['apply -f r.json', fileWith({ shards: 4 }), /add shards to orders for good/],
] as const;

const settingsOf = async (world: CliWorld) => (await world.cli('resource list')).out;

it.each(CHANGES)('a terminal asks before `%s`, and a script needs --yes', async (line, files, words) => {
  const world = await CliWorld.start();
  const before = await settingsOf(world);
  const questions: string[] = [];
  const ask = async (question: string) => (questions.push(question), 'n');
  expect((await world.cli(line, { files, environment: { ask } })).code).toBe(4);
  expect([questions, await settingsOf(world)]).toEqual([[expect.stringMatching(words)], before]);
  expect(await world.cli(line, { files })).toMatchObject({ code: 2, note: expect.stringMatching(words) });
  expect(await settingsOf(world)).toBe(before);
  expect((await world.cli(`${line} --yes`, { files })).code).toBe(0);
  expect(await settingsOf(world)).not.toBe(before);
  expect((await world.cli(line, { files })).code).toBe(0);
});

it('an import names the exclusive owners that it ends', async () => {
  const world = await CliWorld.start();
  const cluster = JSON.parse((await world.cli('export')).out);
  cluster.resources.find(({ name }) => name === 'orders').exclusive = false;
  const { note } = await world.cli('import -f c.json --overwrite', {
    files: { 'c.json': JSON.stringify(cluster) },
  });
  expect(note).toMatch(SHARED);
});

it('a protected resource refuses them even with --yes, but may grow', async () => {
  const world = await CliWorld.start();
  await world.cli('stream protect orders');
  const before = await settingsOf(world);
  for (const line of [
    'stream alter orders --no-exclusive',
    'resource alter --all --no-exclusive',
    'apply -f r.json',
    'shard abandon orders/0',
    'shard adopt orders/0 --from b3',
  ]) {
    const run = await world.cli(`${line} --yes`, { files: fileWith({ exclusive: false, protected: false }) });
    expect(run, line).toMatchObject({ code: 4, note: expect.stringContaining('stream:orders is protected') });
  }
  expect(await settingsOf(world)).toBe(before);
  expect((await world.cli('stream alter orders --shards 4 --yes')).code).toBe(0);
});

it('--yes does not silence what an owner that is cut off may do', async () => {
  const world = await CliWorld.start();
  await world.cli('stream alter orders --no-exclusive --yes');
  for (const id of ['b1', 'b2']) world.killHost(id);
  await world.advance(20_000);
  const { note } = await world.cli('shard abandon orders/0 --yes');
  expect(note).toMatch(/warning: .*keeps them aside.*\nwarning: If b\d is only cut off/);
  expect((await world.cli('stream delete orders --yes')).note).toContain(
    'An owner of orders that is cut off',
  );
  expect((await world.cli('cache delete kv --yes')).note).not.toContain('warning');
});

it('broker dismiss asks with the finding, and ends it', async () => {
  const world = await CliWorld.start();
  expect((await world.cli('broker dismiss b1 --yes')).code).toBe(3);
  for (const id of ['b1', 'b2']) world.killHost(id);
  await world.advance(20_000);
  await world.cli('shard abandon orders/0 --yes');
  world.startBroker('b1');
  await world.advance(10_000);
  world.killHost('b1');
  await world.advance(20_000);
  expect((await world.cli('broker remove b1 --yes')).note).toContain(
    'b1 keeps 30 records aside, and health will no longer',
  );
  expect((await world.cli('broker dismiss b1')).note).toMatch(
    /forget that b1 keeps 1 copy with 30 records.*add --yes/,
  );
  expect((await world.cli('broker dismiss b1 --yes')).code).toBe(0);
  expect((await world.cli('cluster health')).out).not.toContain('aside');
});
