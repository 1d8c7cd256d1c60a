import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { parseJsonFile } from '../../../../src/platform/encoding/json-file.ts';
import { parseStrictJson } from '../../../../src/platform/encoding/strict-json.ts';

test('parseStrictJson reads what JSON.stringify writes', async () => {
  await fc.assert(
    fc.property(fc.json({ noUnicodeString: false }), (json) => {
      fc.pre(!json.includes('__proto__'));
      expect(parseStrictJson(json, 'it')).toEqual(JSON.parse(json));
      expect(parseJsonFile(json, 'it')).toEqual(JSON.parse(json));
    }),
  );
});

test('a text frame may begin with a byte order mark', () => {
  expect(parseStrictJson('\uFEFF{"a": 1}', 'the frame')).toEqual({ a: 1 });
});

test.each([
  ['{"a": 1, "a": 2}', 'the file, line 1: an object has the key "a" twice: leave one out'],
  ['{"a": [{"x": {"b": 1,\n"c": "{,", "b": 2}}]}', 'line 2: an object has the key "b" twice'],
  ['{"a": 1, "\\u0061": 2}', 'twice'],
  ['{"a": "\\\\", "a": {"b": ":", "c": "\\":"}}', 'the key "a" twice'],
  ['[{"__proto__": {}}]', 'the key "__proto__" which is not allowed'],
  ['{"labels": {"__proto__": "x"}}', 'the key "__proto__" which is not allowed'],
  ['{"a": ', 'the file is not JSON: line 1, column 7: it ends too early'],
  ['{\n  "a": 1,\n}', 'line 3, column 1: remove the comma before "}"'],
  ['{"a": ["],", true,\n ]}', 'line 2, column 2: remove the comma before "]"'],
  ['{"a": 1\n "b": 2}', "line 2, column 2: expected ',' or a closing bracket"],
  ['{"a": [],\n"b": True}', 'line 2, column 6: expected a value'],
  ['{"a": -1.5e3,\n"b": }', 'line 2, column 6: expected a value'],
  ['{\n// no\n}', 'line 2, column 1: JSON has no comments'],
  ['{"a": “b”}', 'line 1, column 7: write text in straight double quotes'],
  ['{"a": "C:\\x"}', 'line 1, column 7: bad escaped character in this text'],
  ['{}\n{}', 'line 2, column 1: unexpected text after the value'],
])('parseStrictJson refuses %s', (text, message) => {
  expect(() => parseStrictJson(text, 'the file')).toThrow(EvenkeelError);
  expect(() => parseStrictJson(text, 'the file')).toThrow(message);
});

test('a damaged text is either JSON or gets an error with a code', async () => {
  const signs = fc.constantFrom(...'{}[]",:\\/-+.0 1eEu\t\n\v\u2028\uFEFF'.split(''), '');
  await fc.assert(
    fc.property(fc.json({ maxDepth: 2 }), fc.nat(), signs, (json, place, sign) => {
      const at = place % json.length;
      try {
        parseStrictJson(json.slice(0, at) + sign + json.slice(at + 1), 'it');
      } catch (error) {
        expect(error).toBeInstanceOf(EvenkeelError);
      }
    }),
    { numRuns: 3_000 },
  );
});

test('parseStrictJson accepts the same key in different objects and as a value', () => {
  const text = '{"a": {"a": "a"}, "b": [{"a": 1}, {"a": 2}, "a", "a"]}';
  expect(parseStrictJson(text, 'it')).toEqual({ a: { a: 'a' }, b: [{ a: 1 }, { a: 2 }, 'a', 'a'] });
});
