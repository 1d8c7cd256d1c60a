import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { openBrokerDirectory } from '../../../../../src/broker/index.ts';
import { createLevelDisk } from '../../../../../src/platform/disk/leveldb-disk.ts';
import { temporaryDirectory } from '../../../../support/data-directories.ts';
import { runCli } from '../../../../support/worlds/cli.ts';

let directory: string;

const run = (verb: string, ...rest: string[]) => runCli(['broker', verb, directory, ...rest]);
const json = async (verb: string, ...rest: string[]) =>
  JSON.parse((await run(verb, ...rest, '-o', 'json')).out);

/** Two kept copies of orders/3, and one dropped copy of orders/4. */
beforeEach(async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  directory = join(path, 'b1');
  const owner = { random: { nextUint32: () => 1 }, clusterId: 'test', id: 'b1' };
  const opened = await openBrokerDirectory(createLevelDisk(), directory, owner);
  for (const [shard, keep, payloads] of [
    ['stream:orders/3', true, ['a', 'b\u001b[2J', [0xff]]],
    ['stream:orders/3', true, ['later']],
    ['stream:orders/4', false, ['moved']],
  ] as const) {
    const log = opened.records.create({ shard, resourceRevision: 1 });
    await log.append(payloads.map((payload) => ({ epoch: 2, payload: Buffer.from(payload) })));
    await log.drop(keep);
  }
  await opened.close();
});

it('broker kept lists the copies, and reads one', async () => {
  expect((await run('kept')).out).toMatch(/1 +stream:orders\/3 +3 +2 +kept until you delete it/);
  expect((await json('kept', 'orders/3', '--copy', '1', '--from', '2')).records).toEqual([
    { offset: 2, epoch: 2, value: '\ufffd', base64: '/w==' },
  ]);
  const { out } = await run('kept', '--copy', '1', '--limit', '2');
  expect(out).toContain('1 more: read on with --from 2');
  expect(out).not.toContain('\u001b');
  expect((await run('kept', 'orders/4')).out).toContain('moved');
});

it.each([
  [['orders/3'], /several copies: choose one of 1, \d with --copy/],
  [['orders/9'], /keeps no copy of "orders\/9"/],
])('broker kept %j says what is wrong', async (args, message) => {
  expect(await run('kept', ...args)).toMatchObject({ out: '', note: expect.stringMatching(message) });
});

it('broker delete-kept asks first, and leaves the dropped copies', async () => {
  expect((await run('delete-kept', 'orders/3')).note).toContain(
    'delete 2 copies with 4 records for good: add --yes',
  );
  expect((await json('kept')).copies).toHaveLength(3);
  expect((await run('delete-kept', 'orders/3', '--yes')).out).toBe('deleted 2 copies with 4 records\n');
  expect((await json('kept')).copies).toMatchObject([{ shard: 'stream:orders/4', kept: false }]);
});
