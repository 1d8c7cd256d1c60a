// The directory of a broker that uses `manageCopies`. docs/internals/formats.md has its format.
import { join } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { StoreIdentity, type StoreOwner } from '../replica/identity.ts';
import type { Known } from '../replica/inventory.ts';
import type { Notes } from '../replica/notes.ts';
import { Seen } from '../replica/seen.ts';
import { SerialQueue } from '../replica/serial-queue.ts';
import { Aside } from './aside.ts';
import type { Position } from './copy.ts';
import type { Files } from './files.ts';

const FORMAT_VERSION = 1;
const LIST = 'copies.json';

/** What the directory remembers of one copy. */
export interface Entry {
  readonly shard: string;
  readonly resourceRevision: number;
  readonly slot: number;
  /** The last position that the engine has shown. Only while the copy is open is that its present one. */
  position: Position;
  /** Whether the copy has lost its files or was set aside, and has had no write since, nor followed or led. */
  isEmptied: boolean;
  /** Set if the copy has opened behind its last position, until it has been compared with another copy. */
  hasGoneBack?: true;
  /** The incarnation that each broker in sync had when this copy was last among them. */
  inSyncWith: readonly (readonly [broker: string, incarnation: number])[];
}

interface List {
  readonly copies: readonly Entry[];
  readonly known: Known;
}

export const NO_POSITION = { epoch: 0, end: 0 };

interface Parts extends List {
  readonly path: string;
  readonly files: Files;
  readonly identity: StoreIdentity;
  readonly seen: Seen;
  readonly aside: Aside;
  readonly unlock: () => Promise<void>;
}

export class CopyDirectory {
  readonly identity: StoreIdentity;
  readonly seen: Seen;
  readonly aside: Aside;
  /** The copies in use, by the id of their shard. A change lasts once `save` has resolved. */
  readonly entries: Map<string, Entry>;
  known: Known;
  readonly #parts: Parts;
  readonly #queue = new SerialQueue();
  #saved = '';

  private constructor(parts: Parts) {
    this.#parts = parts;
    this.identity = parts.identity;
    this.seen = parts.seen;
    this.aside = parts.aside;
    this.known = parts.known;
    this.entries = new Map(parts.copies.map((each) => [each.shard, each]));
  }

  /** @throws `directory_in_use`, `wrong_directory`, `newer_format`, `corrupt` or `disk_failed` */
  static async open(
    files: Files,
    path: string,
    owner: StoreOwner & { clock: Clock },
  ): Promise<CopyDirectory> {
    await files.makeDirectory(path);
    const unlock = await files.lock(path);
    try {
      const notes: Notes = {
        load: (name) => readText(files, join(path, `${name}.json`)),
        save: (name, text) => files.replaceFile(join(path, `${name}.json`), Buffer.from(text)),
      };
      const saved = await readList(files, path);
      const identity = await StoreIdentity.open(notes, owner);
      const seen = new Seen(notes, await readText(files, join(path, 'seen.json')));
      const aside = new Aside(files, owner.clock, join(path, 'aside'));
      await aside.read();
      return new CopyDirectory({ ...saved, path, files, identity, seen, aside, unlock });
    } catch (error) {
      await unlock();
      throw error;
    }
  }

  get hasRecords(): boolean {
    return this.entries.values().some(({ position }) => position.end > 0);
  }

  /** Adds an empty copy in the lowest free slot. */
  add(shard: string, resourceRevision: number): Entry {
    const taken = new Set(Array.from(this.entries.values(), ({ slot }) => slot));
    let slot = 0;
    while (taken.has(slot)) slot++;
    const added = { shard, resourceRevision, slot, position: NO_POSITION, isEmptied: false, inSyncWith: [] };
    this.entries.set(shard, added);
    return added;
  }

  /** Returns the path of a copy's directory, once both that and the copy's entry are on the disk. */
  async prepare(copy: Entry): Promise<string> {
    await this.save();
    await this.#parts.files.makeDirectory(this.#pathOf(copy));
    return this.#pathOf(copy);
  }

