import { getProperties } from 'properties-file';
import { decodeText, markedEncoding } from '../../../../platform/encoding/decode-text.ts';
import { readBinaryFile } from '../../../../platform/encoding/text-file.ts';
import { invalid } from '../../../words.ts';

const MAX_BYTES = 1_000_000;

/** The settings in the file of `--command-config`. Its errors name a setting, and never show a secret. */
export class Properties {
  readonly #path: string;
  readonly #values: ReadonlyMap<string, string>;

  constructor(path: string, text: string) {
    this.#path = path;
    try {
      this.#values = new Map(Object.entries(getProperties(text)));
    } catch {
      // The library's message could quote a password.
      throw invalid(String.raw`${path} has a \u without four hexadecimal digits. Write a backslash as \\`);
    }
  }

  /** @throws EvenkeelError `not_found`, `invalid_argument` or `limit_exceeded` */
  static async read(path: string): Promise<Properties> {
    const bytes = await readBinaryFile(path, MAX_BYTES);
    // Kafka reads the file as ISO 8859-1, and a password must come out the same here.
    const text = markedEncoding(bytes) === null ? bytes.toString('latin1') : decodeText(bytes, path);
    if (text.includes('\0'))
      throw invalid(
        `${path} is not a properties file. A key store belongs into its setting ssl.keystore.location`,
      );
    return new Properties(path, text);
  }

  get keys(): string[] {
    return [...this.#values.keys()];
  }

  /** Kafka trims every value, also a password. */
  get(key: string): string | undefined {
    return this.#values.get(key)?.trim();
  }

  /**
   * Returns the value in upper case.
   * @throws EvenkeelError `invalid_argument` if it is none of the choices
   */
  choice<T extends string>(key: string, choices: readonly T[], usual: string): T {
    const value = (this.get(key) || usual).toUpperCase();
    const found = choices.find((each) => each === value);
    if (found !== undefined) return found;
    // The value is not shown, since it may have taken in the next line, and so a password.
    if (!/^[\w-]{1,20}$/.test(value))
      throw this.error(
        key,
        `must be ${choices.join(' or ')}, with neither a comment nor a backslash after it`,
      );
    throw this.needsTools(
      key,
      `${this.get(key) ? 'is' : 'defaults to'} ${value}, and not ${choices.join(' or ')}`,
    );
  }

  /** The error for a setting that only Kafka's own client can use. */
  needsTools(key: string, what: string): Error {
    return this.error(
      key,
      `${what}. evenkeel cannot use that directly, but Kafka's tools can: give their directory with --kafka-bin`,
    );
  }

  error(key: string, problem: string): Error {
    return invalid(`${key} in ${this.#path} ${problem}`);
  }
}
