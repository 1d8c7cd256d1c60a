import { expect, it } from 'vitest';
import { noQuota } from '../../../../../src/access/quota.ts';
import {
  AnswerMemory,
  joined,
  MAX_OUTBOUND_BYTES,
  textOf,
} from '../../../../../src/wire/rpc/limits/answer-memory.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';

const SMALL_BYTES = 16 * 1024;
const ofBytes = (bytes: number): string => 'x'.repeat(bytes - 2);

function withUnread(bytes: number): AnswerMemory {
  const answers = new AnswerMemory(new VirtualClock());
  answers.keep({ pieces: [], bytes });
  return answers;
}

it('a long answer may fill the memory for answers to the last byte', async () => {
  const answers = withUnread(MAX_OUTBOUND_BYTES - 20_000);
  await expect(answers.write(ofBytes(20_001))).rejects.toMatchObject({ code: 'overloaded' });
  expect(answers.isFull).toBe(false);
  await answers.write(ofBytes(20_000));
  expect(answers.isFull).toBe(true);
});

it('an answer of up to 16 KiB is sent by a full node and in a full batch', async () => {
  const full = withUnread(MAX_OUTBOUND_BYTES);
  expect((await full.write(ofBytes(SMALL_BYTES), 0)).bytes).toBe(SMALL_BYTES);
  await expect(full.write(ofBytes(SMALL_BYTES + 1))).rejects.toMatchObject({ code: 'overloaded' });
  await expect(withUnread(0).write(ofBytes(SMALL_BYTES + 1), 0)).rejects.toMatchObject({
    code: 'limit_exceeded',
  });
});

it('only an answer above 16 KiB counts against its principal, until it is read', async () => {
  let unread = 0;
  const take = (_what: string, bytes = 1) => ((unread += bytes), () => void (unread -= bytes));
  const write = (bytes: number) => withUnread(0).write(ofBytes(bytes), undefined, { ...noQuota(), take });
  await write(SMALL_BYTES);
  const long = await write(SMALL_BYTES + 1);
  expect(unread).toBe(SMALL_BYTES + 1);
  long.release();
  expect(unread).toBe(0);
});

it.each([[[]], [['é']], [['é', 1, null]]])(
  'the joined answers %j know their bytes and are freed together',
  (values) => {
    const answers = withUnread(0);
    const replies = values.map((value) => answers.keep(textOf(value)));
    const whole = joined('["ü",[', replies, ',', ']]');
    const text = JSON.stringify(['ü', values]);
    expect([whole.pieces.join(''), whole.bytes]).toEqual([text, Buffer.byteLength(text)]);
    whole.release();
    expect(answers.bytes).toBe(0);
  },
);
