import { saslPlain, type SASLProvider } from 'kafka-ts';
import type { Properties } from './properties.ts';
import { scram } from './scram.ts';

const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;
const JAAS = 'sasl.jaas.config';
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

/** @throws EvenkeelError `invalid_argument` */
export function saslOf(properties: Properties): SASLProvider {
  const mechanism = properties.choice('sasl.mechanism', MECHANISMS, 'GSSAPI');
  const text = properties.get(JAAS);
  if (!text)
    throw properties.needsTools(
      JAAS,
      'is missing, so the login must be in a JAAS file that KAFKA_OPTS names',
    );
  const entry = readJaas(text);
  if (entry === null)
    throw properties.error(
      JAAS,
      'must be like: org.apache.kafka.common.security.scram.ScramLoginModule required username="…" password="…";',
    );
  if (!/\.(?:Plain|Scram)LoginModule$/.test(entry.module))
    throw properties.needsTools(JAAS, 'has a login module of its own');
  if (entry.options.get('tokenauth')?.toLowerCase() === 'true')
    throw properties.needsTools(JAAS, 'logs in with a delegation token');
  const [username, password] = [entry.options.get('username'), entry.options.get('password')];
  if (!username || !password)
    throw properties.error(
      JAAS,
      'lacks the username or the password. If it goes on in the next line, its line must end with a backslash, and no space after that',
    );
  if (mechanism === 'PLAIN') return saslPlain({ username, password });
  return scram(mechanism === 'SCRAM-SHA-256' ? 256 : 512, username, password);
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
  if (!['', ';'].includes(rest.slice(length).trim())) return null;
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
