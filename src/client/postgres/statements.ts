// The statements of the store. Each is a transaction of its own, so they work through a pooler in transaction mode.
// JSON and times travel as text in both directions, because drivers differ in how they convert other types.
//
// A write takes effect only on the version of the row that it was decided on, and gives the row a new one that the worker
// has chosen. A missing row has no version. So a write to one needs the shard's token, which each ownership replaces before it first makes such a write.
// Without that, a late insert could bring back a document that has been deleted since.
import { reachedSql } from './one-table.ts';
import { tableNames } from './table-names.ts';

// PostgreSQL parses and plans each statement every time. A number in quotes takes the type that is needed, which spares it a search for casts.
const secondsOf = (time: string): string => `date_part('epoch', ${time})`;
const msOf = (time: string): string => `round(${secondsOf(time)} * '1000')::text`;
const timeIn = (parameter: string): string => `${parameter}::text::timestamptz`;

/** A larger document gains nothing from sharing a statement, and would hold the other documents up. */
export const MOST_SHARED_SIZE = 16 * 1_024;

/**
 * What the store calls a row's version: the column, and then a hash of the content, since another program may update a row and
 * leave the column as it is. Unlike `xmin`, the hash also shows what a trigger has written in the store's own transaction.
 */
const VERSION = `concat(version, '/', hashtextextended(data::text, '0'), '/', ${secondsOf('alarm_at')})`;
const ROW = `data::text AS json, ${VERSION} AS version, ${msOf('alarm_at')} AS alarm`;
/** A trigger may store something else than what was sent. */
const answerTo = (json: string): string =>
  `${VERSION} AS version, nullif(data::text, ${json}) AS json, ${msOf('alarm_at')} AS alarm`;
const KEY = 'resource = $1 AND key = $2';

export type Statements = Readonly<
  Record<
    | 'select'
    | 'selectMany'
    | 'update'
    | 'updateUnlocked'
    | 'updateMany'
    | 'findFree'
    | 'delete'
    | 'deleteUnlocked'
    | 'claim'
    | 'insert'
    | 'stayMissing'
    | 'listDue'
    | 'postpone'
    | 'findTry',
    string
  >
>;

/**
 * Returns the statements for the tables in a schema. The first parameter of each is the resource.
 *
 * @param condition - SQL without which no write of a document takes effect
 */
export function statementsFor(schema: string | undefined, condition?: string): Statements {
  const { documents, fences } = tableNames(schema);
  const guard = condition === undefined ? '' : ` AND ${condition}`;
  const reached = `${reachedSql(documents)} AS reached`;
  const fence = `FROM ${fences} WHERE resource = $1 AND shard = $3 AND token = $4${guard}`;
  const isUnlocked = (lock: string): string =>
    `EXISTS (SELECT FROM ${documents} WHERE ${KEY} FOR ${lock} SKIP LOCKED)`;
  const update = `UPDATE ${documents} SET data = $4::text::json, alarm_at = ${timeIn('$5')}, version = $6,
      alarm_tries = CASE WHEN alarm_at = ${timeIn('$5')} THEN alarm_tries ELSE 0 END
      WHERE ${KEY} AND ${VERSION} = $3${guard}`;
  const remove = `DELETE FROM ${documents} WHERE ${KEY} AND ${VERSION} = $3${guard}`;
  return {
    select: `SELECT ${reached}, found.* FROM (SELECT) AS always
      LEFT JOIN (SELECT ${ROW} FROM ${documents} WHERE ${KEY}) AS found ON true`,
    // The limit forces one search of the index for each key. With old statistics, a plain join reads the whole resource.
    // The compressed size is known without reading the document, and already rules out most large ones.
    selectMany: `SELECT wanted.place::text, ${reached}, found.*
      FROM json_array_elements_text($2::text::json) WITH ORDINALITY AS wanted (name, place),
      LATERAL (SELECT ${ROW} FROM ${documents} WHERE resource = $1 AND key = wanted.name
        AND CASE WHEN pg_column_size(data) <= ${MOST_SHARED_SIZE} THEN octet_length(data::text) <= ${MOST_SHARED_SIZE} END LIMIT 1) AS found`,
    update: `${update} RETURNING ${answerTo('$4::text')}`,
    updateUnlocked: `${update} AND ${isUnlocked('NO KEY UPDATE')} RETURNING ${answerTo('$4::text')}`,
    // Locked rows are left out, so one lock holds no other key up, and two such statements cannot deadlock. The result has
    // places and not keys, because two ownerships of a shard may write the same key, and only one of them succeeds.
    updateMany: `UPDATE ${documents} AS stored SET data = sent.json::json, alarm_at = sent.alarm, version = sent.next,
      alarm_tries = CASE WHEN stored.alarm_at = sent.alarm THEN alarm_tries ELSE 0 END
      FROM json_to_recordset($2::text::json) AS sent (place integer, key text, base text, next uuid, json text, alarm timestamptz),
      LATERAL (SELECT tableoid, ctid FROM ${documents} WHERE resource = $1 AND key = sent.key AND ${VERSION} = sent.base
        FOR NO KEY UPDATE SKIP LOCKED) AS unlocked
      WHERE stored.ctid = unlocked.ctid AND stored.tableoid = unlocked.tableoid${guard}
      RETURNING sent.place::text, ${answerTo('sent.json')}`,
    findFree: `SELECT version::text FROM ${documents} WHERE ${KEY} AND ${VERSION} = $3 FOR UPDATE SKIP LOCKED`,
    delete: `${remove} RETURNING version::text`,
    deleteUnlocked: `${remove} AND ${isUnlocked('UPDATE')} RETURNING version::text`,
    claim: `INSERT INTO ${fences} (resource, shard) VALUES ($1, $2)
      ON CONFLICT (resource, shard) DO UPDATE SET token = DEFAULT RETURNING token::text, ${reached}`,
    // The lock makes the next claim wait until this insert has ended.
    insert: `INSERT INTO ${documents} (resource, key, data, alarm_at, version)
      SELECT $1, $2, $5::text::json, ${timeIn('$6')}, $7::uuid ${fence} FOR SHARE
      ON CONFLICT (resource, key) DO NOTHING RETURNING ${answerTo('$5::text')}`,
    stayMissing: `SELECT token::text AS version ${fence} AND NOT EXISTS (SELECT FROM ${documents} WHERE ${KEY})`,
    listDue: `SELECT key, ${msOf('alarm_at')} AS alarm FROM ${documents}
      WHERE resource = $1 AND alarm_at <= least(now(), ${timeIn('$5')}) AND (alarm_at, key) > (${timeIn('$2')}, $3)
      ORDER BY alarm_at, key LIMIT $4`,
    postpone: `UPDATE ${documents}
      SET alarm_at = now() + least(power(2, least(alarm_tries, 12)), 3600) * interval '1 second',
        alarm_tries = alarm_tries + 1, version = $4
      FROM (SELECT alarm_at AS due_at FROM ${documents} WHERE ${KEY}) AS before
      WHERE ${KEY} AND alarm_at <= least(now(), ${timeIn('$3')}) AND version <> $4 AND ${isUnlocked('NO KEY UPDATE')}
      RETURNING ${ROW}, ${msOf('due_at')} AS due, alarm_tries::text AS tries`,
    findTry: `SELECT ${ROW}, alarm_tries::text AS tries FROM ${documents} WHERE ${KEY} AND version = $3`,
  };
}
