import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { tooLate } from '../begun.ts';
import { KeyQueues } from '../worker/key-queues.ts';
import type { KeyScopeHost } from '../worker/keys/key-scope.ts';
import type { KeyedState } from '../worker/keys/options.ts';
import { checkWork, type OwnedShard } from '../worker/options.ts';
import { keyScopeOf } from '../worker/scopes.ts';
import { draftOf, type Draft } from './draft.ts';
import type { Edit, PostgresStoreOptions } from './options.ts';
import type { Content, Row, Rows } from './rows.ts';

/** An entry of an index takes about 2,700 bytes at most, and has the resource's name too. */
const MAX_KEY_BYTES = 2_000;
/** PostgreSQL refuses NUL, and the driver would store all halves of surrogate pairs as the same character. */
const UNSTORABLE = /\0|\p{Surrogate}/u;
const DEFAULT_MAX_QUEUED = 1_000;
/** How often a change is tried while somebody else keeps writing its row. */
const MOST_TRIES = 5;

/** What a worker knows of a key's row: `null` if there is none, and `undefined` after a write that has not succeeded. */
export interface Known {
  row: Row | null | undefined;
}

interface Parts<Document> {
  readonly rows: Rows;
  readonly keys: KeyedState<Known>;
  readonly clock: Clock;
  readonly options: PostgresStoreOptions<Document>;
}

/** The documents of one ownership of a shard. Memory has only what the database has confirmed. */
export class ShardDocuments<Document> {
  readonly shard: OwnedShard;
  /** It is absent if the shard belongs to no worker, as in a program's tests. */
  readonly host: KeyScopeHost | undefined;
  readonly #parts: Parts<Document>;
  readonly #queues: KeyQueues;
  /** The token with which this ownership writes missing rows. */
  #token: Promise<string> | null = null;

  constructor(shard: OwnedShard, parts: Parts<Document>) {
    this.shard = shard;
    this.host = keyScopeOf(shard)?.host;
    this.#parts = parts;
    this.#queues = new KeyQueues(parts.clock);
    this.host?.saveSignal.addEventListener('abort', () => this.#queues.dissolve());
  }

  async read(key: string): Promise<Document | undefined> {
    checkKey('read', key);
    let row = await this.#parts.keys.use(key, (known) => known.row);
    if (row === undefined) row = await this.#inTurn(key, (known) => this.#current(key, known));
    if (this.#isLost()) throw this.#hasLeft();
    return row === null ? undefined : (JSON.parse(row.json) as Document);
  }

  async change<T>(key: string, edit: Edit<Document, T>): Promise<T> {
    checkKey('change', key);
    checkWork('change', edit);
    return this.#inTurn(key, (known) => this.#apply(key, known, edit));
  }

  async delete(key: string): Promise<boolean> {
    checkKey('delete', key);
    return this.change(key, (_, change) => {
      change.delete();
      return !change.isNew;
    });
  }

  /** Runs the key's alarm, if it is still due at its turn. */
  ring(key: string, onAlarm: Edit<Document, unknown>): Promise<void> {
    return this.#inTurn(key, async (known) => {
      if (this.shard.signal.aborted) return;
      const row = await this.#write(known, () => this.#parts.rows.postpone(key));
      if (row === null) return;
      known.row = row;
      const { content } = await this.#draft(key, { json: row.json, alarmAtMs: null }, onAlarm);
      // If somebody else has written the row meanwhile, that row says whether an alarm is left.
      await this.#store(key, known, row, content);
    });
  }

