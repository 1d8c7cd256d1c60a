import {
  cpSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { FileTracker, KeyValueStore } from '../../../../src/platform/disk/disk.ts';
import { createLevelDisk } from '../../../../src/platform/disk/leveldb-disk.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';

const disk = createLevelDisk();
let root: Awaited<ReturnType<typeof temporaryDirectory>>;
let store: KeyValueStore;
let tracker: FileTracker;
let closeMark: () => Promise<void>;

const at = (...names: string[]): string => join(root.path, ...names);
const put = (key: number, bytes = 1) =>
  store.write([{ type: 'put', key: Uint8Array.of(key), value: new Uint8Array(bytes) }]);
const removeFromStore = (pattern: RegExp): void => {
  for (const name of readdirSync(at('data/store'))) if (pattern.test(name)) rmSync(at('data/store', name));
};

beforeEach(async () => {
  root = await temporaryDirectory();
  mkdirSync(at('data'));
  writeFileSync(at('data/identity'), '');
  const mark = await disk.openFixedFile(at('data/mark'), 8);
  closeMark = () => mark.close();
  // The second opening turns the first one's write into a table.
  store = await disk.openStore(at('data/store'), { createIfMissing: true });
  await put(0);
  await store.close();
  store = await disk.openStore(at('data/store'), { createIfMissing: false });
  cpSync(at('data'), at('older'), { recursive: true });
  await put(1);
  tracker = await disk.trackFiles!({
    store: at('data/store'),
    open: [at('data/mark')],
    present: [at('data/identity')],
  });
});

afterEach(async () => {
  await Promise.all([store.close(), closeMark()]);
  await root.remove();
});

it.each<[string, () => void, RegExp]>([
  ['the directory is deleted', () => rmSync(at('data'), { recursive: true }), /identity is gone/],
  ['the directory is moved', () => renameSync(at('data'), at('moved')), /identity is gone/],
  ['the mark is deleted', () => rmSync(at('data/mark')), /mark is gone/],
  ["the store's log is deleted", () => removeFromStore(/\.log$/), /\d\.log is gone/],
  ["the store's tables are deleted", () => removeFromStore(/\.ldb$/), /\.ldb is gone/],
  ["the store's manifest is deleted", () => removeFromStore(/^MANIFEST/), /MANIFEST-\d+ is gone/],
  [
    'an older copy takes the place of the directory',
    () => [renameSync(at('data'), at('moved')), renameSync(at('older'), at('data'))],
    /mark was replaced/,
  ],
  [
    "an older copy is written over the store's log",
    () => {
      const log = readdirSync(at('older/store')).find((name) => name.endsWith('.log'))!;
      writeFileSync(at('data/store', log), '');
    },
    /\d\.log was replaced/,
  ],
])('finds the loss if %s', async (_, harm, loss) => {
  harm();
  expect(await tracker.findLoss()).toMatch(loss);
});

it('finds no loss while the store begins new logs and compacts its tables', async () => {
  const losses = new Set<string | null>();
  await disk.replaceFile(at('data/identity'), Uint8Array.of(1));
  for (let n = 0; n < 24; n++)
    losses.add((await Promise.all([tracker.findLoss(), put(n % 8, 4 * 2 ** 20)]))[0]);
  expect(losses).toEqual(new Set([null]));
});

it('notices a log that was emptied, although the next write has restored its size', async () => {
  expect(await tracker.findLoss()).toBeNull();
  const log = readdirSync(at('data/store')).findLast((name) => name.endsWith('.log'))!;
  truncateSync(at('data/store', log));
  await put(2);
  expect(await tracker.findLoss()).toMatch(/\d\.log was replaced/);
});

it('overlooks a symbolic link that is missing for a moment, but not one that leads elsewhere', async () => {
  symlinkSync(at('data'), at('link'));
  const linked = await disk.trackFiles!({
    store: at('link/store'),
    open: [at('link/mark')],
    present: [at('link/identity')],
  });
  rmSync(at('link'));
  expect(await linked.findLoss()).toBeNull();
  symlinkSync(at('older'), at('link'));
  expect(await linked.findLoss()).toMatch(/link.store was replaced/);
});

it('overlooks a move that leaves a symbolic link behind', async () => {
  renameSync(at('data'), at('moved'));
  symlinkSync(at('moved'), at('data'));
  expect(await tracker.findLoss()).toBeNull();
});
