import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { decodeError, encodeError } from '../../../../src/client/calls/messages.ts';
import { decodeValue, encodeValue } from '../../../../src/client/calls/values.ts';

class Line {
  count = 2;
  get total() {
    return this.count * 5;
  }
}
class Money {
  #cents = 5;
  get cents() {
    return this.#cents;
  }
}
class Secret {
  #text = 'a';
  reveal() {
    return this.#text;
  }
}
// oxlint-disable-next-line typescript/no-extraneous-class -- a message may be an instance without members
class Ping {}
class Result {
  rowCount = 1;
  types = { parse() {} };
}
class Tags extends Set {
  owner = 'ann';
}
const [circle, shared] = [{ next: {} }, { n: 1 }];
circle.next = circle;

it.each<[string, unknown]>([
  ['a Set', new Set([1])],
  ['a Map', new Map([[1, 2]])],
  ['a Set with a field', new Tags()],
  ['a Map of another realm', runInNewContext('new Map([[1, 2]])')],
  ['a typed array', new Uint8Array(2)],
  ['an ArrayBuffer', new ArrayBuffer(2)],
  ['a RegExp', /a/],
  ['an Error with a code', Object.assign(new Error('lost'), { code: 1 })],
  ['a promise', Promise.resolve(1)],
  ['an iterator', [1].values()],
  ['URLSearchParams', new URLSearchParams('a=1')],
  ['an instance with only private fields', new Money()],
  ['an instance whose methods hide its fields', new Secret()],
  ['NaN', NaN],
  ['a boxed NaN', Object(NaN)],
  ['Infinity', -Infinity],
  ['a BigInt', 1n],
  ['an invalid Date', new Date(NaN)],
  ['a symbol', Symbol('a')],
  ['a circle', circle],
  ['an array with a named property', Object.assign([1], { total: 1 })],
  ['a Set that toJSON returns', { toJSON: () => new Set() }],
])('a call refuses %s, wherever it is', (_, value) => {
  for (const [whole, path] of [
    [value, '$'],
    [{ items: [0, Object.assign(new Line(), { value })] }, '$.items[1].value'],
  ] as const)
    expect(() => encodeValue(whole, 'it')).toThrow(`it is not a JSON value: ${path}`);
});

it.each<[string, unknown, unknown]>([
  ['a Date', new Date(0), '1970-01-01T00:00:00.000Z'],
  ['undefined', undefined, undefined],
  ['undefined inside', { none: undefined, list: [undefined] }, { list: [null] }],
  ['an instance with plain fields', new Line(), { count: 2 }],
  ["a driver's result, which has functions", new Result(), { rowCount: 1, types: {} }],
  ['an instance without fields', new Ping(), {}],
  ['an object without a prototype', Object.assign(Object.create(null), { n: 1 }), { n: 1 }],
  ['any text', { '\0\ud800': '\udc00\0' }, { '\0\ud800': '\udc00\0' }],
  ['boxed values', [Object(1), Object('a'), Object(false)], [1, 'a', false]],
  ['a Set with toJSON', Object.assign(new Set([1]), { toJSON: () => [1] }), [1]],
  ['one object twice', [shared, shared], [{ n: 1 }, { n: 1 }]],
])('a call delivers %s', (_, value, arrived) => {
  expect(decodeValue(encodeValue(value, 'it'))).toStrictEqual(arrived);
});

it("an error's data keeps the fields that JSON can carry", () => {
  const error = Object.assign(new Error('no'), {
    data: { has: 3, tags: new Set([1]), quota: { used: 5, limit: NaN }, circle },
  });
  expect(Reflect.get(decodeError(encodeError(error)), 'data')).toStrictEqual({
    has: 3,
    quota: { used: 5 },
    circle: {},
  });
});

it("an error's data may be a web of objects, and shows nothing of an instance that cannot be sent", () => {
  const users = Array.from({ length: 30 }, (_, id) => ({ id, friends: [] as unknown[] }));
  for (const user of users) user.friends.push(...users);
  const request = Object.assign(new Line(), { token: 'secret', sockets: new Set() });
  const json = encodeError(Object.assign(new Error('no'), { data: { users, request } }));
  expect([json.includes('"id":29'), json.includes('secret')]).toEqual([true, false]);
});

it('a call refuses a function outside an instance', () => {
  for (const value of [() => {}, { done() {} }, [new Result(), () => {}]])
    expect(() => encodeValue(value, 'it')).toThrow('is a function');
});
