import { expect, onTestFinished, test, vi } from 'vitest';
import { parseDocument } from '../../../../src/platform/encoding/document.ts';
import { yamlPackage } from '../../../../src/platform/encoding/yaml.ts';

test.each([
  ['JSON', 'f', '{"a": [1]}'],
  ['YAML, whatever the name says', 'f.json', '# note\n---\na:\n- 1\n---\n'],
  ['YAML in flow style', 'f', '{a: [1]}'],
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
  ['f:1: a list or map has more than 100000 items', `a: [${'0,'.repeat(200_000)}]`],
  ['f:3: a second document', 'a: 1\n---\na: 2\n'],
  ['f, line 1: values are nested more than 64 deep', '['.repeat(100_000)],
  ['f:1: values are nested more than 64 deep', '- '.repeat(100_000)],
  ['f, line 1: a list or object has more than 2000000 items', `{"a": [${'0,'.repeat(2_000_000)}`],
  ['f:1: too much YAML', 'y\n'.repeat(5_000_000)],
  ['Excessive alias count', ['k0: &k0 x', ...TENFOLD].join('\n')],
])('a document is refused with %s', (message, text) => {
  expect(() => parseDocument(text, 'f')).toThrow(message);
});

test.each([
  ['  ', '\n'],
  ['', '\r\n'],
])('YAML beyond the limit of the parser is read in slices, with the indentation %j', (indent, end) => {
  const rows = Array.from({ length: 900 }, (_, n) => ({ n, list: ['x'.repeat(10_000)] }));
  const items = rows.map(({ n, list }) => `${indent}- n: ${n}\n${indent}  list:\n${indent}  - ${list[0]}\n`);
  const text = `---\na: 1\nrows: # all\n${items.join('')}"z":\n  b:\n  - 2\n`.replaceAll('\n', end);
  expect(parseDocument(text, 'f')).toEqual({ a: 1, rows, z: { b: [2] } });
  expect(() => parseDocument(text.replace('n: 100', 'n: a: b'), 'f')).toThrow('f:304: not valid YAML');
  expect(() => parseDocument(`${text}a: 2`, 'f')).toThrow('f:2707: an object has the key "a" twice');
});

test.each(['a: [,,,]', 'a: &x &x &x &x 1'])('the mistakes of %s cost no stack traces', (text) => {
  const { prototype } = yamlPackage().Composer;
  const compose = Reflect.get(prototype, 'compose');
  const stacks: string[] = [];
  const spy = vi.spyOn(prototype, 'compose').mockImplementation(function* (...args) {
    for (const document of compose.apply(this, args)) {
      stacks.push(...document.errors.map(({ stack }) => stack));
      yield document;
    }
  });
  onTestFinished(() => spy.mockRestore());
  expect(() => parseDocument(text, 'f')).toThrow('f:1: not valid YAML');
  expect(stacks.map((stack) => stack.includes('\n'))).toEqual([false, false, false]);
  expect(new Error('later').stack).toContain('\n');
});
