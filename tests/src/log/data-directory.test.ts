import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import type { KeyValueStore } from '../../../src/platform/disk/disk.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { BOOT_KEY } from '../../../src/log/keys.ts';
import { openDataDirectory } from '../../../src/log/index.ts';
import { createSystemRandom } from '../../../src/platform/random.ts';
import { openTestDirectory, temporaryDirectory } from '../../support/data-directories.ts';
import { MemoryDisk } from '../../support/fakes/memory-disk.ts';

let directory: { path: string; remove: () => Promise<void> };
beforeEach(async () => {
  directory = await temporaryDirectory();
});
afterEach(() => directory.remove());

const open = (clusterId: string, memberId: string) =>
  openDataDirectory({
    disk: createLevelDisk(),
    random: createSystemRandom(),
    directory: directory.path,
    clusterId,
    memberId,
  });

test('the first boot creates the identity; later ones keep it and count boots', async () => {
  const first = await openTestDirectory(directory.path);
  expect(first.identity).toMatchObject({ clusterId: 'test', memberId: 'n1' });
  expect(first.identity.directoryId).toMatch(/^[0-9a-f]{32}$/);
  expect([first.bootCount, first.hasState]).toEqual([1, false]);
  await first.storage.load();
  await first.storage.close();
  const second = await openTestDirectory(directory.path);
  expect(second.identity).toEqual(first.identity);
  expect([second.bootCount, second.hasState]).toEqual([2, false]);
  await second.storage.load();
  await second.storage.write({
    hardState: null,
    entries: [{ index: 1, term: 1, kind: 'noop', data: new Uint8Array(0) }],
    snapshot: null,
    pinned: [],
  });
  await second.storage.close();
  const third = await openTestDirectory(directory.path);
  expect(third.hasState).toBe(true);
  await third.storage.close();
});

test('a store that has lost its last start is refused, though it never held a log', async () => {
  const start = async (): Promise<void> => (await openTestDirectory(directory.path)).storage.close();
  const inStore = async (work: (store: KeyValueStore) => Promise<void>): Promise<void> => {
    const path = join(directory.path, 'store');
    const store = await createLevelDisk().openStore(path, { createIfMissing: false });
    await work(store);
    await store.close();
  };
  await start();
  let counted = new Uint8Array();
  await inStore(async (store) => void (counted = new Uint8Array((await store.get(BOOT_KEY)) ?? [])));
  await start();
  await inStore((store) => store.write([{ type: 'put', key: BOOT_KEY, value: counted }]));
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringMatching(/boot count is 1, but it had reached 2/),
  });
});

test('a directory that was made void is refused at each start, with the reason, and not changed', async () => {
  const first = await openTestDirectory(directory.path);
  await first.makeVoid('it is an older copy');
  await first.storage.close();
  const refusal = { code: 'old_directory', message: 'it is an older copy' };
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject(refusal);
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject(refusal);
  await rm(join(directory.path, 'void'));
  const again = await openTestDirectory(directory.path);
  expect(again.bootCount).toBe(2);
  await again.storage.close();
});

test('two directories get different ids', async () => {
  const other = await temporaryDirectory();
  const a = await openTestDirectory(directory.path);
  const b = await openTestDirectory(other.path);
  expect(a.identity.directoryId).not.toBe(b.identity.directoryId);
  await a.storage.close();
  await b.storage.close();
  await other.remove();
});

test('a directory of another cluster, another member or a newer format is refused and unlocked', async () => {
  await (await openTestDirectory(directory.path)).storage.close();
  await expect(open('other', 'n1')).rejects.toMatchObject({
    code: 'wrong_directory',
    message: expect.stringMatching(/belongs to cluster test, not to other/),
  });
  await expect(open('test', 'n2')).rejects.toMatchObject({
    code: 'wrong_directory',
    message: expect.stringMatching(/belongs to member n1, not to n2/),
  });
  const path = join(directory.path, 'identity.json');
  const text = await readFile(path, 'utf8');
  await writeFile(path, text.replace('"formatVersion": 2', '"formatVersion": 3'));
  await expect(open('test', 'n1')).rejects.toMatchObject({
    code: 'newer_format',
    message: expect.stringMatching(/format 3/),
  });
  await writeFile(path, text);
  await (await openTestDirectory(directory.path)).storage.close();
});

