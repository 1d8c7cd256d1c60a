import { expect, it } from 'vitest';
import { CliWorld } from '../../../../support/worlds/cli-world.ts';

const fileOf = (...resources: object[]) => ({ files: { 'r.json': JSON.stringify({ resources }) } });

async function rowOf(world: CliWorld, name: string) {
  return JSON.parse((await world.cli(`resource show ${name} -o json`)).out).resource;
}

async function copiesOf(world: CliWorld, name: string) {
  const { replicationFactor, minInSync, nextMinInSync } = await rowOf(world, name);
  return { replicationFactor, minInSync, nextMinInSync };
}

it.each([
  ['', {}, { replicationFactor: 3, minInSync: 2 }],
  [' --replication-factor 5', { replicationFactor: 5 }, { replicationFactor: 5, minInSync: 2 }],
  [' --replication-factor 2', { replicationFactor: 2 }, { replicationFactor: 2 }],
  [' --min-in-sync 1', { minInSync: 1 }, { replicationFactor: 3, minInSync: 1 }],
  [' --ephemeral', { durable: false }, { replicationFactor: 1 }],
  [' --ephemeral --replication-factor 3', { durable: false, replicationFactor: 3 }, { replicationFactor: 3 }],
])('`create%s` and a file with %j give %j', async (flags, fields, copies) => {
  const world = await CliWorld.start();
  await world.cli(`stream create a --shards 1${flags}`);
  await world.cli('apply -f r.json', fileOf({ name: 'b', shards: 1, ...fields }));
  expect([await copiesOf(world, 'a'), await copiesOf(world, 'b')]).toEqual([copies, copies]);
});

it('a new stream takes an append as soon as --wait returns', async () => {
  const world = await CliWorld.start();
  expect((await world.cli('stream create a --shards 1 --wait')).note).not.toContain('warning');
  const { items } = JSON.parse((await world.cli('shard list --resource a -o json')).out);
  expect(items[0].inSync).toHaveLength(3);
});

it('creating with too few brokers says so, and names the option for a trial', async () => {
  const world = await CliWorld.start();
  for (const id of ['b2', 'b3']) world.killHost(id);
  await world.advance(20_000);
  const warned = {
    code: 0,
    note: expect.stringMatching(
      /warning: .*3 copies.*1 live broker.*refuses appends.*--replication-factor 1/,
    ),
  };
  expect(await world.cli('stream create a --shards 1')).toMatchObject(warned);
  expect(await world.cli('apply -f r.json', fileOf({ name: 'b', shards: 1 }))).toMatchObject(warned);
  expect((await world.cli('stream create c --shards 1 --replication-factor 1')).note).not.toContain(
    'warning',
  );
});

it('apply leaves the settings that guard records as they are, unless the file gives them', async () => {
  const world = await CliWorld.start();
  await world.cli('stream alter orders --min-in-sync 2 --zone-policy zone --exclude disk=hdd');
  await world.cli('stream protect orders');
  const before = [await rowOf(world, 'orders'), await rowOf(world, 'cache:kv')];
  const bare = fileOf({ name: 'orders', shards: 3 }, { kind: 'cache', name: 'kv', shards: 1 });
  expect((await world.cli('apply -f r.json --yes', bare)).note).toContain('nothing to change');
  expect([await rowOf(world, 'orders'), await rowOf(world, 'cache:kv')]).toEqual(before);
  await world.cli(
    'apply -f r.json',
    fileOf({ name: 'orders', shards: 3, zonePolicy: null, constraints: null }),
  );
  const { zonePolicy, constraints } = await rowOf(world, 'orders');
  expect({ zonePolicy, constraints }).toEqual({ zonePolicy: null, constraints: undefined });
});

it.each([
  'stream alter a --replication-factor 3',
  'stream alter --all --replication-factor 3',
  'apply -f r.json',
])('after `%s`, appends go on, and need two copies once those exist', async (line) => {
  const world = await CliWorld.start();
  await world.cli('stream create a --shards 2 --replication-factor 1 --wait');
  const raised = await world.cli(line, fileOf({ name: 'a', shards: 2, replicationFactor: 3 }));
  expect(raised.note).toContain('gets minInSync 2 once');
  expect(await copiesOf(world, 'a')).toEqual({ replicationFactor: 3 });
  for (let second = 0; second < 30; second++) {
    expect((await world.cli('placement replication -o json')).out).not.toContain('refusingAppends');
    await world.advance(1_000);
  }
  expect(await copiesOf(world, 'a')).toEqual({ replicationFactor: 3, minInSync: 2 });
});

it.each([
  ['--min-in-sync 1', { replicationFactor: 3, minInSync: 1 }],
  ['--replication-factor 2', { replicationFactor: 2 }],
])('`alter %s` calls the higher minimum off', async (flags, copies) => {
  const world = await CliWorld.start();
  await world.cli('stream create a --shards 1 --replication-factor 1 --wait');
  await world.cli('stream alter a --replication-factor 3');
  await world.cli(`stream alter a ${flags}`);
  await world.advance(30_000);
  expect(await copiesOf(world, 'a')).toEqual(copies);
});

it('an imported stream gets minInSync 2, unless it has its own', async () => {
  const world = await CliWorld.start();
  await world.cli('stream create own --shards 1 --min-in-sync 1');
  await world.cli('stream create bare --shards 2');
  const file = JSON.parse((await world.cli('export')).out);
  delete file.resources.find(({ name }) => name === 'bare').minInSync;
  const imported = await world.cli('import -f c.json --overwrite --yes', {
    files: { 'c.json': JSON.stringify(file) },
  });
  expect(imported).toMatchObject({ code: 0 });
  await world.cli('apply -f r.json', fileOf({ name: 'own', shards: 1 }));
  await world.advance(30_000);
  expect({ own: await copiesOf(world, 'own'), bare: await copiesOf(world, 'bare') }).toEqual({
    own: { replicationFactor: 3, minInSync: 1 },
    bare: { replicationFactor: 3, minInSync: 2 },
  });
});

it('apply says that a file gives a stream a minInSync of its own', async () => {
  const world = await CliWorld.start();
  await world.cli('stream create a --shards 1 --replication-factor 2');
  const pinned = await world.cli('apply -f r.json', fileOf({ name: 'a', shards: 1, minInSync: 1 }));
  expect(pinned.note).toContain('minInSync null -> 1');
});

it('lowering the factor to or below minInSync names the way out', async () => {
  const world = await CliWorld.start();
  await world.cli('stream create a --shards 1');
  expect((await world.cli('stream alter a --replication-factor 2')).note).toMatch(
    /warning: a refuses appends whenever .*--min-in-sync/,
  );
  const refused = { code: 3, note: expect.stringContaining('--min-in-sync 1') };
  expect(await world.cli('stream alter a --replication-factor 1')).toMatchObject(refused);
  const file = fileOf({ name: 'a', shards: 1, replicationFactor: 1 });
  expect(await world.cli('apply -f r.json --yes', file)).toMatchObject(refused);
  expect((await world.cli('stream alter a --replication-factor 1 --min-in-sync 1')).code).toBe(0);
});
