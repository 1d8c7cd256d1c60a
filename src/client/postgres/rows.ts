import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';
import { parseResource } from '../keys.ts';
import type { Connections } from './connections.ts';
import type { GroupCommit } from './group-commit.ts';
import type { OneTable } from './one-table.ts';
import { SharedStatements } from './shared-statements.ts';
import { GroupRefused, isCollision, isRefusal } from './sql-states.ts';
import { statementsFor, type Statements } from './statements.ts';

/** How often a statement is sent while it collides with other transactions, as it can above `READ COMMITTED`. */
const MOST_COLLISIONS = 10;
/** How many of a store's statements may wait for a locked row. Each holds a connection of the pool meanwhile. */
const MOST_LOCK_WAITS = 2;

/** What is stored for a key. */
export interface Content {
  readonly json: string;
  /** When the alarm is due, ms since 1970. */
  readonly alarmAtMs: number | null;
  /** Whether the JSON is known to have no number that JavaScript would round. */
  readonly isExact?: boolean;
}

export interface Row extends Content {
  /** It differs after any write, and begins with the `next` of the store's last one. */
  readonly version: string;
}

/** An alarm that is due, and a position in the list of those. */
export interface DueAlarm {
  readonly key: string;
  readonly atMs: number;
}

/** A row whose alarm is about to be tried. Its `alarmAtMs` is already the time of the try after this one. */
export interface PostponedRow extends Row {
  /** When this try was due, ms since 1970. It is `null` if the answer that had this time was lost. */
  readonly dueAtMs: number | null;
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

/** What to store for a key, or `null` to delete its row, and the version that the row then gets. */
export interface Write {
  readonly key: string;
  readonly content: Content | null;
  readonly next: string;
  /** Whether the content is the outcome of several changes. */
  readonly isGroup: boolean;
}

interface Update extends Omit<RowText, 'version'>, Omit<Write, 'content'> {
  /** The version that the row must have. */
  readonly base: string;
}

/** The answer to a stored write. A trigger of the program may have set any part of the row. */
export interface WriteAnswer {
  readonly version: string;
  /** The stored document, if it is not the one that was sent. */
  readonly json?: string | null;
  readonly alarm?: string | null;
}

/** What a write to an existing row has done. `skipped` means that the row is locked, or has another version. */
export type Replaced = WriteAnswer | 'outdated' | 'skipped';

interface RowsOptions {
  readonly clock: Clock;
  readonly schema: string | undefined;
  readonly groupCommit: GroupCommit;
  readonly oneTable: OneTable;
  /** Counts the statements in flight, of all resources, that would wait for a locked row. */
  readonly lockWaits: { count: number };
}

/** Reads and writes the rows of one resource. */
export class Rows {
  readonly #connections: Connections;
  readonly #resource: string;
  readonly #options: RowsOptions;
  readonly #sql: Statements;
  readonly #selects: SharedStatements<string, Row | null>;
  readonly #updates: SharedStatements<Update, Replaced>;