  /** Runs work on a loaded key, after the key's earlier work. A hand-over waits for it, also if no request does. */
  async #inTurn<T>(key: string, work: (known: Known) => Promise<T>): Promise<T> {
    const { keys, options } = this.#parts;
    const letGo = this.host?.holdSave();
    try {
      return await this.#queues.run(key, options.maxQueued ?? DEFAULT_MAX_QUEUED, () => keys.use(key, work));
    } finally {
      letGo?.();
    }
  }

  async #apply<T>(key: string, known: Known, edit: Edit<Document, T>): Promise<T> {
    let last: { readonly version: string | undefined; readonly draft: Draft<T> } | undefined;
    for (let tries = 0; tries < MOST_TRIES; tries++) {
      const row = await this.#current(key, known);
      try {
        // A write that was refused only for its token is repeated without the edit.
        if (last === undefined || last.version !== row?.version)
          last = { version: row?.version, draft: await this.#draft(key, row, edit) };
      } catch (refusal) {
        if (await this.#isOutdated(key, known, row)) continue;
        throw refusal;
      }
      if (await this.#store(key, known, row, last.draft.content)) return last.draft.result;
    }
    const message = `another program or cluster keeps writing this key of ${this.shard.resource}, so the change was not stored`;
    throw new EvenkeelError('conflict', message, { key });
  }

  /** An edit that throws sends no write, so only a read shows whether it has judged an old document. */
  async #isOutdated(key: string, known: Known, row: Row | null): Promise<boolean> {
    known.row = await this.#parts.rows.select(key).catch(() => row);
    return known.row?.version !== row?.version;
  }

  #draft<T>(key: string, stored: Content | null, edit: Edit<Document, T>): Promise<Draft<T>> {
    return draftOf(edit, stored, { resource: this.shard.resource, key }, this.#parts.options);
  }

  async #current(key: string, known: Known): Promise<Row | null> {
    if (known.row === undefined) known.row = await this.#parts.rows.select(key);
    return known.row;
  }

  /** Stores the content in place of `row`. Returns `false` if the database has something else by now. */
  async #store(key: string, known: Known, row: Row | null, content: Content | null): Promise<boolean> {
    const version = await (row === null
      ? this.#create(key, known, content)
      : this.#write(known, () => this.#parts.rows.replace(key, row.version, content)));
    if (version === null) return false;
    known.row = content && { ...content, version };
    // The next owner may have loaded the key before this write, so its callers could miss an acknowledged change.
    if (this.#isLost()) throw tooLate();
    return true;
  }

  async #create(key: string, known: Known, content: Content | null): Promise<string | null> {
    const [{ rows }, { shard }] = [this.#parts, this.shard];
    if (this.#isLost()) throw this.#hasLeft();
    const claim = (this.#token ??= rows.claim(shard));
    let version: string | null = null;
    try {
      const token = await claim;
      return (version = await this.#write(known, () => rows.create(key, { shard, token }, content)));
    } finally {
      // The token may have been replaced, or this write may still be on its way. A new token settles both.
      if (version === null && this.#token === claim) this.#token = null;
    }
  }

  /** Sends a statement that returns `null` if it has changed nothing. Unless it succeeds, the row must be read again. */
  async #write<T>(known: Known, statement: () => Promise<T | null>): Promise<T | null> {
    if (this.#isLost()) throw this.#hasLeft();
    let result: T | null = null;
    try {
      return (result = await statement());
    } finally {
      if (result === null) known.row = undefined;
    }
  }

  /** Whether another worker may own the shard by now. */
  #isLost(): boolean {
    this.host?.checkLease();
    return this.host?.saveSignal.aborted === true;
  }

  #hasLeft(): EvenkeelError {
    const { resource, shard } = this.shard;
    return new EvenkeelError('unavailable', `${resource}/${shard} has left this worker`, {
      reason: 'shard_left',
    });
  }
}

function checkKey(owner: string, key: unknown): void {
  const problem = findProblem(key);
  if (problem !== null)
    throw new EvenkeelError('invalid_argument', `${owner}: the key ${problem}`, { reason: 'bad_key' });
}

function findProblem(key: unknown): string | null {
  if (typeof key !== 'string') return `must be a string, not ${typeof key}`;
  if (UNSTORABLE.test(key)) return 'has a NUL or half of a surrogate pair, which PostgreSQL cannot store';
  const bytes = Buffer.byteLength(key);
  return bytes > MAX_KEY_BYTES ? `has ${bytes} bytes, and may have ${MAX_KEY_BYTES}` : null;
}
