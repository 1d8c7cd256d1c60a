import { join } from 'node:path';
import type { Clock } from '../../platform/clock.ts';
import { MAX_KEPT_SHARDS, type KeptMessage } from '../../protocol/index.ts';
import type { Files } from './files.ts';

const NAME = /^(?<copy>(?<shard>(?:[^%]|%[2-7][\dA-F])+)@\d+)\.(?<atMs>\d+)\.(?<end>\d+)(?<kept>\.kept)?$/;

interface AsideCopy {
  readonly name: string;
  /** The name that its directory had while it was in use. */
  readonly copy: string;
  readonly shard: string;
  readonly atMs: number;
  readonly end: number;
  readonly isKept: boolean;
}

/** The copies that are set aside. Their names say all about them, so an operator only has to delete a directory. */
export class Aside {
  readonly #files: Files;
  readonly #clock: Clock;
  readonly #path: string;
  #copies: AsideCopy[] = [];

  constructor(files: Files, clock: Clock, path: string) {
    this.#files = files;
    this.#clock = clock;
    this.#path = path;
  }

  get kept(): KeptMessage {
    const kept = this.#copies.filter(({ isKept }) => isKept);
    return {
      copies: kept.length,
      records: Math.min(
        kept.reduce((sum, { end }) => sum + end, 0),
        Number.MAX_SAFE_INTEGER,
      ),
      shards: kept.slice(0, MAX_KEPT_SHARDS).map(({ shard }) => shard),
    };
  }

  has(copy: string): boolean {
    return this.#newest(copy) !== undefined;
  }

  async read(): Promise<void> {
    this.#copies = (await this.#files.list(this.#path)).flatMap((name) => {
      const { copy, shard = '', atMs, end, kept } = NAME.exec(name)?.groups ?? {};
      if (copy === undefined) return [];
      const numbers = { atMs: Number(atMs), end: Number(end) };
      return { name, copy, shard: decodeURIComponent(shard), ...numbers, isKept: kept !== undefined };
    });
  }

  /** Moves the directory of a copy here, and returns its new path. */
  async put(from: string, copy: string, end: number, keep: boolean): Promise<string> {
    const to = join(this.#path, `${copy}.${Math.round(this.#clock.wallNow())}.${end}${keep ? '.kept' : ''}`);
    await this.#files.makeDirectory(this.#path);
    await this.#files.move(from, to);
    await this.read();
    return to;
  }

  /** Moves the newest directory of a copy that has records back, in place of an empty one. */
  async takeBack(copy: string, to: string): Promise<void> {
    const newest = this.#newest(copy);
    if (newest === undefined) return;
    await this.#files.remove(to);
    await this.#files.move(join(this.#path, newest.name), to);
    await this.read();
  }

  /** Deletes the copies that were set aside at least `keepMs` ago, except those that are kept for an operator. */
  async deleteOld(keepMs: number): Promise<void> {
    await this.read();
    for (const { name, atMs, isKept } of this.#copies)
      if (!isKept && this.#clock.wallNow() - atMs >= keepMs) await this.#files.remove(join(this.#path, name));
  }

  #newest(copy: string): AsideCopy | undefined {
    return this.#copies
      .filter((each) => each.copy === copy && each.end > 0)
      .sort((a, b) => b.atMs - a.atMs)[0];
  }
}
