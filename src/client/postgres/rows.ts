import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';
import { parseResource } from '../keys.ts';
import type { GroupCommit } from './group-commit.ts';
import { SharedStatements } from './shared-statements.ts';
import { isCollision, isRefusal } from './sql-states.ts';
import { statementsFor, type Statements } from './statements.ts';
import type { Pool } from './tables.ts';

/** How often a statement is sent while it collides with other transactions, as it can above `READ COMMITTED`. */
const MOST_COLLISIONS = 10;

/** What is stored for a key. */
export interface Content {
  readonly json: string;
  /** When the alarm is due, ms since 1970. */
  readonly alarmAtMs: number | null;
}

export interface Row extends Content {
  readonly version: string;
}

/** An alarm that is due, and a position in the list of those. */
export interface DueAlarm {
  readonly key: string;
  readonly atMs: number;
}

/** A row whose alarm is about to be tried. Its `alarmAtMs` is already the time of the try after this one. */
export interface PostponedRow extends Row {
  /** When this try was due, ms since 1970. */
  readonly dueAtMs: number;
  /** The number of this try, from 1. */
  readonly tries: number;
}

interface RowText {
  readonly json: string;
  readonly version: string;
  readonly alarm: string | null;
}

/** The columns of a result that has a row for some of the items of a shared statement. */
type Placed<Columns> = Columns & { readonly place: string };

interface Update extends RowText {
  readonly key: string;
}

interface RowsOptions {
  readonly clock: Clock;
  readonly schema: string | undefined;
  readonly groupCommit: GroupCommit;
}

/** Reads and writes the rows of one resource. */
export class Rows {
  readonly #pool: Pool;
  readonly #resource: string;
  readonly #options: RowsOptions;
  readonly #sql: Statements;
  readonly #selects: SharedStatements<string, Row | null>;
  readonly #updates: SharedStatements<Update, string | null>;

  /** @param resource - its name in any spelling, such as `carts` or `stream:carts`. The table has the shortest. */
  constructor(pool: Pool, resource: string, options: RowsOptions) {
    const { key, name } = parseResource(resource);
    this.#pool = pool;
    this.#resource = parseResource(name).key === key ? name : key;
    this.#options = options;
    this.#sql = statementsFor(options.schema);
    this.#selects = new SharedStatements({
      alone: (each) => this.#selectOne(each),
      // After a failure each key tries for itself, so that one broken connection fails no more loads than it must.
      together: (keys) => this.#selectMany(keys).catch(() => []),
    });
    this.#updates = new SharedStatements({
      alone: (update) => this.#updateOne(update),
      together: (updates) => this.#updateMany(updates),
    });
  }

  select(key: string): Promise<Row | null> {
    return this.#options.groupCommit.isOn() ? this.#selects.run(key) : this.#selectOne(key);
  }

  /** Replaces a row, or deletes it for `null`. Returns its new version, or `null` if it no longer had this one. */
  replace(key: string, version: string, content: Content | null): Promise<string | null> {
    if (content === null) return this.#version(this.#sql.delete, [key, version]);
    const update = { key, version, json: content.json, alarm: timeText(content.alarmAtMs) };
    return this.#options.groupCommit.isOn()
      ? this.#updates.run(update, content.json.length)
      : this.#updateOne(update);
  }

  /** Gives a shard a new token, so that no write with an earlier one takes effect any more. */
  async claim(shard: number): Promise<string> {
    const [row] = await this.#query<{ token: string }>(this.#sql.claim, [shard]);
    return row!.token;
  }

  /** Like `replace`, for a row that is missing. It also returns `null` if the shard has another token by now. */
  create(
    key: string,
    fence: { shard: number; token: string },
    content: Content | null,
  ): Promise<string | null> {
    const values = [key, fence.shard, fence.token];
    if (content === null) return this.#version(this.#sql.stayMissing, values);
    return this.#version(this.#sql.insert, [...values, content.json, timeText(content.alarmAtMs)]);
  }

  /** Returns the next alarms that are due by both the database's clock and this worker's, the earliest first. */
  async listDue(after: DueAlarm | undefined, limit: number): Promise<DueAlarm[]> {
    const values = [timeText(after?.atMs ?? -Infinity), after?.key ?? '', limit, this.#nowText()];
    const rows = await this.#query<{ key: string; alarm: string }>(this.#sql.listDue, values);
    return rows.map(({ key, alarm }) => ({ key, atMs: Number(alarm) }));
  }

  /**
   * Puts an alarm that is due off until its next try, and returns the row. Returns `null` if none is due. That happens before
   * each try, so an alarm also backs off if it crashes its worker, and does not run while the database takes no writes.
   */
  async postpone(key: string): Promise<PostponedRow | null> {
    type Columns = RowText & { due: string; tries: string };
    const [row] = await this.#query<Columns>(this.#sql.postpone, [key, this.#nowText()]);
    return row === undefined ? null : { ...rowOf(row), dueAtMs: Number(row.due), tries: Number(row.tries) };
  }

  async #selectOne(key: string): Promise<Row | null> {
    const [row] = await this.#query<RowText>(this.#sql.select, [key]);
    return row === undefined ? null : rowOf(row);
  }

  /**
   * Returns the rows that it finds, by position. That does not prove the others missing: the statement runs in the async
   * context of one caller, for whom the pool may have chosen another tenant.
   */
  async #selectMany(keys: readonly string[]): Promise<Row[]> {
    const found: Row[] = [];
    for (const row of await this.#query<Placed<RowText>>(this.#sql.selectMany, [JSON.stringify(keys)]))
      found[Number(row.place) - 1] = rowOf(row);
    return found;
  }

  #updateOne({ key, version, json, alarm }: Update): Promise<string | null> {
    return this.#version(this.#sql.update, [key, version, json, alarm]);
  }

  /** Returns the new versions by position. A row that is locked, outdated or part of a refused statement has none. */
  async #updateMany(updates: readonly Update[]): Promise<string[]> {
    const sent = JSON.stringify(updates.map((update, place) => ({ place, ...update })));
    const versions: string[] = [];
    try {
      for (const row of await this.#query<Placed<{ version: string }>>(this.#sql.updateMany, [sent]))
        versions[Number(row.place)] = row.version;
    } catch (error) {
      // If the statement was committed after all, a repetition would look like a conflict, and its edits would count twice.
      if (!isRefusal(error) && !isCollision(error)) throw error;
    }
    return versions;
  }

  async #version(sql: string, values: unknown[]): Promise<string | null> {
    const [row] = await this.#query<{ version: string }>(sql, values);
    return row?.version ?? null;
  }

  async #query<Columns>(sql: string, values: unknown[]): Promise<readonly Columns[]> {
    for (let tries = 1; ; tries++) {
      try {
        return (await this.#pool.query(sql, [this.#resource, ...values])).rows as readonly Columns[];
      } catch (error) {
        if (!isCollision(error) || tries === MOST_COLLISIONS) throw error;
      }
      // The pause is random, so that the statements that have collided do not meet again.
      await sleep(this.#options.clock, Math.random() * 2 ** tries);
    }
  }

  #nowText(): string | null {
    return timeText(this.#options.clock.wallNow());
  }
}

function rowOf({ json, version, alarm }: RowText): Row {
  return { json, version, alarmAtMs: alarm === null ? null : Number(alarm) };
}

/** An operator may have set an alarm to `infinity`, which no `Date` can hold. */
function timeText(atMs: number | null): string | null {
  if (atMs === null) return null;
  return Number.isFinite(atMs) ? new Date(atMs).toISOString() : String(atMs);
}
