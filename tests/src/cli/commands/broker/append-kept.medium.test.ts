import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openBrokerDirectory } from '../../../../../src/broker/index.ts';
import { createLevelDisk } from '../../../../../src/platform/disk/leveldb-disk.ts';
import { temporaryDirectory } from '../../../../support/data-directories.ts';
import { CliWorld } from '../../../../support/worlds/cli-world.ts';

const VALUES = Array.from({ length: 2_500 }, (_, i) => `kept ${i}`);

/** Returns the directory of a stopped broker that keeps a copy aside. */
async function keeping(shard: string): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const directory = join(path, 'b9');
  const opened = await openBrokerDirectory(createLevelDisk(), directory, {
    random: { nextUint32: () => 1 },
    clusterId: 'test',
    id: 'b9',
  });
  const log = opened.records.create({ shard, resourceRevision: 1 });
  await log.append(VALUES.map((value) => ({ epoch: 1, payload: Buffer.from(value) })));
  await log.drop(true);
  await opened.close();
  return directory;
}

const valuesOf = ({ out }) => JSON.parse(out).records.map(({ value }) => value);

it('the rescue of the guide reads all records, and puts them at the end of their renamed stream', async () => {
  const [world, directory] = [await CliWorld.start(), await keeping('stream:orders/0')];
  expect(valuesOf(await world.cli(`broker kept ${directory} orders/0 -o json`))).toEqual(VALUES);
  await world.cli('stream rename orders sales --wait');
  const { end } = JSON.parse((await world.cli('broker read sales/0 -o json')).out);
  expect((await world.cli(`broker append-kept ${directory} orders/0`)).note).toContain(
    'appended 2500 records to stream:sales/0',
  );
  const again = await world.cli(`broker append-kept ${directory} orders/0 -o json`);
  expect(JSON.parse(again.out)).toMatchObject({ shard: 'stream:sales/0', found: 2_500, appended: 0 });
  expect(valuesOf(await world.cli(`broker read sales/0 --from ${end} --limit 9999 -o json`))).toEqual(VALUES);

  const cut = await world.cli(`broker read sales/0 --from ${end} -o json`);
  expect([JSON.parse(cut.out).next, cut.note]).toEqual([
    end + 1_000,
    `1500 more: read on with --from ${end + 1_000}\n`,
  ]);
});

it('a read of a kept copy that stops early says so, also in JSON', async () => {
  const [world, directory] = [await CliWorld.start(), await keeping('stream:orders/0')];
  const { out, note } = await world.cli(`broker kept ${directory} orders/0 --limit 10 -o json`);
  expect([JSON.parse(out).next, note]).toEqual([10, '2490 more: read on with --from 10\n']);
});

it('the records of a deleted stream need another shard, and wait until it is served', async () => {
  const [world, directory] = [await CliWorld.start(), await keeping('stream:gone/0')];
  expect((await world.cli(`broker append-kept ${directory} gone/0`)).note).toContain(
    'name another shard with --to',
  );
  for (const id of ['b1', 'b2']) world.killHost(id);
  world.after(3_000, () => ['b1', 'b2'].forEach((id) => world.startBroker(id)));
  const { code, note } = await world.cli(`broker append-kept ${directory} gone/0 --to orders/0`);
  expect([code, note]).toEqual([
    0,
    expect.stringMatching(/you can start its broker now[^]*appended 2500 records/),
  ]);
});
