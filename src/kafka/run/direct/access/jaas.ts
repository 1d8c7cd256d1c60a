import type { Properties } from './properties.ts';

export const JAAS = 'sasl.jaas.config';
const MAX_JAAS_CHARS = 16_384;
const QUOTED_OR_COMMENT = /("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')|\/\/.*|\/\*[^]*?\*\//g;
const MODULE = /^([\w.$]+)\s+(?:required|requisite|sufficient|optional)\b/i;
const OPTION = /\s*([\w.-]+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([^\s;"']+))/gy;
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/**
 * Returns the options of the file's JAAS entry, or `null` if it has none.
 * @param modules The login modules that fit the mechanism.
 * @param example An entry to show if this one cannot be read.
 * @throws EvenkeelError `invalid_argument`
 */
export function jaasOptions(
  properties: Properties,
  modules: RegExp,
  example: string,
): Map<string, string> | null {
  const text = properties.get(JAAS);
  if (!text) return null;
  const entry = readJaas(text);
  if (entry === null && /[^\t-~]/.test(text.replaceAll(QUOTED_OR_COMMENT, '')))
    throw properties.error(
      JAAS,
      'has a character that is not ASCII outside its quotes, such as a no-break space or a curly quote',
    );
  if (entry === null)
    throw properties.error(JAAS, `must be like: org.apache.kafka.common.security.${example}`);
  if (modules.test(entry.module)) return entry.options;
  if (/\.(?:Plain|Scram|OAuthBearer)LoginModule$/.test(entry.module))
    throw properties.error(JAAS, 'has a login module that does not fit sasl.mechanism');
  throw properties.needsTools(JAAS, 'has a login module of its own');
}

/** Reads `Module required key="value" …;`, or returns `null`. */
export function readJaas(entry: string): { module: string; options: Map<string, string> } | null {
  if (entry.length > MAX_JAAS_CHARS) return null;
  const text = entry.replaceAll(QUOTED_OR_COMMENT, (_all, quoted?: string) => quoted ?? ' ').trim();
  const head = MODULE.exec(text);
  if (head === null) return null;
  const rest = text.slice(head[0].length);
  const matches = [...rest.matchAll(OPTION)];
  const length = matches.reduce((sum, [all]) => sum + all.length, 0);
  if (rest.slice(length).trim() !== ';') return null;
  const options = matches.map(
    ([, key, double, single, bare]) => [key!, bare ?? unescaped(double ?? single!)] as const,
  );
  return { module: head[1]!, options: new Map(options) };
}

/** Kafka reads a quoted value with Java's `StreamTokenizer`, which knows these escapes and octal ones. */
function unescaped(quoted: string): string {
  return quoted.replaceAll(
    /\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/g,
    (_all, octal: string | undefined, char: string) =>
      octal === undefined ? (ESCAPES[char] ?? char) : String.fromCharCode(parseInt(octal, 8)),
  );
}
