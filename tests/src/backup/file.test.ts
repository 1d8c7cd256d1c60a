import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { decodeBackup } from '../../../src/backup/index.ts';
import { writeWholeFile } from '../../../src/platform/disk/whole-file.ts';
import { resource } from '../../support/rows.ts';
import { RestoredWorld } from './restored-world.ts';

let w: RestoredWorld;
let file: Buffer;
const directory = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
beforeAll(async () => {
  w = await RestoredWorld.start(['b1']);
  await w.create('orders', 2);
  file = await w.backup();
});
afterAll(() => rmSync(directory, { recursive: true }));

function codeOf(bytes: Buffer): string {
  try {
    decodeBackup(bytes, 'the file');
    return 'accepted';
  } catch (error) {
    return (error as { code: string }).code;
  }
}

describe('a backup', () => {
  it('has the state of its beginning, whatever is applied while it is read', async () => {
    const ask = w.node.askMember.bind(w.node);
    const { stateHash } = w.state;
    const { backupId } = await w.outcome(ask('n1', 'backup.begin', {}, 1_000));
    await w.write({ type: 'createResource', resource: resource('later', 1) });
    const read = (chunk: number) => w.outcome(ask('n1', 'backup.read', { backupId, chunk }, 1_000));
    const { data } = await read(0);
    expect(decodeBackup(Buffer.from(data, 'base64'), 'the file').state.stateHash).toBe(stateHash);
    expect(await read(0)).toEqual({ data, done: true });
    await expect(read(2)).rejects.toMatchObject({ code: 'invalid_argument' });
    expect(w.node.activity.lastBackupAtMs).toBeGreaterThan(0);
    await w.advance(61_000);
    await expect(read(0)).rejects.toMatchObject({ code: 'not_found' });
  });

  it('counts only once a client that has promised to confirm it does so', async () => {
    const ask = w.node.askMember.bind(w.node);
    w.node.activity.lastBackupAtMs = 0;
    const { backupId } = await w.outcome(ask('n1', 'backup.begin', { willConfirm: true }, 1_000));
    const confirm = () => w.outcome(ask('n1', 'backup.confirm', { backupId }, 1_000));
    await expect(confirm()).rejects.toMatchObject({ code: 'not_found' });
    await w.outcome(ask('n1', 'backup.read', { backupId, chunk: 0 }, 1_000));
    await w.advance(61_000);
    expect(w.node.activity.lastBackupAtMs).toBe(0);
    await confirm();
    expect(w.node.activity.lastBackupAtMs).toBeGreaterThan(0);
  });

  it('is refused if it is cut anywhere', () => {
    const codes = Array.from(file, (_, length) => codeOf(file.subarray(0, length)));
    expect(new Set(codes)).toEqual(new Set(['corrupt']));
  });

  it('is refused if any byte has changed', () => {
    const codes = Array.from(file, (byte, at) => codeOf(Buffer.from(file).fill(byte ^ 1, at, at + 1)));
    expect(new Set(codes)).toEqual(new Set(['invalid_argument', 'corrupt']));
  });

  it('is told from a newer format, an export and a compressed file', () => {
    expect(codeOf(Buffer.from('evenkeel-backup 2\nanything'))).toBe('newer_format');
    expect(() => decodeBackup(Buffer.from('{"version":1}'), 'f')).toThrow('`evenkeel import`');
    expect(() => decodeBackup(gzipSync(file), 'f')).toThrow('gunzip');
  });

  it('replaces an earlier file only once it is whole', async () => {
    const path = join(directory, 'cluster.backup');
    writeFileSync(path, 'earlier');
    function* failing() {
      yield file;
      throw new Error('the node has gone');
    }
    await expect(writeWholeFile(path, failing())).rejects.toThrow('the node has gone');
    expect([readdirSync(directory), readFileSync(path, 'utf8')]).toEqual([['cluster.backup'], 'earlier']);
    await writeWholeFile(path, [file], 0o600);
    expect([readFileSync(path), statSync(path).mode & 0o777]).toEqual([file, 0o600]);
  });
});
