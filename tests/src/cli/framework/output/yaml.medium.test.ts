import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { toYaml, yamlInPieces } from '../../../../../src/cli/framework/output/yaml.ts';

describe('toYaml', () => {
  it('a value has the expected YAML form', () => {
    const value = {
      revision: 3,
      items: [{ shard: 'stream:a/0', inSync: ['b1'], move: null, labels: {} }, []],
      empty: [],
      yes: true,
      word: 'true',
    };
    expect(toYaml(value)).toBe(
      [
        'revision: 3',
        'items:',
        '  - shard: "stream:a/0"',
        '    inSync:',
        '      - b1',
        '    move: null',
        '    labels: {}',
        '  - []',
        'empty: []',
        '"yes": true',
        'word: "true"',
        '',
      ].join('\n'),
    );
  });

  it('another parser reads the same value back', async () => {
    const value = fc.jsonValue({ maxDepth: 4 }).map((any) => JSON.parse(JSON.stringify(any)) as unknown);
    await fc.assert(
      fc.property(value, (any) => {
        expect(parse(toYaml(any))).toEqual(any);
        expect(parse(toYaml(any), { version: '1.1' })).toEqual(any);
      }),
      { numRuns: 500 },
    );
  });

  it.each([
    'null',
    'Yes',
    'off',
    '~',
    '1',
    '1e3',
    '0x1',
    '.5',
    '-',
    '- a',
    'a: b',
    '#',
    '',
    ' a',
    'a\nb',
    '2001-01-01',
    'E0',
    '1:30',
    '1_000',
    '<<',
    '=',
  ])('the string %j stays a string', (text) => {
    expect(parse(toYaml([text]))).toEqual([text]);
    expect(parse(toYaml({ [text]: text }))).toEqual({ [text]: text });
    expect(parse(toYaml({ [text]: text }), { version: '1.1' })).toEqual({ [text]: text });
  });

  it('escapes the line breaks of YAML 1.1, and gives an exponent the dot that it needs', () => {
    expect(toYaml(['a\u0085\u2028b', 1e-7])).toBe('- "a\\N\\Lb"\n- 1.e-7\n');
  });

  it('pieces add up to the same text', () => {
    const shared = ['b1'];
    const value = {
      a: 1,
      none: undefined,
      rows: Array.from({ length: 2_001 }, (_, n) => ({ n, shared })),
      z: [],
    };
    expect([...yamlInPieces(value)].join('')).toBe(toYaml(value));
    expect(toYaml(value)).not.toContain('*');
  });
});