test('a directory that is already open refuses to open again and keeps working', async () => {
  const first = await openTestDirectory(directory.path);
  await first.storage.load();
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject({ code: 'directory_in_use' });
  await first.storage.write({
    hardState: { term: 1, votedFor: null, commit: 0 },
    entries: [],
    snapshot: null,
    pinned: [],
  });
  await first.storage.close();
  await (await openTestDirectory(directory.path)).storage.close();
});

test('a directory whose store is missing is refused, and no new store is created', async () => {
  await (await openTestDirectory(directory.path)).storage.close();
  await rm(join(directory.path, 'store'), { recursive: true });
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject({ code: 'corrupt' });
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject({ code: 'corrupt' });
});

test('a directory with a log but no identity is refused', async () => {
  const first = await openTestDirectory(directory.path);
  await first.storage.load();
  await first.storage.write({
    hardState: { term: 1, votedFor: 'n1', commit: 0 },
    entries: [],
    snapshot: null,
    pinned: [],
  });
  await first.storage.close();
  await rm(join(directory.path, 'identity.json'));
  await expect(openTestDirectory(directory.path)).rejects.toMatchObject({ code: 'corrupt' });
});

test('the first start writes the identity last, and a later one does not write it again', async () => {
  const disk = new MemoryDisk();
  await openTestDirectory('data', disk);
  await openTestDirectory('data', disk);
  const start = ['open store', 'write store', 'sync mark'];
  expect(disk.calls).toEqual([...start, 'replace identity.json', ...start]);
});

test.each([
  ['open store', ['unlock']],
  ['write store', ['close mark', 'close store', 'unlock']],
  ['replace identity.json', ['close mark', 'close store', 'unlock']],
])(
  'a start that fails to %s releases all that it has opened, and the next one succeeds',
  async (call, released) => {
    const disk = new MemoryDisk();
    disk.fail(call);
    await expect(openTestDirectory('data', disk)).rejects.toThrow(new Error(`cannot ${call}`));
    expect(disk.calls.slice(disk.calls.indexOf(call) + 1)).toEqual(released);
    disk.fail('nothing');
    expect((await openTestDirectory('data', disk)).hasState).toBe(false);
  },
);

test.each([
  ['corrupt', /data is damaged: a table is bad.*member replace/],
  ['disk_failed', /^a table is bad$/],
] as const)('an error %s of the store says to replace the member only if that helps', async (code, text) => {
  const disk = new MemoryDisk();
  const running = await openTestDirectory('data', disk);
  const expected = { code, message: expect.stringMatching(text) };
  disk.fail('check store', new EvenkeelError(code, 'a table is bad'));
  await expect(running.check()).rejects.toMatchObject(expected);
  disk.fail('open store', new EvenkeelError(code, 'a table is bad'));
  await expect(openTestDirectory('data', disk)).rejects.toMatchObject(expected);
});

test.each<[string, (text: string) => string]>([
  ['another directory id', (text) => text.replace('"directoryId": "', '"directoryId": "0')],
  ['another member id', (text) => text.replace('"n1"', '"n2"')],
  ['another cluster id', (text) => text.replace('"test"', '"best"')],
  ['less text', (text) => text.slice(0, 30)],
])('an identity with %s than was written counts as damaged', async (_, change) => {
  const disk = new MemoryDisk();
  await openTestDirectory('data', disk);
  disk.files.set(
    'identity.json',
    Buffer.from(change(Buffer.from(disk.files.get('identity.json') ?? []).toString())),
  );
  await expect(openTestDirectory('data', disk)).rejects.toMatchObject({ code: 'corrupt' });
});
