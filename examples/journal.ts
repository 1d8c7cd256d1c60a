/**
 * The storage of the example services: a list for each key, in one file for each shard. A directory that all workers share
 * stands in for a database. Files cannot refuse the late write of a paused worker: fenced-counter.ts shows how a database does.
 */
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const DIRECTORY = process.env['JOURNAL_DIR'] ?? join(tmpdir(), 'evenkeel-journals');

export class Journal<Item> {
  readonly #file: string;
  readonly #lists = new Map<string, Item[]>();

  /** Loads a shard. */
  constructor({ resource, shard }: { resource: string; shard: number }) {
    mkdirSync(DIRECTORY, { recursive: true });
    this.#file = join(DIRECTORY, `${resource}-${shard}.jsonl`);
    for (const line of readFileSync(this.#file, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1)) {
      const [key, item] = JSON.parse(line) as [string, Item];
      this.#remember(key, item);
    }
  }

  read(key: string): readonly Item[] {
    return this.#lists.get(key) ?? [];
  }

  /** Returns the new length of the list, once the item is in the file. */
  append(key: string, item: Item): number {
    appendFileSync(this.#file, `${JSON.stringify([key, item])}\n`);
    return this.#remember(key, item);
  }

  #remember(key: string, item: Item): number {
    const list = this.#lists.get(key) ?? [];
    this.#lists.set(key, list);
    return list.push(item);
  }
}
