import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { restoredState } from '../../../../../src/apply/index.ts';
import { backupParts, decodeBackup } from '../../../../../src/backup/file.ts';
import { storeInRotation } from '../../../../../src/cli/commands/backup/rotation.ts';
import { captureRows } from '../../../../../src/state/index.ts';
import { temporaryDirectory } from '../../../../support/data-directories.ts';
import { SecuredNodes } from '../../../../support/worlds/secured-nodes.ts';
import { runCli, type CliOptions } from '../../../../support/worlds/cli.ts';
import { RestoredWorld } from '../../../backup/restored-world.ts';

const nodes = await new SecuredNodes().start(1);
const { activity } = nodes.nodes[0]!.node;
const home = await temporaryDirectory();
afterAll(() => Promise.all([nodes.stop(), home.remove()]));
let folder: string;
beforeEach(({ task }) => {
  activity.lastBackupAtMs = 0;
  folder = join(home.path, task.id);
  mkdirSync(folder);
});

const env = { EVENKEEL_ENDPOINTS: nodes.address(), EVENKEEL_TOKEN: nodes.bootstrap.token };
const backup = (args: string[], options: CliOptions = {}) => runCli(['backup', ...args], { env, ...options });
const inFolder = () => readdirSync(folder).sort();
const oldName = (day: number) => `1969120${day}T000000Z.backup`;

it('a backup counts once it is stored, and not if the file cannot be written', async () => {
  expect((await backup([join(folder, 'missing/file')])).code).toBe(3);
  expect((await backup(['/dev/full'])).code).toBe(3);
  expect(activity.lastBackupAtMs).toBe(0);
  expect((await backup([join(folder, 'file')])).code).toBe(0);
  expect(activity.lastBackupAtMs).toBeGreaterThan(0);
});

it('a backup to a pipe whose reader has gone fails, and does not count', async () => {
  let onLost = (_code: string) => {};
  const environment = {
    onOutputLost: (callback: typeof onLost) => void (onLost = callback),
    flush: async () => onLost('EPIPE'),
  };
  const { code, note } = await backup(['-'], { environment });
  expect([code, note]).toEqual([1, 'error: cannot write the output: EPIPE; the backup is not complete\n']);
  expect(activity.lastBackupAtMs).toBe(0);
  expect((await backup(['-'])).code).toBe(0);
  expect(activity.lastBackupAtMs).toBeGreaterThan(0);
});

it('--keep deletes leftovers and the oldest backups, and nothing else', async () => {
  const leftovers = [`${oldName(5)}.0a1b2c3d.tmp`];
  for (const name of [oldName(1), oldName(2), oldName(3), 'mine.backup', ...leftovers])
    writeFileSync(join(folder, name), 'damaged');
  const { file } = JSON.parse((await backup([folder, '--keep', '2', '-o', 'json'])).out);
  expect(inFolder().map((name) => join(folder, name))).toEqual([
    join(folder, oldName(3)),
    file,
    join(folder, 'mine.backup'),
  ]);
  expect(decodeBackup(readFileSync(file), file).header.member).toBe('n1');
  expect(activity.lastBackupAtMs).toBeGreaterThan(0);
});

it.each([
  ['-', '--keep needs a folder'],
  [import.meta.filename, 'it is a file, and --keep needs a folder'],
])('--keep refuses %s', async (path, message) => {
  expect((await backup([path, '--keep', '1'])).note).toContain(message);
});

it('an empty cluster cannot push out the backups of the lost one, but its restored successor can', async () => {
  const good = await (await RestoredWorld.start(['b1'])).backup();
  writeFileSync(join(folder, oldName(1)), good);
  const { code, note } = await backup([folder, '--keep', '1']);
  expect([code, note]).toEqual([4, expect.stringContaining('is a backup of another cluster')]);
  expect([inFolder(), activity.lastBackupAtMs]).toEqual([[oldName(1)], 0]);

  expect((await backup([join(folder, oldName(1))])).note).toContain('is a backup of another cluster');
  expect([inFolder(), readFileSync(join(folder, oldName(1))).equals(good)]).toEqual([[oldName(1)], true]);

  const rotation = { folder, keep: 1, mode: 0o600 };
  await expect(storeInRotation(good.subarray(0, -1), rotation)).rejects.toMatchObject({ code: 'corrupt' });
  expect(inFolder()).toEqual([oldName(1)]);

  const { header, state } = decodeBackup(good, 'the file');
  const stranger = decodeBackup(good, 'the file').state;
  stranger.noteOrigin({ lineage: 7 });
  const restoredStranger = captureRows(restoredState(stranger, header.createdAtMs + 9_000, 'a backup'));
  await expect(
    storeInRotation(Buffer.concat([...backupParts(header, restoredStranger)]), rotation),
  ).rejects.toMatchObject({ code: 'refused' });

  const snapshot = captureRows(restoredState(state, header.createdAtMs, 'a backup'));
  const stored = await storeInRotation(Buffer.concat([...backupParts(header, snapshot)]), rotation);
  expect(inFolder().map((name) => join(folder, name))).toEqual([stored]);
});

