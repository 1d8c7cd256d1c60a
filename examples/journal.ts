/**
 * The storage of the example services: a list in one file for each key. A directory that all workers share stands in for a
 * database. Files cannot refuse the late write of a paused worker: fenced-counter.ts shows how a database does.
 */
import { createHash } from 'node:crypto';
import { accessSync, appendFileSync, constants, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const DIRECTORY = process.env['JOURNAL_DIR'] ?? join(tmpdir(), 'evenkeel-journals');

/** Throws unless this process can write to the directory. It is the `check` of the workers. */
export function checkJournals(): void {
  mkdirSync(DIRECTORY, { recursive: true });
  accessSync(DIRECTORY, constants.W_OK);
}

export class Journal<Item> {
  readonly items: Item[];
  readonly #file: string;

  /** Loads the list of a key. A caller chooses the key, so only its hash goes into the name of the file. */
  constructor(resource: string, key: string) {
    mkdirSync(DIRECTORY, { recursive: true });
    this.#file = join(DIRECTORY, `${resource}-${createHash('sha256').update(key).digest('hex')}.jsonl`);
    const lines = existsSync(this.#file) ? readFileSync(this.#file, 'utf8').split('\n').slice(0, -1) : [];
    this.items = lines.map((line) => JSON.parse(line) as Item);
  }

  /** Returns the new length of the list, once the item is in the file. */
  append(item: Item): number {
    appendFileSync(this.#file, `${JSON.stringify(item ?? null)}\n`);
    return this.items.push(item);
  }
}
