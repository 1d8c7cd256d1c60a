import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../../../sim/world/random.ts';
import { postgresStore } from '../../../../src/client/postgres/index.ts';
import { UnkindDatabase } from '../../../support/fakes/unkind-database.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

/** Runs an edit on a stored document, and returns its error and what is stored afterwards. */
async function change(json, edit) {
  const clock = new VirtualClock({ thorough: true });
  const database = new UnkindDatabase(clock, new SimRandom(1, 'store'));
  database.rows.set('k', { json, alarm: null, version: 'first' });
  const owned = { resource: 'carts', shard: 0, epoch: 1, sure: true, signal: new AbortController().signal };
  const state = postgresStore(database, { clock, groupCommit: true }).onActivate(owned);
  let error;
  state.change('k', edit).then(
    () => (error = null),
    (thrown) => (error = thrown),
  );
  for (let n = 0; n < 100; n++) if (error === undefined) await clock.advance(200);
  return { error, json: database.rows.get('k')?.json };
}

const refusal = (path) => ({ code: 'invalid_argument', data: { reason: 'bad_value', path } });
const circle = {};
circle.self = circle;

describe('a change', () => {
  it.for([
    [new Set([1]), ''],
    [new Map(), ''],
    [Promise.resolve(1), ''],
    [NaN, ''],
    [-Infinity, ''],
    [1n, ''],
    [new Uint8Array(1), ''],
    [new Error('no'), ''],
    [new Date(NaN), ''],
    [() => {}, ''],
    [Symbol('s'), ''],
    ['🍵'.slice(0, 1), ''],
    [{ 'a\0': 1 }, '["a\\u0000"]'],
    [[1, undefined], '[1]'],
    [Object.assign([], { 2: 1 }), '[0]'],
    [Object.assign([], { ann: 1 }), ''],
    [{ toJSON: () => ({ 'a b': NaN }) }, '["a b"]'],
    [circle, '.self'],
  ])('is rejected with the path of a value that would be altered: %o', async ([value, rest]) => {
    expect(await change('{}', (cart) => void (cart.items = [value]))).toMatchObject({
      error: refusal(`$.items[0]${rest as string}`),
      json: '{}',
    });
  });

  it('stores values with toJSON and objects of any realm, and leaves undefined properties out', async () => {
    const values = { at: new Date(0), left: undefined, bare: Object.create(null), text: '\\ud83c 🍵' };
    const edit = (cart) => void Object.assign(cart, values, { other: runInNewContext('({ a: [1] })') });
    expect(await change('{}', edit)).toEqual({
      error: null,
      json: '{"at":"1970-01-01T00:00:00.000Z","bare":{},"text":"\\\\ud83c 🍵","other":{"a":[1]}}',
    });
  });

  it.for(['9007199254740993', '-0.12345678901234567890'])(
    'keeps the digits of the number %s of another program',
    async (number) => {
      expect(await change(`{"ids": [1, ${number}]}`, (cart) => cart.ids.shift())).toEqual({
        error: null,
        json: `{"ids":[${number}]}`,
      });
    },
  );

  it.for(['1e400', '1e-400'])(
    'does not round the number %s of another program, but may replace it',
    async (number) => {
      const json = `{"ids": [1, ${number}]}`;
      expect(await change(json, (cart) => cart.ids.shift())).toMatchObject({
        error: refusal('$.ids[0]'),
        json,
      });
      expect(await change(json, (cart) => (cart.ids[1] = 2))).toEqual({ error: null, json: '{"ids":[1,2]}' });
    },
  );

  it('keeps numbers that are only spelt differently, and any text that is already stored', async () => {
    const json = '[1.500000000000000000, 1000000000000000000000, 0.0, "\\"9007199254740993", "\\u0000"]';
    expect(await change(json, () => {})).toEqual({
      error: null,
      json: '[1.5,1e+21,0,"\\"9007199254740993","\\u0000"]',
    });
  });
});