  hasAside(copy: Pick<Entry, 'shard' | 'resourceRevision'>): boolean {
    return this.aside.has(nameOf(copy));
  }

  /** Moves the files of a closed copy away, and returns where they are. The copy is empty afterwards. */
  async setAside(copy: Entry, keep: boolean): Promise<string> {
    await this.seen.flush();
    const path = await this.aside.put(await this.prepare(copy), nameOf(copy), copy.position.end, keep);
    Object.assign(copy, { position: NO_POSITION, isEmptied: true, inSyncWith: [] });
    await this.save();
    return path;
  }

  takeBack(copy: Entry): Promise<void> {
    return this.aside.takeBack(nameOf(copy), this.#pathOf(copy));
  }

  freeBytes(): Promise<number | null> {
    return this.#parts.files.freeBytes(this.#parts.path);
  }

  save(): Promise<void> {
    return this.#queue.run(async () => {
      const text = listText({ copies: [...this.entries.values()], known: this.known });
      if (text !== this.#saved)
        await this.#parts.files.replaceFile(join(this.#parts.path, LIST), Buffer.from(text));
      this.#saved = text;
    });
  }

  /** @param isClean Whether the next start may trust the copies as they are. */
  async close(isClean: boolean): Promise<void> {
    try {
      await this.save();
      if (isClean) await this.identity.noteCleanStop();
    } catch {
      // Without the mark, as on a full disk, the next start only takes the stop for unclean.
    }
    await this.#parts.unlock();
  }

  #pathOf(copy: Entry): string {
    return join(this.#parts.path, 'copies', nameOf(copy));
  }
}

function nameOf({ shard, resourceRevision }: Pick<Entry, 'shard' | 'resourceRevision'>): string {
  return `${encodeURIComponent(shard)}@${resourceRevision}`;
}

function listText(content: List): string {
  return JSON.stringify({ formatVersion: FORMAT_VERSION, ...content });
}

async function readText(files: Files, path: string): Promise<string | null> {
  const bytes = await files.readFile(path);
  return bytes && new TextDecoder().decode(bytes);
}

/** Reads the list of copies. A new directory gets it before any other file, so that its absence beside those is a fault. */
async function readList(files: Files, directory: string): Promise<List> {
  const path = join(directory, LIST);
  const text = await readText(files, path);
  if (text !== null) return parseList(text, path);
  const found = (await files.list(directory)).find((name) =>
    ['identity.json', 'broker.json', 'copies'].includes(name),
  );
  if (found !== undefined) {
    const message = `${directory} has ${found} but no ${LIST}: restore that file, or give the broker an empty directory`;
    throw new EvenkeelError('wrong_directory', message);
  }
  const empty = { copies: [], known: { brokers: [], resources: [] } };
  await files.replaceFile(path, Buffer.from(listText(empty)));
  return empty;
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isEntry({ shard, resourceRevision, slot, position, inSyncWith }: Entry): boolean {
  return (
    inSyncWith.every(Array.isArray) &&
    typeof shard === 'string' &&
    [resourceRevision, slot, position.epoch, position.end].every(isCount)
  );
}

function parseList(text: string, path: string): List {
  let formatVersion: unknown;
  try {
    const json = JSON.parse(text) as List & { readonly formatVersion: unknown };
    const { copies, known } = json;
    ({ formatVersion } = json);
    const isWhole = copies.every(isEntry) && [known.brokers, known.resources].every(Array.isArray);
    if (formatVersion === FORMAT_VERSION && isWhole) return { copies, known };
  } catch {
    // Invalid JSON and wrong fields get the same error, below.
  }
  if (typeof formatVersion === 'number' && formatVersion > FORMAT_VERSION)
    throw new EvenkeelError(
      'newer_format',
      `${path} has format ${formatVersion}: start a newer release of evenkeel`,
    );
  throw new EvenkeelError(
    'corrupt',
    `${path} cannot be read: restore it, or give the broker an empty directory`,
  );
}
