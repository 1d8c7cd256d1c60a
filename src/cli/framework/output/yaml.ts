import * as yaml from 'js-yaml';

/** Matches text that needs no quotes, because every version of YAML reads it as a string. */
const PLAIN = /^(?!(?:true|false|null|yes|no|on|off|y|n|e-?\d+)$)[a-z][\w./-]*$/i;

const ITEMS_PER_PIECE = 1_000;

/** The package quotes every text that a type of the schema would read as its own. */
const SCHEMA = yaml.CORE_SCHEMA.extend({
  implicit: [new yaml.Type('!quoted', { kind: 'scalar', resolve: (text: string) => !PLAIN.test(text) })],
});

/** Returns a JSON value as YAML in block style, in a form that readers of YAML 1.1 and 1.2 agree on. */
export function toYaml(value: unknown): string {
  return yaml.dump(value, { schema: SCHEMA, quotingType: '"', noRefs: true, lineWidth: -1 });
}

/**
 * Yields the same text as `toYaml` for an object, in pieces, so that a long list is never in memory as one
 * text.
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
