import { expect, it } from 'vitest';
import { parseDocument } from '../../../../src/platform/encoding/document.ts';

it.each(['```json\n{"a": 1}\n```', '\r\n```\r\na: 1\r\n```\r\n\r\n', '~~~ yaml\na: 1\n~~~\n'])(
  'reads the fenced file %j',
  (text) => expect(parseDocument(text, 'f')).toEqual({ a: 1 }),
);

it('counts the fence in the line of an error', () => {
  expect(() => parseDocument('```\na: 1\na: 2\n```', 'f')).toThrow('f:3');
});

it('leaves a fence inside a value, and refuses a paste that is cut before its last fence', () => {
  expect(parseDocument('a: |\n  ```\n  b\n  ```\n', 'f')).toEqual({ a: '```\nb\n```\n' });
  expect(() => parseDocument('```\na: 1\n', 'f')).toThrow('not valid YAML');
});
