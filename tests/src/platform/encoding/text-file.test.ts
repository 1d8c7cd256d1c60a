import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { readPublicFile, readTokenFile } from '../../../../src/platform/disk/private-file.ts';
import { readTextFile } from '../../../../src/platform/encoding/text-file.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';

const directory = await temporaryDirectory();
afterAll(directory.remove);
const TEXT = 'site: a\nowner: Jürgen\n';

function saved(bytes: Uint8Array | string): string {
  const path = join(directory.path, 'file');
  writeFileSync(path, bytes, { mode: 0o600 });
  return path;
}

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['UTF-16LE with a mark', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
  ['UTF-16BE with a mark', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16()],
])('a file in %s is read', async (_encoding, bytes) => {
  expect(await readTextFile(saved(bytes))).toBe(TEXT);
  expect(readTokenFile(saved(bytes))).toBe(TEXT.trim());
});

test.each([
  ['is not UTF-8 (line 2 has another encoding', Buffer.from(TEXT, 'latin1')],
  ['is UTF-16 without a byte order mark: save it as UTF-8', Buffer.from(TEXT, 'utf16le')],
  ['is UTF-16 without a byte order mark: save it as UTF-8', Buffer.from(TEXT, 'utf16le').swap16()],
  ['begins as UTF-16, but is cut', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').subarray(0, -1)],
  ['in another encoding', Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0])],
  ['is compressed', gzipSync(TEXT)],
  ['is a workbook or a ZIP archive', Buffer.from('PK\x03\x04\x14\0\x06\0')],
  ['is a backup', Buffer.from('evenkeel-backup 1\n{}\n\0\u00ff', 'latin1')],
])('a file is refused if it %s', async (message, bytes) => {
  await expect(readTextFile(saved(bytes))).rejects.toThrow(message);
  expect(() => readTokenFile(saved(bytes))).toThrow(message);
});

test('a file that is too large or has no end is refused', async () => {
  await expect(readTextFile(saved(TEXT), 8)).rejects.toThrow('is too large: at most 8 B');
  await expect(readTextFile('/dev/urandom', 1_024)).rejects.toMatchObject({ code: 'limit_exceeded' });
  await expect(readTextFile('/dev/zero')).rejects.toThrow('has zero bytes');
  expect(() => readPublicFile('/dev/zero')).toThrow('is too large');
});
