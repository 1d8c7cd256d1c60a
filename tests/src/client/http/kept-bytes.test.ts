import { expect, it, onTestFinished } from 'vitest';
import { KeptBytes, MAX_TOTAL_BYTES } from '../../../../src/client/http/kept-bytes.ts';

const MEBIBYTE = Buffer.alloc(1024 * 1024);
const FITTING = MAX_TOTAL_BYTES / MEBIBYTE.length;

function upload(mebibytes = 1): KeptBytes {
  const kept = new KeptBytes(mebibytes * MEBIBYTE.length);
  onTestFinished(() => kept.drop());
  kept.setDroppable(true);
  for (let n = 0; n < mebibytes; n++) kept.add(MEBIBYTE);
  return kept;
}

it('stalled uploads keep a bounded number of bytes, and never crowd a new one out', () => {
  const areKept = Array.from({ length: 2 * FITTING }, () => upload()).map(({ bytes }) => bytes !== null);
  expect(areKept).toEqual(areKept.map((_, at) => at >= FITTING - 1));
});

it('bytes stay while another attempt counts on them', () => {
  const refused = upload();
  refused.setDroppable(false);
  for (let n = 0; n < 2 * FITTING; n++) upload();
  expect(refused.bytes?.length).toBe(MEBIBYTE.length);
});

it('uploads that have ended take no room', () => {
  const slow = upload();
  for (let n = 0; n < 2 * FITTING; n++) upload().drop();
  expect(slow.bytes?.length).toBe(MEBIBYTE.length);
});

it('one upload may keep more than the total, if its own limit says so', () =>
  expect(upload(FITTING + 2).bytes?.length).toBe(MAX_TOTAL_BYTES + 2 * MEBIBYTE.length));
