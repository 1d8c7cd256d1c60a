import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { jsonInSlices, madeLater } from '../../../../src/platform/encoding/json-in-slices.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { MAX_ANSWER_BYTES } from '../../../../src/wire/rpc/limits/answer-memory.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

async function written(value: unknown): Promise<{ text: string; turns: number; longest: number }> {
  const clock = new VirtualClock();
  const pieces = jsonInSlices(value, clock, 2 ** 30);
  const turns = await clock.run();
  const all = (await pieces).pieces;
  return { text: all.join(''), turns, longest: Math.max(...all.map((piece) => piece.length)) };
}

test('jsonInSlices writes the same text as JSON.stringify, for parts of any size', async () => {
  const plain = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom(null, undefined, true, 0, -1.5, Number.NaN, '', 'ä"\\\u2028', '__proto__'),
      fc.array(tie('value'), { maxLength: 6 }),
      fc.dictionary(fc.string({ maxLength: 6 }), tie('value'), { maxKeys: 6 }),
      fc.array(fc.record({ id: fc.nat(), broker: fc.string() }), { minLength: 300, maxLength: 700 }),
    ),
  })).value;
  await fc.assert(
    fc.property(plain, async (value) => {
      const wrapped = { value };
      expect((await written(wrapped)).text).toBe(JSON.stringify(wrapped));
    }),
    { numRuns: 300 },
  );
});

test('jsonInSlices takes no turn for a short value, and one per slice for a long one', async () => {
  expect(await written({ items: [1, 2, 3] })).toMatchObject({ turns: 0 });
  const row = { shard: 'stream:orders/0', replicas: ['b1', 'b2', 'b3'], generation: 1, move: null };
  const rows = Array.from({ length: 20_000 }, () => row);
  const { turns, longest, text } = await written({ jsonrpc: '2.0', result: { items: rows } });
  expect(turns).toBeGreaterThanOrEqual(Math.floor(text.length / (160 * 1024)) - 1);
  expect(longest).toBeLessThan(48 * 1024);
  const levels = Object.fromEntries(
    Array.from({ length: 5_000 }, (_, n) => [`stream:s${n}`, { b1: 1, b2: 2 }]),
  );
  expect((await written({ levels })).longest).toBeLessThan(48 * 1024);
});

test('the longest answer has fewer pieces than the 16,384 fragments of a message that `ws` accepts', async () => {
  const clock = new VirtualClock();
  const text = jsonInSlices(Array(1_000_000).fill(0), clock, MAX_ANSWER_BYTES);
  await clock.run();
  const { pieces, bytes } = await text;
  expect(((pieces.length - 1) / bytes) * MAX_ANSWER_BYTES + 1).toBeLessThan(16_384);
});

test('jsonInSlices stops at its limit, counted in bytes of UTF-8', async () => {
  const clock = new VirtualClock();
  expect(await jsonInSlices({ a: 'é' }, clock, 10)).toEqual({ pieces: ['{"a":"é"}'], bytes: 10 });
  await expect(jsonInSlices({ a: 'é' }, clock, 9)).rejects.toThrow(EvenkeelError);
});

test('a value that is made later is made once, and in its own turn', async () => {
  const clock = new VirtualClock();
  const row = Array.from({ length: 50_000 }, (_, i) => i);
  let made = 0;
  const later = () => madeLater(() => (made++, row));
  const text = jsonInSlices({ rows: { a: later(), b: later() }, list: [later(), 1] }, clock, 2 ** 30);
  expect(made).toBe(1);
  await clock.run();
  expect((await text).pieces.join('')).toBe(JSON.stringify({ rows: { a: row, b: row }, list: [row, 1] }));
  expect(made).toBe(3);
});
