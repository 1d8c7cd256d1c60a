import { expect, test } from 'vitest';
import { bytesText, parseBytes } from '../../../../src/platform/text/byte-sizes.ts';

test.each([
  [0, '0 B'],
  [1_023, '1023 B'],
  [1_536, '1.5 KiB'],
  [512 * 2 ** 20, '512 MiB'],
  [2 ** 51, '2048 TiB'],
])('%d bytes are %s', (bytes, text) => {
  expect(bytesText(bytes)).toBe(text);
});

test.each([
  ['0', 0],
  ['17', 17],
  ['17B', 17],
  ['512MiB', 512 * 2 ** 20],
  ['2TiB', 2 ** 41],
  ['', null],
  ['MiB', null],
  ['-1', null],
  ['1.5GiB', 1.5 * 2 ** 30],
  ['2 GiB', 2 ** 31],
  ['1Gi', 2 ** 30],
  ['512mib', 2 ** 29],
  ['2GB', 2e9],
  ['500M', 5e8],
  ['1.5', null],
  ['1,5GB', null],
  ['2iB', null],
  ['999999999999999TiB', null],
])('"%s" is %s', (text, bytes) => {
  expect(parseBytes(text)).toBe(bytes);
});
