import { isUtf8 } from 'node:buffer';
import { invalid } from '../../../words.ts';
import type { Files } from './files.ts';
import { parseSettings, type Dialect } from './syntax.ts';

const MAX_BYTES = 1_000_000;
const QUOTED = /^["'“„‘].*["'”“’]$/s;
const SECRET = /(?:password|secret)$/i;

/**
 * The settings in the file of `--command-config`, or the options of its JAAS entry. It remembers which of them were read, so
 * that none is ignored. Its errors name a setting, and never show a secret.
 */
export class Properties {
  readonly dialect: Dialect;
  /** Reads the files that the settings name. */
  readonly files: Files;
  readonly #values: ReadonlyMap<string, string>;
  readonly #nameOf: (key: string) => string;
  readonly #read = new Set<string>();

  private constructor(
    dialect: Dialect,
    files: Files,
    values: ReadonlyMap<string, string>,
    nameOf: (key: string) => string,
  ) {
    this.dialect = dialect;
    this.files = files;
    this.#values = values;
    this.#nameOf = nameOf;
  }

  /** @throws EvenkeelError `not_found`, `invalid_argument` or `limit_exceeded` */
  static async read(path: string, files: Files): Promise<Properties> {
    const { dialect, values } = parseSettings(await files.read(path, MAX_BYTES), path);
    return new Properties(dialect, files, values, (key) => `${key} in ${path}`);
  }

  /** Returns the options inside a setting. Those that begin with the prefix are known without it. */
  within(setting: string, options: ReadonlyMap<string, string>, prefix: string): Properties {
    const short = (key: string): string => (key.startsWith(prefix) ? key.slice(prefix.length) : key);
    return new Properties(
      this.dialect,
      this.files,
      new Map(Array.from(options, ([key, value]) => [short(key), value])),
      (key) => `${options.has(key) ? '' : prefix}${key} of ${this.#nameOf(setting)}`,
    );
  }

  /** The settings that have a value which nothing has asked for. */
  get unread(): string[] {
    return [...this.#values].flatMap(([key, value]) => (this.#read.has(key) || !value.trim() ? [] : key));
  }

  /**
   * Kafka trims every value, also a password.
   * @throws EvenkeelError `invalid_argument` if the value is in quotes, which only a secret may be
   */
  get(key: string): string | undefined {
    this.#read.add(key);
    const value = this.#values.get(key)?.trim();
    if (QUOTED.test(value ?? '') && !SECRET.test(key))
      throw this.error(key, 'is in quotes, which count as part of the value. Remove them');
    return value;
  }

  /**
   * Returns the password of a store or key as `get` does, and then as it reads if the file is UTF-8, which is often the same.
   * Java's files are ISO 8859-1, but editors save UTF-8, and only the store can tell which was meant.
   */
  passwords(key: string): readonly [string | undefined, string | undefined] {
    const value = this.#values.get(key) ?? '';
    const bytes = Buffer.from(value, 'latin1');
    const mayBeUtf8 = value !== '' && bytes.toString('latin1') === value && isUtf8(bytes);
    return [this.get(key), mayBeUtf8 ? bytes.toString().trim() : this.get(key)];
  }

  /**
   * Of several names for one thing, returns the name that has a value, or else the first.
   * @throws EvenkeelError `invalid_argument` if two have different values
   */
  nameAmong(...keys: [string, ...string[]]): string {
    const [first = keys[0], ...others] = keys.filter((key) => this.get(key));
    const other = others.find((key) => this.get(key) !== this.get(first));
    if (other !== undefined) throw this.error(other, `contradicts ${first}. Remove one of them`);
    return first;
  }

  /**
   * Returns the choice that the value names, in any case.
   * @param others Who can use any other value.
   * @throws EvenkeelError `invalid_argument` if it is none of the choices
   */
  choice<T extends string>(
    key: string,
    choices: readonly T[],
    usual: string,
    others: 'tools' | 'nobody' = 'nobody',
  ): T {
    const value = this.get(key) || usual;
    const found = choices.find((each) => each.toUpperCase() === value.toUpperCase());
    if (found !== undefined) return found;
    const allowed = choices.join(' or ');
    // The value is not shown, since it may have taken in the next line, and so a password.
    if (!/^[\w.-]{0,59}\w$/.test(value))
      throw this.error(
        key,
        `must be ${allowed}, in plain ASCII, and with no comment, backslash or other sign after it`,
      );
    const what = `${this.get(key) ? 'is' : 'defaults to'} ${value}, and not ${allowed}`;
    throw others === 'tools' ? this.needsTools(key, what) : this.error(key, what);
  }

  /** Returns a sentence to add to the refusal of a secret that is in quotes, and otherwise nothing. */
  quotesNote(key: string): string {
    return QUOTED.test(this.get(key) ?? '') ? `. The quotes around ${key} count as part of it` : '';
  }

  /** The error for a setting that only Kafka's own client can use. */
  needsTools(key: string, what: string): Error {
    const file =
      this.dialect === 'Java'
        ? ''
        : ", and give them a file with Java's settings, since they cannot read those of librdkafka";
    return this.error(
      key,
      `${what}. evenkeel cannot use that directly, but Kafka's tools can: add --via tools${file}`,
    );
  }

  error(key: string, problem: string): Error {
    return invalid(`${this.#nameOf(key)} ${problem}`);
  }
}
