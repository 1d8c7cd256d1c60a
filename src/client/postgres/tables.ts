// The tables of the store, which are a stored format: docs/internals/formats.md says how to change one.
import { EvenkeelError } from '../../errors.ts';
import { fieldOf } from '../../platform/thrown.ts';
import { checkOptions, type Rules } from '../connecting/option-checks.ts';
import { OneTable, reachedSql } from './one-table.ts';
import { reportsFor, type Reports } from './reports.ts';
import { tableNames } from './table-names.ts';
import { updateFunctionFor } from './update-function.ts';

/** What the store needs of a `Pool` of the package `pg`. */
export interface Pool {
  /** Runs one statement on any connection, as `pg` does. */
  query(sql: string, values?: unknown[]): Promise<{ readonly rows: readonly unknown[] }>;
}

/** Where the store's tables are. */
export interface TableOptions {
  /** The schema of the tables. By default they are found through the connection's `search_path`. */
  readonly schema?: string | undefined;
}

/** A schema's name becomes part of SQL, so it has no character that would need an escape there. */
export const TABLE_RULES: Rules<TableOptions> = {
  schema: {
    expected: 'a name of letters, digits, _ and -, with at most 63 bytes',
    accepts: (name) =>
      typeof name === 'string' && /^[\p{L}\p{N}_-]+$/u.test(name) && Buffer.byteLength(name) <= 63,
  },
};

const FORMAT = 1;
const MISSING: ReadonlySet<unknown> = new Set(['42P01', '3F000']);

/** The SQL that makes the store's tables, for a program with migrations of its own. It needs PostgreSQL 13. */
export const TABLES_SQL: string = tablesSql(undefined);

function tablesSql(schema: string | undefined): string {
  const { documents, fences } = tableNames(schema);
  return `CREATE TABLE IF NOT EXISTS ${documents} (
  resource text NOT NULL,
  key text COLLATE "C" NOT NULL,
  data json NOT NULL,
  version uuid NOT NULL DEFAULT gen_random_uuid(),
  alarm_at timestamptz(3),
  alarm_tries integer NOT NULL DEFAULT 0,
  PRIMARY KEY (resource, key)
);
CREATE INDEX IF NOT EXISTS evenkeel_alarms ON ${documents} (resource, alarm_at, key) WHERE alarm_at IS NOT NULL;
CREATE TABLE IF NOT EXISTS ${fences} (
  resource text NOT NULL,
  shard integer NOT NULL,
  token uuid NOT NULL DEFAULT gen_random_uuid(),
  PRIMARY KEY (resource, shard)
);
COMMENT ON TABLE ${documents} IS 'evenkeel format ${FORMAT}';
`;
}

/**
 * Makes the store's tables, unless they exist. Every worker may call it at its start.
 * If the role owns the tables, it also makes a function that lets PostgreSQL keep the plan of a shared update.
 *
 * @param options With `schema`, it makes that schema too if it is missing.
 * @throws the driver's error; `newer_format` if a later release has made the tables; `invalid_argument` if they are in
 *   an unexpected schema, or may show each caller other rows.
 */
export async function createTables(pool: Pool, options: TableOptions = {}): Promise<void> {
  checkPool('createTables', pool);
  // A call such as `pools.map(createTables)` passes a number here.
  const given = typeof options === 'number' ? {} : options;
  checkOptions('createTables', given, TABLE_RULES);
  const { schema } = given;
  const { documents, fences } = tableNames(schema);
  const createSchema =
    schema === undefined
      ? ''
      : `IF to_regnamespace('"${schema}"') IS NULL THEN CREATE SCHEMA "${schema}"; END IF;`;
  // The lock lets workers start together. Tables that exist are left alone, since even `IF NOT EXISTS` would lock them.
  await pool.query(`DO $$ BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('evenkeel_documents'));
    ${createSchema}
    IF to_regclass('${documents}') IS NULL OR to_regclass('${fences}') IS NULL THEN ${tablesSql(schema)} END IF;
  END $$`);
  await checkTables(pool, { schema, reports: reportsFor(pool), oneTable: new OneTable(), through: pool });
  await pool.query(updateFunctionFor(schema).create);
}