it('after the restore of an older backup, --keep goes on, and spares the last file of the history that was left', async () => {
  const w = await RestoredWorld.start(['b1']);
  const spared: string[] = [];
  const store = async () => {
    await w.advance(2_000);
    return storeInRotation(await w.backup(), {
      folder,
      keep: 1,
      mode: 0o600,
      onSpared: (path) => spared.push(path),
    });
  };
  const older = await w.backup();
  await w.create('orders', 1);
  const last = await store();
  await w.restore(older);
  await store();
  const newest = await store();
  expect(inFolder().map((name) => join(folder, name))).toEqual([last, newest]);
  expect(spared).toEqual([last, last]);
});

it('no backup replaces a file of a newer release, which it cannot compare', async () => {
  const file = join(folder, 'cluster.backup');
  const good = await (await RestoredWorld.start(['b1'])).backup();
  const newer = Buffer.from(good.toString('latin1').replace(/\d+/, '99'), 'latin1');
  writeFileSync(file, newer);
  expect((await backup([file])).note).toContain('which a newer release wrote');
  expect(readFileSync(file).equals(newer)).toBe(true);
});

it("a newer release's backup is refused with newer_format, and replaces no other", async () => {
  const { header, state } = decodeBackup(await (await RestoredWorld.start(['b1'])).backup(), 'the file');
  const fileAt = (createdAtMs: number) =>
    Buffer.concat([...backupParts({ ...header, createdAtMs }, captureRows(state))]);
  const rotation = { folder, keep: 1, mode: 0o600 };
  const stored = await storeInRotation(fileAt(1_000), rotation);
  state.setClusterVersion(state.clusterVersion + 1);
  await expect(storeInRotation(fileAt(2_000), rotation)).rejects.toMatchObject({ code: 'newer_format' });
  expect(inFolder().map((name) => join(folder, name))).toEqual([stored]);
  writeFileSync(stored, fileAt(2_000));
  for (const args of [
    ['backup', 'verify', stored],
    ['restore', stored, '--data-dir', join(folder, 'node')],
  ])
    expect(await runCli(args)).toMatchObject({ code: 4, note: expect.stringContaining('(newer_format)') });
});

it('the last backup sorts last, whatever the clocks of the node and of the client say', async () => {
  const { header, state } = decodeBackup(await (await RestoredWorld.start(['b1'])).backup(), 'the file');
  const store = async (ofNode: string, ofClient: string) => {
    const parts = backupParts({ ...header, createdAtMs: Date.parse(ofNode) }, captureRows(state));
    const rotation = { folder, keep: 2, mode: 0o600, nowMs: Date.parse(ofClient) };
    const stored = await storeInRotation(Buffer.concat([...parts]), rotation);
    expect(stored).toBe(join(folder, inFolder().at(-1)!));
    return inFolder().at(-1);
  };
  expect(await store('2031-01-01', '2030-01-01')).toBe('20300101T000000Z.backup');
  expect(await store('1970-01-01', '2030-01-02')).toBe('20300102T000000Z.backup');
  expect(await store('2030-01-03', '2031-01-03')).toBe('20300103T000000Z.backup');
  expect(await store('2031-01-04', '2031-01-04')).toBe('20310104T000000Z.backup');
  expect(await store('2030-01-05', '2030-01-05')).toBe('20310104T000001Z.backup');
});

it('--keep goes on after a restore is repeated because the clock of the first was ahead', async () => {
  const { header, state } = decodeBackup(await (await RestoredWorld.start(['b1'])).backup(), 'the file');
  for (const aheadMs of [1e10, 9_000]) {
    const createdAtMs = header.createdAtMs + aheadMs;
    const parts = backupParts(
      { ...header, createdAtMs },
      captureRows(restoredState(state, createdAtMs, 'a backup')),
    );
    const stored = await storeInRotation(Buffer.concat([...parts]), { folder, keep: 2, mode: 0o600 });
    expect(stored).toBe(join(folder, inFolder().at(-1)!));
  }
});
