import { expect, test } from 'vitest';
import { parseDocument } from '../../../../src/platform/encoding/document.ts';

test.each([
  ['JSON', 'f', '{"a": [1]}'],
  ['YAML, whatever the name says', 'f.json', '# note\n---\na:\n- 1\n---\n'],
  ['YAML in flow style', 'f', '{a: [1]}'],
  ['YAML with a closing bracket below its key', 'f', 'a: [\n  1,\n]\n'],
  ['JSON after a byte order mark', 'f', '\uFEFF{"a": [1]}'],
  ['YAML that begins like JSON', 'f.yml', '{"a": [1], # note\n}'],
])('a document may be %s', (_form, name, text) => {
  expect(parseDocument(text, name)).toEqual({ a: [1] });
});

const TENFOLD = Array.from({ length: 9 }, (_, i) => `k${i + 1}: &k${i + 1} [${`*k${i},`.repeat(10)}]`);

test.each([
  ['f is empty', ' \n# nothing\n'],
  ['f is not JSON: line 2, column 1', '{"a": 1,\n}'],
  ['f:2: not valid YAML', 'a: 1\nb: c: d\n'],
  ['replace the no-break space', 'a:\u00A01\nb: 2\n'],
  ['replace the no-break space', '{"a":\u00A01}'],
  ['f:1: a list or map has more than 2000000 items', `a: [${'0,'.repeat(2_000_001)}]`],
  ['f:3: a second document', 'a: 1\n---\na: 2\n'],
  ['f, line 1: values are nested more than 64 deep', '['.repeat(100_000)],
  ['f:1: values are nested more than 64 deep', '- '.repeat(100_000)],
  ['f, line 1: a list or object has more than 2000000 items', `{"a": [${'0,'.repeat(2_000_000)}`],
  ['f:1: not valid YAML', `a: [${','.repeat(1_000_000)}]`],
  ['f:1: not valid YAML', 'a: &x &x &x &x 1'],
  ['f:2: not valid YAML: a key must be text', 'a: 1\n[b]: 2'],
  ['f:1: the aliases stand for more than 1000000 values', 'a: &a [*a]'],
  ['f:7: the aliases stand for more than 1000000 values', ['k0: &k0 x', ...TENFOLD].join('\n')],
])('a document is refused with %s', (message, text) => {
  expect(() => parseDocument(text, 'f')).toThrow(message);
});

test.each([
  ['  ', '\n'],
  ['', '\r\n'],
])('YAML of 9 MB is read, with the indentation %j', (indent, end) => {
  const rows = Array.from({ length: 900 }, (_, n) => ({ n, list: ['x'.repeat(10_000)] }));
  const items = rows.map(({ n, list }) => `${indent}- n: ${n}\n${indent}  list:\n${indent}  - ${list[0]}\n`);
  const text = `---\na: &one 1\nrows: # all\n${items.join('')}"z":\n  b:\n  - *one\n`.replaceAll('\n', end);
  expect(parseDocument(text, 'f')).toEqual({ a: 1, rows, z: { b: [1] } });
  expect(() => parseDocument(text.replace('n: 100', 'n: a: b'), 'f')).toThrow('f:304: not valid YAML');
  expect(() => parseDocument(`${text}a: 2`, 'f')).toThrow(
    'f:2707: not valid YAML: an object has the key "a" twice',
  );
});

test('each of 10,000 items may merge an anchor', () => {
  const text = `base: &base { a: 1, b: 2, c: [3] }\nrows:\n${'- <<: *base\n  b: 4\n'.repeat(10_000)}`;
  const { rows } = parseDocument(text, 'f') as { rows: unknown[] };
  expect(rows).toEqual(Array.from({ length: 10_000 }, () => ({ a: 1, b: 4, c: [3] })));
});

test('YAML keeps keys as they are typed, and reads no dates', () => {
  const text = '1.10: 1.10\n1.1 : 2026-01-01\nnull: [id: 1, id: 2]\n007:\n  - 0x1F: no\n';
  expect(parseDocument(text, 'f')).toEqual({
    '1.10': 1.1,
    '1.1': '2026-01-01',
    null: [{ id: 1 }, { id: 2 }],
    '007': [{ '0x1F': 'no' }],
  });
});
