import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readTokenFile } from '../../../../src/platform/disk/private-file.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';

it('the group of a token file may read it, but not write it, and others have no access', async () => {
  const directory = await temporaryDirectory();
  onTestFinished(directory.remove);
  const path = join(directory.path, 'token');
  writeFileSync(path, 'a.b.c\n');
  chmodSync(path, 0o640);
  expect(readTokenFile(path)).toBe('a.b.c');
  for (const mode of [0o660, 0o644]) {
    chmodSync(path, mode);
    expect(() => readTokenFile(path)).toThrow('other users have access');
  }
});

it('a token from a secret of Kubernetes is refused with advice that works on a read-only mount', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  mkdirSync(join(path, '..2027_01_04_12_00_00.1'));
  symlinkSync('..2027_01_04_12_00_00.1', join(path, '..data'));
  symlinkSync('..data/token', join(path, 'token'));
  writeFileSync(join(path, '..data/token'), 'a.b.c');
  chmodSync(join(path, 'token'), 0o644);
  expect(() => readTokenFile(join(path, 'token'))).toThrow('`defaultMode: 0440`');
});
