import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { LogDestination, MAX_UNREAD_LOG_BYTES } from '../../../../src/platform/logging/destination.ts';

test('lines that cannot be written are counted, and the next one starts on a line of its own', () => {
  const stream = new PassThrough();
  const seen = [];
  let failure = new Error('ENOSPC');
  stream.write = (text, done) => {
    if (failure === null) seen.push(text);
    else stream.emit('error', failure);
    done(failure);
  };
  const destination = new LogDestination(stream);
  destination.onRecovered = (lost) => seen.push(lost);
  for (const line of ['a\n', 'b\n']) destination.write(line);
  failure = null;
  for (const line of ['c\n', 'd\n']) destination.write(line);
  expect(seen).toEqual(['\nc\n', 2, 'd\n']);
});

test('lines wait for a stalled reader up to a limit, and the rest are counted', async () => {
  const stream = new PassThrough();
  const destination = new LogDestination(stream);
  const lost = new Promise((resolve) => (destination.onRecovered = resolve));
  for (let count = 0; count < 10; count += 1) destination.write('x'.repeat(MAX_UNREAD_LOG_BYTES / 2));
  stream.resume();
  expect(await lost).toBe(7);
});
