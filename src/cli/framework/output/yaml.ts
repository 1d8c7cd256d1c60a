import type { ScalarTag } from 'yaml';
import { yamlPackage } from '../../../platform/encoding/yaml.ts';

/** Matches text that needs no quotes, because every version of YAML reads it as a string. */
const PLAIN = /^(?!(?:true|false|null|yes|no|on|off|y|n|e-?\d+)$)[a-z][\w./-]*$/i;
/** YAML forbids these characters, or version 1.1 takes them for line breaks. */
const NEEDS_ESCAPE = /[\u007F-\u009F\u2028\u2029\uFEFF\uFFFE\uFFFF]/g;

const ITEMS_PER_PIECE = 1_000;

/** Scalars are written as in JSON, in a form that readers of YAML 1.1 and 1.2 agree on. */
const SCALARS: ScalarTag = {
  tag: 'tag:yaml.org,2002:str',
  default: true,
  // Among the tags that identify a value, the `yaml` package prefers the first that has a `test`. This one
  // never matches.
  test: /(?!)/,
  identify: (value) => typeof value === 'number' || (typeof value === 'string' && !PLAIN.test(value)),
  resolve: (text) => text,
  stringify: ({ value }) =>
    JSON.stringify(value)
      .replace(/^(-?\d)e/, '$1.0e')
      .replace(NEEDS_ESCAPE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`),
};

/** Returns a JSON value as YAML in block style. */
export function toYaml(value: unknown): string {
  return yamlPackage().stringify(value, {
    customTags: (tags) => [SCALARS, ...tags],
    aliasDuplicateObjects: false,
    lineWidth: 0,
  });
}

/**
 * Yields the same text as `toYaml` for an object, in pieces. The `yaml` package would need gigabytes of
 * memory for a long list as a whole.
 */
export function* yamlInPieces(data: object): Generator<string, void, void> {
  for (const [key, value] of Object.entries(data) as [string, unknown][]) {
    if (value === undefined) continue;
    const items: unknown[] = Array.isArray(value) ? value : [];
    yield toYaml({ [key]: items.length > 0 ? items.slice(0, ITEMS_PER_PIECE) : value });
    for (let from = ITEMS_PER_PIECE; from < items.length; from += ITEMS_PER_PIECE)
      yield toYaml({ items: items.slice(from, from + ITEMS_PER_PIECE) }).slice('items:\n'.length);
  }
}
