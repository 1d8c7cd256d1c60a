import { expect, it } from 'vitest';
import { parseResourceFile } from '../../../../src/cluster-file/resource-file.ts';
import { readLoads } from '../../../../src/kafka/input/loads.ts';
import { parseDocument } from '../../../../src/platform/encoding/document.ts';

it.each([
  '```json\n{"a": 1}\n```',
  '\r\n```\r\na: 1\r\n```\r\n\r\n',
  '~~~ yaml\na: 1\n~~~\n',
  '```\na: 1\n',
  'Here it is:\n\n```yaml\na: 1\n```\n',
])('refuses the fenced file %j, and names the fence', (text) => {
  for (const read of [parseDocument, parseResourceFile, readLoads])
    expect(() => read(text, 'f')).toThrow('f is in a Markdown code block: remove the lines with');
});

it('leaves a fence inside a value', () => {
  expect(parseDocument('a: |\n  ```\n  b\n  ```\n', 'f')).toEqual({ a: '```\nb\n```\n' });
});
