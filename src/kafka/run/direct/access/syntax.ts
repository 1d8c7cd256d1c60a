// Java's clients and those of librdkafka read the same lines differently, so a password comes out right only by its own client's rules.
import { getProperties } from 'properties-file';
import { decodeText, markedEncoding } from '../../../../platform/encoding/decode-text.ts';
import { invalid } from '../../../words.ts';

/** The names of settings about security, also if they are misspelt in the usual ways. */
export const SECURITY = /^\W*(?:enable[._-])?(?:ssl|sasl|security|https)[._-]/i;
const ONLY_JAVA = /^[ \t]*(?:sasl\.jaas\.config|ssl\.truststore\.|(?:sasl|ssl)\.[\w.]+\.class\b)/m;
const ONLY_LIBRDKAFKA =
  /^[ \t]*(?:sasl\.(?:mechanisms|username|password|kerberos\.(?:keytab|principal)|oauthbearer\.(?:method|config|client\.(?:id|secret)))\b|ssl\.(?:ca\.|certificate\.|key\.(?:location|pem))|https\.ca\.|enable\.(?:ssl|sasl)\.)/m;
/** Programs in Python often keep their settings under a heading like `[default]`. */
const NO_SETTING = /^(?:$|[#;!]|\[[\w .-]+\]$)/;

export type Dialect = 'Java' | 'librdkafka';

/**
 * Reads a properties file. The names of its settings tell whose it is.
 * @throws EvenkeelError `invalid_argument`, whose message quotes no value
 */
export function parseSettings(
  bytes: Buffer,
  path: string,
): { dialect: Dialect; values: Map<string, string> } {
  // Java reads the file as ISO 8859-1.
  const text = markedEncoding(bytes) === null ? bytes.toString('latin1') : decodeText(bytes, path);
  if (text.includes('\0') || text.trimStart().startsWith('-----BEGIN '))
    throw invalid(
      `${path} is not a properties file, or is UTF-16 without a byte order mark. A key store belongs into its setting ssl.keystore.location`,
    );
  return ONLY_LIBRDKAFKA.test(text) && !ONLY_JAVA.test(text)
    ? { dialect: 'librdkafka', values: parseLibrdkafka(decodeText(bytes, path), path) }
    : { dialect: 'Java', values: parseJava(text, path) };
}

function parseJava(text: string, path: string): Map<string, string> {
  try {
    return new Map(Object.entries(getProperties(text)));
  } catch {
    // The library's message could quote a password.
    throw invalid(String.raw`${path} has a \u without four hexadecimal digits. Write a backslash as \\`);
  }
}

/** As in kcat, a backslash is an ordinary character. */
function parseLibrdkafka(text: string, path: string): Map<string, string> {
  const values = new Map<string, string>();
  let [sections, securedSection] = [0, -1];
  for (const [at, line] of text.split(/\r\n?|\n/).entries()) {
    if (line.trim().startsWith('[')) sections++;
    if (NO_SETTING.test(line.trim())) continue;
    const [, key, value = ''] = /^([\w.-]+)\s*=\s*(.*)$/s.exec(line.trim()) ?? [];
    if (key === undefined)
      throw invalid(
        `line ${at + 1} of ${path} is not like name=value. In a file of librdkafka, each setting takes one such line`,
      );
    // The file may have a section for each of several clusters.
    if (SECURITY.test(key) && (values.get(key) ?? value) !== value)
      throw invalid(`${key} in ${path} has a second value in line ${at + 1}. Remove one of them`);
    if (SECURITY.test(key) && ![-1, sections].includes(securedSection))
      throw invalid(
        `${path} has security settings in several sections, such as ${key} in line ${at + 1}. Keep only one section`,
      );
    if (SECURITY.test(key)) securedSection = sections;
    values.set(key, value);
  }
  return values;
}