interface Inspection {
  readonly comment: string | null;
  /** The schema that has the tables, and the first schema of the `search_path` that exists. */
  readonly found: string;
  readonly first: string | null;
  readonly path: string;
  readonly reached: string;
  readonly timeout: string;
}

interface CheckOptions {
  readonly schema: string | undefined;
  readonly reports: Reports;
  readonly oneTable: OneTable;
  /** What sends the statement to the pool. */
  readonly through: Pool;
}

/** Throws unless the tables exist where they are expected, show all their rows, can be written, and have a format that this release knows. It warns of risky settings. */
export async function checkTables(
  pool: Pool,
  { schema, reports, oneTable, through }: CheckOptions,
): Promise<void> {
  const { comment, found, first, path, reached, timeout } = await inspect(through, schema);
  const format = Number(/^evenkeel format (\d+)/.exec(comment ?? '')?.[1] ?? FORMAT);
  if (format > FORMAT) {
    const message = `the table evenkeel_documents has format ${format}, and this release knows only ${FORMAT}: upgrade evenkeel`;
    throw new EvenkeelError('newer_format', message);
  }
  const expected = schema ?? expectedSchema(path, first, found);
  if (found !== expected) {
    const message = `the store's tables are in the schema ${found}, although the search_path begins with ${expected}, so they may belong to another environment. Name the right schema in the option schema`;
    throw new EvenkeelError('invalid_argument', message, { reason: 'other_schema', schema: found });
  }
  oneTable.noteCheck(reached);
  if (timeout === '0' && Boolean(fieldOf(fieldOf(pool, 'options'), 'query_timeout')))
    reports.warn(
      'no_statement_timeout',
      'the pool has a query_timeout, but PostgreSQL has no statement_timeout. While the table is locked, as by a migration, reads then go on waiting after the pool has given them up, and can use up the connections of the database: set a statement_timeout below the query_timeout',
    );
}

/** PostgreSQL passes over a schema of the path that is missing or closed to the user, so `first` alone proves too little. */
function expectedSchema(path: string, first: string | null, found: string): string {
  if (first !== null && first !== found) return first;
  const names = (path.match(/"(?:[^"]|"")*"|[^\s,]+/g) ?? []).map((name) =>
    name.startsWith('"')
      ? name.slice(1, -1).replaceAll('""', '"')
      : name.replace(/[A-Z]/g, (letter) => letter.toLowerCase()),
  );
  // A schema with the user's name comes first by default, and seldom exists.
  // Supabase spells it with a backslash.
  const isOfUser = (name: string): boolean => /^\\?\$user$/.test(name);
  const named = names.find((name) => !isOfUser(name)) ?? found;
  return isOfUser(names[0] ?? '') && !names.includes(found) ? found : named;
}

/** The updates change nothing. They fail like real ones on a standby, or if the user may not write. */
async function inspect(pool: Pool, schema: string | undefined): Promise<Inspection> {
  const { documents, fences } = tableNames(schema);
  const sql = `WITH fences AS (UPDATE ${fences} SET token = token WHERE false),
    documents AS (UPDATE ${documents} SET version = version WHERE false)
    SELECT obj_description('${documents}'::regclass, 'pg_class') AS comment, current_schema()::text AS first,
      current_setting('statement_timeout') AS timeout, current_setting('search_path') AS path, ${reachedSql(documents)} AS reached,
      (SELECT nspname::text FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
        WHERE pg_class.oid = '${documents}'::regclass) AS found`;
  try {
    return (await pool.query(sql)).rows[0] as Inspection;
  } catch (cause) {
    if (!MISSING.has(fieldOf(cause, 'code'))) throw cause;
    const call = schema === undefined ? 'createTables(pool)' : 'createTables(pool, { schema })';
    const message = `the store's tables are missing: call ${call}, or run TABLES_SQL`;
    throw Object.assign(new EvenkeelError('not_found', message), { cause });
  }
}

export function checkPool(owner: string, pool: Pool | undefined): void {
  if (typeof pool?.query !== 'function')
    throw new EvenkeelError(
      'invalid_argument',
      `${owner}: the first argument must be a Pool of the package pg`,
    );
}
