// The writes of one ownership of a shard.
//
// A statement that changes nothing proves less than it seems to. Many pools repeat a statement after a broken connection,
// and the first attempt may have been committed. So each write chooses the row's new version, and the row is read whenever a
// write seems to have failed: it then has that version, the old one, or that of somebody else.
import { randomUUID } from 'node:crypto';
import { EvenkeelError } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';
import type { Content, Replaced, Row, Rows, Write, WriteAnswer } from './rows.ts';
import { isRefusal } from './sql-states.ts';
import type { StoredRow } from './stored-row.ts';

/** The pauses after which the write of a row that was skipped for its lock is tried again, ms. */
const LOCKED_PAUSE = { firstMs: 20, maxMs: 500 };

interface WriterOptions {
  readonly rows: Rows;
  readonly clock: Clock;
  readonly resource: string;
  readonly shard: number;
  /** For how long a write to a locked row is tried again, ms. */
  readonly waitMs: number;
  /** Whether no other worker writes the keys of this shard. */
  readonly isExclusive: () => boolean;
  /** Throws `unavailable` if the shard has left, or if `isWaiting` is set and the shard no longer waits. */
  readonly assertOwned: (isWaiting: boolean) => void;
}

/** How a write has ended. A stored delete leaves no row. After a conflict, the database has something else than the write's base. */
export type Written = { readonly kind: 'stored'; readonly row: Row | null } | { readonly kind: 'conflict' };

const CONFLICT: Written = { kind: 'conflict' };

export class RowWriter {
  readonly #options: WriterOptions;
  /** The token with which this ownership writes missing rows. */
  #token: Promise<string> | null = null;

  constructor(options: WriterOptions) {
    this.#options = options;
  }

  /** Stores the content in place of `base`. */
  async write(
    key: string,
    stored: StoredRow,
    base: Row | null,
    content: Content | null,
    isGroup: boolean,
  ): Promise<Written> {
    const write = { key, content, isGroup, next: randomUUID() };
    this.#options.assertOwned(false);
    if (base === null) return this.#send(stored, write, () => this.#create(write), false);
    // A deleted row has no version. Its absence counts as this delete only if the row was there just before, if no other
    // transaction was deleting it then, and if no other worker can have deleted it.
    const ownsAbsence = content === null && this.#options.isExclusive();
    if (ownsAbsence && !(await this.#untilFree(key, stored, base))) return CONFLICT;
    return this.#replace(stored, write, base, ownsAbsence);
  }

  /** Waits until no transaction has locked the row. Returns `false` if it has another version by then. */
  async #untilFree(key: string, stored: StoredRow, { version }: Row): Promise<boolean> {
    const { rows, clock, waitMs, assertOwned } = this.#options;
    const pauses = new Backoff(LOCKED_PAUSE);
    const endMs = clock.now() + waitMs;
    while (!(await rows.isFree(key, version))) {
      if ((await stored.reread())?.version !== version) return false;
      if (clock.now() >= endMs) throw this.#locked(key, `for ${waitMs} ms (waitMs)`);
      await sleep(clock, pauses.next());
      assertOwned(true);
    }
    return true;
  }

  async #replace(stored: StoredRow, write: Write, { version }: Row, ownsAbsence: boolean): Promise<Written> {
    const { rows, clock, waitMs, assertOwned } = this.#options;
    const pauses = new Backoff(LOCKED_PAUSE);
    const last: { outcome?: Replaced } = {};
    const statement = async (): Promise<WriteAnswer | null> => {
      last.outcome = await rows.replace(write, version);
      return typeof last.outcome === 'string' ? null : last.outcome;
    };
    const endMs = clock.now() + waitMs;
    assertOwned(false);
    for (;;) {
      const written = await this.#send(stored, write, statement, ownsAbsence);
      if (written.kind === 'stored' || last.outcome !== 'skipped') return written;
      const present = await stored.current();
      if (isOwn(present, write, ownsAbsence)) return { kind: 'stored', row: foundAs(present, write) };
      if (present?.version !== version) return CONFLICT;
      if (clock.now() >= endMs) throw this.#locked(write.key, `for ${waitMs} ms (waitMs)`);
      await sleep(clock, pauses.next());
      try {
        assertOwned(true);
      } catch {
        throw this.#locked(write.key, 'until its shard left');
      }
    }
  }

  async #send(
    stored: StoredRow,
    write: Write,
    statement: () => Promise<WriteAnswer | null>,
    ownsAbsence: boolean,
  ): Promise<Written> {
    const findOwn = async (): Promise<Written> => {
      const present = await stored.current();
      return isOwn(present, write, ownsAbsence) ? { kind: 'stored', row: foundAs(present, write) } : CONFLICT;
    };
    try {
      const row = await stored.write(async () => {
        const answer = await statement();
        return answer === null ? undefined : writtenBy(write, answer);
      });
      if (row !== undefined) return { kind: 'stored', row };
    } catch (error) {
      // The repetition may have met a database that only reads, as after its failover.
      const written = isRefusal(error) ? await findOwn() : CONFLICT;
      if (written.kind === 'stored') return written;
      throw error;
    }
    return findOwn();
  }

  async #create(write: Write): Promise<WriteAnswer | null> {
    const { rows, shard, assertOwned } = this.#options;
    const claim = (this.#token ??= rows.claim(shard));
    let answer: WriteAnswer | null = null;
    try {
      const token = await claim;
      assertOwned(false);
      return (answer = await rows.create(write, { shard, token }));
    } finally {
      // The token may have been replaced, or this write may still be on its way. A new token settles both.
      if (answer === null && this.#token === claim) this.#token = null;
    }
  }

  /** The lock may be that of this write's own first attempt, which a pool has repeated while it waits to commit. */
  #locked(key: string, howLong: string): EvenkeelError {
    const message = `a transaction has locked the row of this key ${howLong}. The change is not stored, unless the pool has repeated its statement`;
    return new EvenkeelError('outcome_unknown', message, { resource: this.#options.resource, key });
  }
}

function writtenBy({ content }: Write, { version, json = null, alarm = null }: WriteAnswer): Row | null {
  if (content === null) return null;
  return {
    json: json ?? content.json,
    alarmAtMs: alarm === null ? null : Number(alarm),
    isExact: json === null && content.isExact === true,
    version,
  };
}

/**
 * Returns the row of a write whose answer was lost. If somebody has altered the row since, the edits that build on the write
 * must run again, so the result has a version that matches no row.
 */
function foundAs(present: Row | null, { content, next }: Write): Row | null {
  const isIntact = present?.json === content?.json && present?.alarmAtMs === content?.alarmAtMs;
  return isIntact ? present : content && { ...content, version: next };
}

function isOwn(row: Row | null, { next }: Write, ownsAbsence: boolean): boolean {
  return row === null ? ownsAbsence : row.version.startsWith(next);
}
