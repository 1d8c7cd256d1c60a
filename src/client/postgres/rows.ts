// The statements of the store. Each is a transaction of its own, so they work through a pooler in transaction mode.
// All values are read as text, because a program may have given its pool other parsers.
//
// A write takes effect only on the version of the row that it was decided on, and gives the row a new one. A missing row has
// no version. So a write to one needs the shard's token, which each ownership replaces before it first makes such a write.
// Without that, a late insert could bring back a document that has been deleted since.
import { parseResource } from '../keys.ts';
import type { Pool } from './tables.ts';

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

const ALARM_MS = 'round(extract(epoch FROM alarm_at) * 1000)::text AS alarm';
const ROW = `data::text AS json, version::text, ${ALARM_MS}`;
const KEY = 'resource = $1 AND key = $2';
const FENCE = 'FROM evenkeel_fences WHERE resource = $1 AND shard = $3 AND token = $4';

const SELECT = `SELECT ${ROW} FROM evenkeel_documents WHERE ${KEY}`;
const UPDATE = `UPDATE evenkeel_documents
  SET data = $4, alarm_at = $5, alarm_tries = CASE WHEN alarm_at = $5 THEN alarm_tries ELSE 0 END, version = DEFAULT
  WHERE ${KEY} AND version = $3 RETURNING version::text`;
const DELETE = `DELETE FROM evenkeel_documents WHERE ${KEY} AND version = $3 RETURNING version::text`;
const CLAIM = `INSERT INTO evenkeel_fences (resource, shard) VALUES ($1, $2)
  ON CONFLICT (resource, shard) DO UPDATE SET token = DEFAULT RETURNING token::text`;
/** The lock makes the next claim wait until this insert has ended. */
const INSERT = `INSERT INTO evenkeel_documents (resource, key, data, alarm_at) SELECT $1, $2, $5::json, $6::timestamptz ${FENCE} FOR SHARE
  ON CONFLICT DO NOTHING RETURNING version::text`;
const STAY_MISSING = `SELECT token::text AS version ${FENCE} AND NOT EXISTS (SELECT FROM evenkeel_documents WHERE ${KEY})`;
const LIST_DUE = `SELECT key, ${ALARM_MS} FROM evenkeel_documents
  WHERE resource = $1 AND alarm_at <= now() AND (alarm_at, key) > ($2, $3) ORDER BY alarm_at, key LIMIT $4`;
const POSTPONE = `UPDATE evenkeel_documents
  SET alarm_at = now() + least(power(2, least(alarm_tries, 12)), 3600) * interval '1 second',
    alarm_tries = alarm_tries + 1, version = DEFAULT
  WHERE ${KEY} AND alarm_at <= now() RETURNING ${ROW}`;

/** The rows of one resource. */
export class Rows {
  readonly #pool: Pool;
  readonly #resource: string;

  /** @param resource - its name in any spelling, such as `carts` or `stream:carts`. The table has the shortest. */
  constructor(pool: Pool, resource: string) {
    const { key, name } = parseResource(resource);
    this.#pool = pool;
    this.#resource = parseResource(name).key === key ? name : key;
  }

  select(key: string): Promise<Row | null> {
    return this.#row(SELECT, key);
  }

  /** Replaces a row, or deletes it for `null`. Returns its new version, or `null` if it no longer had this one. */
  replace(key: string, version: string, content: Content | null): Promise<string | null> {
    if (content === null) return this.#version(DELETE, [key, version]);
    return this.#version(UPDATE, [key, version, content.json, timeText(content.alarmAtMs)]);
  }

  /** Gives a shard a new token, so that no write with an earlier one takes effect any more. */
  async claim(shard: number): Promise<string> {
    const [{ token }] = (await this.#query(CLAIM, [shard])) as [{ token: string }];
    return token;
  }

  /** Like `replace`, for a row that is missing. It also returns `null` if the shard has another token by now. */
  create(
    key: string,
    fence: { shard: number; token: string },
    content: Content | null,
  ): Promise<string | null> {
    const values = [key, fence.shard, fence.token];
    if (content === null) return this.#version(STAY_MISSING, values);
    return this.#version(INSERT, [...values, content.json, timeText(content.alarmAtMs)]);
  }

  /** Returns the next alarms that are due by the database's clock, the earliest first. */
  async listDue(after: DueAlarm | undefined, limit: number): Promise<DueAlarm[]> {
    const values = [timeText(after?.atMs ?? null) ?? '-infinity', after?.key ?? '', limit];
    const rows = (await this.#query(LIST_DUE, values)) as { key: string; alarm: string }[];
    return rows.map(({ key, alarm }) => ({ key, atMs: Number(alarm) }));
  }

  /**
   * Puts an alarm that is due off until its next try, and returns the row. Returns `null` if none is due. That happens before
   * each try, so an alarm also backs off if it crashes its worker, and does not run while the database takes no writes.
   */
  postpone(key: string): Promise<Row | null> {
    return this.#row(POSTPONE, key);
  }

  async #row(sql: string, key: string): Promise<Row | null> {
    const [row] = (await this.#query(sql, [key])) as {
      json: string;
      version: string;
      alarm: string | null;
    }[];
    if (row === undefined) return null;
    return { json: row.json, version: row.version, alarmAtMs: row.alarm === null ? null : Number(row.alarm) };
  }

  async #version(sql: string, values: unknown[]): Promise<string | null> {
    const [row] = (await this.#query(sql, values)) as { version: string }[];
    return row?.version ?? null;
  }

  async #query(sql: string, values: unknown[]): Promise<readonly unknown[]> {
    return (await this.#pool.query(sql, [this.#resource, ...values])).rows;
  }
}

function timeText(atMs: number | null): string | null {
  return atMs === null ? null : new Date(atMs).toISOString();
}
