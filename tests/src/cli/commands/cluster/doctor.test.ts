import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openBrokerDirectory } from '../../../../../src/broker/index.ts';
import { createLevelDisk } from '../../../../../src/platform/disk/leveldb-disk.ts';
import { createSystemRandom } from '../../../../../src/platform/random.ts';
import { runCli } from '../../../../support/worlds/cli.ts';
import { openTestDirectory, temporaryDirectory } from '../../../../support/data-directories.ts';
import { wholeSnapshot, writeTo } from '../../../../support/snapshot-data.ts';
import { logsOf } from '../../../../support/fakes/shard-logs.ts';

const random = createSystemRandom();
let directory: { path: string; remove: () => Promise<void> };
beforeEach(async () => {
  directory = await temporaryDirectory();
});
afterEach(() => directory.remove());

const doctor = (...options: string[]) => runCli(['doctor', directory.path, ...options]);

const entry = (index: number) => ({
  ...{ index, term: 2, kind: 'command' as const },
  data: new Uint8Array(1_000).fill(index),
});

/** A member's directory with a snapshot at 3 and the entries 4 to 20. */
async function makeMember(): Promise<void> {
  const { storage } = await openTestDirectory(directory.path);
  await storage.load();
  const hardState = { term: 2, votedFor: 'n1', commit: 5 };
  const entries = Array.from({ length: 20 }, (_, at) => entry(at + 1));
  await writeTo(storage, { hardState, entries });
  await writeTo(storage, { snapshot: wholeSnapshot(3, 2, new Uint8Array(2_048).fill(7)) });
  await storage.close();
  const members = [{ id: 'n1', address: '127.0.0.1:7501', directoryId: 'd' }];
  await writeFile(
    join(directory.path, 'group.json'),
    JSON.stringify({ version: 1, id: 'd', joinedAt: 0, members }),
  );
}

/** Every file with its content and the time of its last change. */
async function everything(): Promise<Record<string, string>> {
  const names = await readdir(directory.path, { recursive: true, withFileTypes: true });
  const paths = names.filter((name) => name.isFile()).map((name) => join(name.parentPath, name.name));
  const read = async (path: string) => [
    path,
    `${(await stat(path)).mtimeMs} ${(await readFile(path)).toString('base64')}`,
  ];
  return Object.fromEntries(await Promise.all(paths.map(read))) as Record<string, string>;
}

async function flipBit(file: string, needle: Uint8Array): Promise<void> {
  const path = join(directory.path, file);
  const bytes = await readFile(path);
  const at = bytes.indexOf(needle);
  expect(at).toBeGreaterThan(0);
  bytes[at] = (bytes[at] ?? 0) ^ 1;
  await writeFile(path, bytes);
}

describe('doctor', () => {
  it('says why a directory was made void', async () => {
    const opened = await openTestDirectory(directory.path);
    await opened.makeVoid('it is an older copy');
    await opened.storage.close();
    expect(await doctor()).toMatchObject({ code: 70, out: expect.stringContaining('it is an older copy') });
  });

  it('reports what a sound directory of a node has, and changes no file', async () => {
    await makeMember();
    const before = await everything();
    expect(await doctor()).toEqual({
      code: 0,
      note: '',
      out: [
        'the data directory of node n1 in cluster test',
        'starts: 1, term: 2, vote: n1',
        'a snapshot of entries 1 to 3, 2 KiB',
        'entries 4 to 20',
        'no damage found',
        '',
      ].join('\n'),
    });
    expect(await everything()).toEqual(before);
  });

  it('exits with 70 and names the damage of a node, and what to do', async () => {
    await makeMember();
    const log = (await readdir(join(directory.path, 'store'))).find((name) => name.endsWith('.log')) ?? '';
    await flipBit(join('store', log), entry(9).data);
    const before = await everything();
    const { code, out } = await doctor('-o', 'json');
    expect(code).toBe(70);
    expect(JSON.parse(out)).toEqual({
      command: 'doctor',
      revision: null,
      term: null,
      leaderId: null,
      kind: 'node',
      clusterId: 'test',
      id: 'n1',
      content: null,
      problem: expect.stringMatching(/is damaged: its term is 0, .*The other members have everything/),
    });
    expect(await everything()).toEqual(before);
  });

  it('names a damaged table by its place in the directory', async () => {
    await makeMember();
    // Opening the store again moves its log to a table.
    await (await openTestDirectory(directory.path)).storage.close();
    const table = (await readdir(join(directory.path, 'store'))).find((name) => name.endsWith('.ldb')) ?? '';
    await flipBit(join('store', table), entry(9).data);
    const { code, out } = await doctor();
    expect(code).toBe(70);
    expect(out).toContain(`the store ${join(directory.path, 'store')} is damaged: the checksum of ${table}`);
  });

  it('reports a damaged chunk of the snapshot', async () => {
    await makeMember();
    const { storage } = await openTestDirectory(directory.path);
    await storage.load();
    await storage.close();
    const disk = createLevelDisk();
    const store = await disk.openStore(join(directory.path, 'store'), { createIfMissing: false });
    const chunks = { gte: Buffer.from('s'), lt: Buffer.from('t'), limit: 1 };
    const [[key, value] = [new Uint8Array(), new Uint8Array()]] = await store.range(chunks);
    await store.write([{ type: 'put', key, value: value.fill(0, 100, 101) }]);
    await store.close();
    const { code, out } = await doctor();
    expect(code).toBe(70);
    expect(out).toMatch(/is damaged: .*the snapshot at 3 is/);
  });

  it('reports a directory that lost its group', async () => {
    await makeMember();
    await rm(join(directory.path, 'group.json'));
    const { code, out } = await doctor();
    expect(code).toBe(70);
    expect(out).toContain('group.json is missing');
  });

  it('counts the shards and records of a broker, and reports a lost record', async () => {
    const open = () =>
      openBrokerDirectory(createLevelDisk(), directory.path, { random, clusterId: 'test', id: 'b1' });
    const broker = await open();
    const log = await logsOf(broker.records).openShard('stream:s/0', 1);
    const record = (value: number) => ({ epoch: 1, payload: new Uint8Array(50).fill(value) });
    await log.append([record(1), record(2)]);
    await broker.close();
    const before = await everything();
    const sound = await doctor();
    expect(sound).toMatchObject({ code: 0, out: expect.stringContaining('shards: 1, records: 2\n') });
    expect(await everything()).toEqual(before);
    const name = (await readdir(join(directory.path, 'records'))).find((each) => each.endsWith('.log')) ?? '';
    await flipBit(join('records', name), new Uint8Array(50).fill(2));
    const { code, out } = await doctor();
    expect(code).toBe(70);
    expect(out).toMatch(/^the data directory of broker b1 in cluster test\n.*is damaged: /);
  });

  it('refuses a directory of neither', async () => {
    const { code, note } = await doctor();
    expect(code).toBe(3);
    expect(note).toContain('is not the data directory of a node or broker');
  });
});
