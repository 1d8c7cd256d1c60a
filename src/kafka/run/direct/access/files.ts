import { createHash } from 'node:crypto';
import { readdir, stat } from 'node:fs/promises';
import { readBinaryFile } from '../../../../platform/encoding/text-file.ts';

/** Reads the files of one version of the settings, and tells later whether they have changed. */
export class Files {
  /** For each path, a test of whether its content is still the same. */
  readonly #tests: (() => Promise<boolean>)[] = [];
  /** A pipe gives its content only once, and a second read could wait for ever, so all versions share that content. */
  readonly #piped: Map<string, Buffer>;

  constructor(earlier?: Files) {
    this.#piped = earlier === undefined ? new Map() : earlier.#piped;
  }

  /** @throws EvenkeelError `not_found`, `invalid_argument` or `limit_exceeded` */
  async read(path: string, maxBytes: number): Promise<Buffer> {
    const read = (): Promise<Buffer> => readBinaryFile(path, maxBytes);
    if (!this.#piped.has(path) && (await isPipe(path))) this.#piped.set(path, await read());
    return this.#piped.get(path) ?? this.#watched(read);
  }

  /** Returns the names in a directory, or `null` if the path is not one. */
  list(path: string): Promise<string[] | null> {
    return this.#watched(() => readdir(path)).catch(() => null);
  }

  async haveChanged(): Promise<boolean> {
    return (await Promise.all(this.#tests.map((isSame) => isSame()))).includes(false);
  }

  #watched<T extends Buffer | string[]>(read: () => Promise<T>): Promise<T> {
    const content = read();
    const digest = digestOf(content);
    this.#tests.push(async () => (await digest) === (await digestOf(read())));
    return content;
  }
}

async function isPipe(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => null);
  return path === '-' || (stats !== null && !stats.isFile() && !stats.isDirectory());
}

async function digestOf(reading: Promise<Buffer | string[]>): Promise<string | null> {
  const content = await reading.catch(() => null);
  if (content === null) return null;
  return Array.isArray(content) ? content.join('/') : createHash('sha256').update(content).digest('hex');
}
