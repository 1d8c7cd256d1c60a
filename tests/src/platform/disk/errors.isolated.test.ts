import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { diskError, isSystemRefusal } from '../../../../src/platform/disk/errors.ts';
import { createLevelDisk } from '../../../../src/platform/disk/leveldb-disk.ts';
import { runCli } from '../../../support/worlds/cli.ts';
import { openTestDirectory, temporaryDirectory } from '../../../support/data-directories.ts';

// Root may read any file, so the test simulates the refusals of the system.
const refusal = vi.hoisted(() => ({ code: '', hits: (_path) => false }));
vi.mock('node:fs/promises', async (importOriginal) => {
  const real = await importOriginal();
  const refusing = (name) => [
    name,
    async (path, ...rest) => {
      if (refusal.hits(path)) throw Object.assign(new Error(refusal.code), { code: refusal.code });
      return real[name](path, ...rest);
    },
  ];
  return { ...real, ...Object.fromEntries(['readFile', 'readdir', 'open', 'mkdtemp'].map(refusing)) };
});
const refuse = (code, hits) => Object.assign(refusal, { code, hits });
const allowAll = () => refuse('', () => false);

let directory;
const start = async () => {
  const { storage, bootCount } = await openTestDirectory(directory.path);
  await storage.close();
  return bootCount;
};

/** After two starts the store has a table and a log. */
beforeEach(async () => {
  directory = await temporaryDirectory();
  await start();
  await start();
});
afterEach(() => (allowAll(), directory.remove()));

test.each([
  ['EACCES', /\.ldb$/, 'chown'],
  ['EMFILE', /\.ldb$/, 'limit on open files'],
  ['ENOMEM', /\.ldb$/, 'more memory'],
  ['EACCES', /\.log$/, 'chown'],
  ['EACCES', /CURRENT$/, 'chown'],
  ['EMFILE', /MANIFEST-\d+$/, 'limit on open files'],
])('%s on %s is not damage, and the next start has all data', async (code, file, advice) => {
  refuse(code, (path) => file.test(path));
  await expect(start()).rejects.toMatchObject({
    code: 'disk_failed',
    message: expect.stringContaining(advice),
  });
  expect(await runCli(['doctor', directory.path])).toMatchObject({
    code: 3,
    note: expect.stringContaining(advice),
  });
  allowAll();
  expect(await start()).toBe(3);
});

test("LevelDB's texts tell a refusal from a failing disk", () => {
  const failed = (why) =>
    diskError(new Error('failed', { cause: new Error(`IO error: 5.ldb: ${why}`) }), 'store');
  const reasons = ['Read-only file system', 'No locks available', 'Input/output error'];
  expect(reasons.map(failed).map(isSystemRefusal)).toEqual([true, true, false]);
});

test('a data directory works below a parent that cannot be listed', async () => {
  refuse('EACCES', (path) => path === dirname(directory.path));
  expect(await start()).toBe(3);
});

test('the size of a data directory leaves out a lost+found that cannot be listed', async () => {
  const before = await createLevelDisk().usedBytes(directory.path);
  await mkdir(join(directory.path, 'lost+found'));
  await writeFile(join(directory.path, 'lost+found', 'file'), 'text');
  refuse('EACCES', (path) => path.endsWith('lost+found'));
  expect(await createLevelDisk().usedBytes(directory.path)).toBe(before);
});

test('doctor works if only the data directory can be written, and says what to do if nothing can', async () => {
  const before = await readdir(directory.path);
  refuse('EROFS', (path) => path.endsWith('read-only-') && dirname(path) !== directory.path);
  expect(await runCli(['doctor', directory.path])).toMatchObject({ code: 0 });
  expect(await readdir(directory.path)).toEqual(before);
  refuse('EROFS', (path) => path.endsWith('read-only-'));
  expect(await runCli(['doctor', directory.path])).toMatchObject({
    code: 3,
    note: expect.stringMatching(/^error: .*EROFS.*set TMPDIR.*\n$/),
  });
});