  /** @param resource - its name in any spelling, such as `carts` or `stream:carts`. The table has the shortest. */
  constructor(connections: Connections, resource: string, options: RowsOptions) {
    const { key, name } = parseResource(resource);
    this.#connections = connections;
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

  /** Replaces or deletes a row that has this version. */
  replace({ key, content, next, isGroup }: Write, version: string): Promise<Replaced> {
    if (content === null) return this.#alone('delete', [key, version], isGroup);
    const update = {
      key,
      base: version,
      next,
      isGroup,
      json: content.json,
      alarm: timeText(content.alarmAtMs),
    };
    return this.#options.groupCommit.isOn()
      ? this.#updates.run(update, content.json.length)
      : this.#updateOne(update);
  }

  /** Whether the row has this version, and no transaction has locked it. */
  async isFree(key: string, version: string): Promise<boolean> {
    return (await this.#query('write', this.#sql.findFree, [key, version])).length > 0;
  }

  /** Gives a shard a new token, so that no write with an earlier one takes effect any more. */
  async claim(shard: number): Promise<string> {
    const [row] = await this.#query<{ token: string; reached: string }>('write', this.#sql.claim, [shard]);
    this.#options.oneTable.note(row!.reached);
    return row!.token;
  }

  /** Writes a row that is missing. Returns `null` if it exists, or if the shard has another token by now. */
  create(
    { key, content, next, isGroup }: Write,
    fence: { shard: number; token: string },
  ): Promise<WriteAnswer | null> {
    const values = [key, fence.shard, fence.token];
    if (content === null) return this.#write('stayMissing', values, isGroup);
    return this.#write('insert', [...values, content.json, timeText(content.alarmAtMs), next], isGroup);
  }

  /** Returns the next alarms that are due by both the database's clock and this worker's, the earliest first. */
  async listDue(after: DueAlarm | undefined, limit: number): Promise<DueAlarm[]> {
    const values = [timeText(after?.atMs ?? -Infinity), after?.key ?? '', limit, this.#nowText()];
    const rows = await this.#query<{ key: string; alarm: string }>('query', this.#sql.listDue, values);
    return rows.map(({ key, alarm }) => ({ key, atMs: Number(alarm) }));
  }

  /**
   * Puts an alarm that is due off until its next try, and returns the row. Returns `null` if none is due, or the row is locked. That happens before
   * each try, so an alarm also backs off if it crashes its worker, and does not run while the database takes no writes.
   */
  async postpone(key: string, next: string): Promise<PostponedRow | null> {
    type Columns = RowText & { due?: string; tries: string };
    let [row] = await this.#query<Columns>('write', this.#sql.postpone, [key, this.#nowText(), next]);
    // The pool may have repeated the statement after a lost answer.
    if (row === undefined) [row] = await this.#query<Columns>('query', this.#sql.findTry, [key, next]);
    if (row === undefined) return null;
    return {
      ...rowOf(row),
      dueAtMs: row.due === undefined ? null : Number(row.due),
      tries: Number(row.tries),
    };
  }

  async #selectOne(key: string): Promise<Row | null> {
    type Columns = { reached: string } & (RowText | { json: null });
    const row = (await this.#query<Columns>('query', this.#sql.select, [key]))[0]!;
    this.#options.oneTable.note(row.reached);
    return row.json === null ? null : rowOf(row);
  }

  /** Returns the rows that it finds, by position. The others are missing, or too large to share a statement. */
  async #selectMany(keys: readonly string[]): Promise<Row[]> {
    const found: Row[] = [];
    type Columns = Placed<RowText & { reached: string }>;
    for (const row of await this.#query<Columns>('query', this.#sql.selectMany, [JSON.stringify(keys)])) {
      this.#options.oneTable.note(row.reached);
      found[Number(row.place) - 1] = rowOf(row);
    }
    return found;
  }

  #updateOne({ key, base, json, alarm, next, isGroup }: Update): Promise<Replaced> {
    return this.#alone('update', [key, base, json, alarm, next], isGroup);
  }

  /** Only a few statements may wait for a lock, so that locked rows leave the pool to other keys. The others skip a locked row. */
  async #alone(name: 'update' | 'delete', values: unknown[], isGroup: boolean): Promise<Replaced> {
    const { lockWaits } = this.#options;
    // Without a `statement_timeout`, a write that the pool has given up goes on waiting for its lock.
    if (lockWaits.count + this.#connections.abandoned >= MOST_LOCK_WAITS)
      return (await this.#write(`${name}Unlocked`, values, isGroup)) ?? 'skipped';
    lockWaits.count++;
    try {
      return (await this.#write(name, values, isGroup)) ?? 'outdated';
    } finally {
      lockWaits.count--;
    }
  }

  /** Returns an answer at the position of each stored update. A row that is locked, outdated or part of a refused statement has nothing. */
  async #updateMany(updates: readonly Update[]): Promise<WriteAnswer[]> {
    const sent = JSON.stringify(updates.map((update, place) => ({ place, ...update })));
    const { updateMany } = this.#options.groupCommit.statements;
    const stored: WriteAnswer[] = [];
    try {
      for (const row of await this.#query<Placed<WriteAnswer>>('write', updateMany, [sent]))
        stored[Number(row.place)] = row;
      if (stored.length === 0) await this.#hasMetRule();
    } catch (error) {
      this.#options.groupCommit.suspendFunction();
      // After any other error the database may be gone, and a statement for each key would only make its callers wait longer.
      if (!isRefusal(error) && !isCollision(error)) throw error;
    }
    return stored;
  }

  async #write(name: keyof Statements, values: unknown[], isGroup: boolean): Promise<WriteAnswer | null> {
    const statements = isGroup ? this.#options.groupCommit.statements : this.#sql;
    const [answer] = await this.#query<WriteAnswer>('write', statements[name], values);
    if (answer === undefined && isGroup && (await this.#hasMetRule())) throw new GroupRefused();
    return answer ?? null;
  }

  /** Whether a rule of the table explains why a shared write has taken no effect. After a harmless change of the table, the look lets the next try succeed. */
  async #hasMetRule(): Promise<boolean> {
    const { groupCommit } = this.#options;
    if (groupCommit.isGuarded && groupCommit.isOn()) await groupCommit.look();
    return !groupCommit.isOn();
  }

  async #query<Columns>(
    kind: 'query' | 'write',
    sql: string,
    values: unknown[],
  ): Promise<readonly Columns[]> {
    for (let tries = 1; ; tries++) {
      try {
        return (await this.#connections[kind](sql, [this.#resource, ...values])).rows as readonly Columns[];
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
