import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { CopyDirectory } from '../../../../src/client/copies/directory.ts';
import { SYSTEM_FILES } from '../../../../src/client/copies/files.ts';
import { createSystemClock, createSystemRandom } from '../../../../src/client/index.ts';

const DAY_MS = 86_400_000;
const FORMAT_1 = join(import.meta.dirname, '../../../fixtures/copies-1');

function newPath() {
  const path = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

function open(path: string, { id = 'h1', wallNow = () => 0 } = {}) {
  const clock = Object.assign(createSystemClock(), { wallNow });
  return CopyDirectory.open(SYSTEM_FILES, path, {
    id,
    clusterId: 'dev',
    random: createSystemRandom(),
    clock,
  });
}

it('opens a directory of format 1', async () => {
  const path = newPath();
  cpSync(FORMAT_1, path, { recursive: true });
  const directory = await open(path);
  const entry = directory.entries.get('stream:kv/0')!;
  expect(entry).toMatchObject({ resourceRevision: 7, slot: 1, position: { epoch: 9, end: 40 } });
  expect(readdirSync(await directory.prepare(entry))).toEqual(['data']);
  expect([directory.identity.stoppedCleanly, directory.seen.in(5)?.revision]).toEqual([true, 12]);
  expect(directory.aside.kept).toEqual({ copies: 1, records: 3, shards: ['stream:kv/1'] });
  expect([directory.known.brokers, directory.add('stream:kv/2', 7).slot]).toEqual([['h1', 'h2'], 0]);
  await directory.close(false);
});

it('is locked until it is closed, however long its path is', async () => {
  const path = join(newPath(), 'long'.repeat(process.platform === 'linux' ? 50 : 1));
  const first = await open(path);
  await expect(open(path)).rejects.toMatchObject({ code: 'directory_in_use' });
  await first.close(true);
  writeFileSync(join(path, 'lock-dead'), '');
  await (await open(path)).close(true);
  expect(readdirSync(path)).toEqual(['copies.json', 'identity.json']);
});

it.each([
  ['{"formatVersion":2}', 'newer_format'],
  ['{"formatVersion":1,"copies":[{"shard":"stream:kv/0"}]}', 'corrupt'],
  ['', 'corrupt'],
  [null, 'wrong_directory'],
])('refuses the list %s with %s', async (text, code) => {
  const path = newPath();
  cpSync(FORMAT_1, path, { recursive: true });
  if (text === null) rmSync(join(path, 'copies.json'));
  else writeFileSync(join(path, 'copies.json'), text);
  await expect(open(path)).rejects.toMatchObject({ code });
});

it('refuses the directory of another broker', async () => {
  const path = newPath();
  cpSync(FORMAT_1, path, { recursive: true });
  await expect(open(path, { id: 'h2' })).rejects.toMatchObject({ code: 'wrong_directory' });
});

it('deletes a dropped copy after a day, and neither a kept one nor what it does not know', async () => {
  const path = newPath();
  let nowMs = 0;
  const directory = await open(path, { wallNow: () => nowMs });
  const dropped = await directory.setAside(directory.add('stream:kv/0', 7), false);
  const kept = await directory.setAside(directory.add('stream:kv/1', 7), true);
  const foreign = join(path, 'aside', '100%@1.0.0');
  mkdirSync(foreign);
  const exist = async (atMs: number) => {
    nowMs = atMs;
    await directory.aside.deleteOld(24 * 3_600_000);
    return [dropped, kept, foreign].map((each) => existsSync(each));
  };
  expect([await exist(DAY_MS - 1), await exist(DAY_MS)]).toEqual([
    [true, true, true],
    [false, true, true],
  ]);
  await directory.close(false);
});
