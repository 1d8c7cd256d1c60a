import { EventEmitter } from 'node:events';
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import {
  ALL_RECORDED_BYTES,
  bodyAsSent,
  MAX_RECORDED_BYTES,
  record,
} from '../../../../src/client/http/as-sent.ts';

const LONGEST = Buffer.alloc(MAX_RECORDED_BYTES);

function receive(body: Buffer) {
  const request = Object.assign(new Readable(), { headers: { 'content-length': body.length } });
  const response = new EventEmitter();
  record(request, response);
  request.push(body);
  request.push(null);
  return { isRecorded: bodyAsSent(request) !== 'too long', close: () => response.emit('close') };
}

it('records only short bodies while all recordings together are at their limit', () => {
  const open = Array.from({ length: ALL_RECORDED_BYTES.most / MAX_RECORDED_BYTES }, () => receive(LONGEST));
  expect(open.every(({ isRecorded }) => isRecorded)).toBe(true);
  expect([receive(LONGEST).isRecorded, receive(Buffer.alloc(1_000)).isRecorded]).toEqual([false, true]);
  for (const { close } of open) close();
  expect(receive(LONGEST).isRecorded).toBe(true);
});
