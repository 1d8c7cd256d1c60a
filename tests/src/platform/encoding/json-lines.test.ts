import { expect, it } from 'vitest';
import { parseDocument, parseDocuments } from '../../../../src/platform/encoding/document.ts';
import { parseYaml } from '../../../../src/platform/encoding/yaml.ts';

const VALUE = { version: 1, resources: [{ name: 'a', labels: { name: 'x' } }, 7, [null], { name: 'b' }] };
const PRETTY = JSON.stringify(VALUE, null, 2);
const PATHS = [
  [],
  ['version'],
  ['missing'],
  ['resources'],
  ['resources', 0, 'labels', 'name'],
  ['resources', 0, 'shards'],
  ['resources', 1],
  ['resources', 2, 0],
  ['resources', 3, 'name'],
  ['resources', 9],
];

it.each([
  ['one line', JSON.stringify(VALUE)],
  ['indented lines', PRETTY],
  ['blank lines first, from Windows', `\n\n${PRETTY}`.replaceAll('\n', '\r\n')],
  ['values below their keys', PRETTY.replaceAll(': ', ':\n  ')],
])('JSON in %s has the value and the lines that YAML gives it', (_form, text) => {
  const [json, yaml] = [parseDocuments, parseYaml].map((parse) =>
    parse(text, 'f').map(({ value, placeOf }) => ({ value, places: PATHS.map(placeOf) })),
  );
  expect(json).toEqual(yaml);
});

it('valid JSON does not go through the YAML parser, which refuses this key', () => {
  const text = '{"[object Object]": 1}';
  expect(() => parseYaml(text, 'f')).toThrow('not valid YAML');
  expect(parseDocuments(text, 'f')[0]?.value).toEqual(JSON.parse(text));
  expect(parseDocument(text, 'f.yaml')).toEqual(JSON.parse(text));
});

it('a repeated key in JSON is refused with its line', () => {
  expect(() => parseDocuments('{"a": 1,\n"a": 2}', 'f')).toThrow(/^f:2: .* the key "a" twice/);
});
