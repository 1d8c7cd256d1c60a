// The tables of the store, which are a stored format: docs/reference/formats.md says how to change one.
import { EvenkeelError } from '../../errors.ts';

/** What the store needs of a `Pool` of the package `pg`. */
export interface Pool {
  /** Runs one statement on any connection, as `pg` does. */
  query(sql: string, values?: unknown[]): Promise<{ readonly rows: readonly unknown[] }>;
}

const FORMAT = 1;

/** The SQL that makes the store's tables, for a program with migrations of its own. It needs PostgreSQL 13. */
export const TABLES_SQL: string = `CREATE TABLE IF NOT EXISTS evenkeel_documents (
  resource text NOT NULL,
  key text COLLATE "C" NOT NULL,
  data json NOT NULL,
  version uuid NOT NULL DEFAULT gen_random_uuid(),
  alarm_at timestamptz(3),
  alarm_tries integer NOT NULL DEFAULT 0,
  PRIMARY KEY (resource, key)
);
CREATE INDEX IF NOT EXISTS evenkeel_alarms ON evenkeel_documents (resource, alarm_at, key) WHERE alarm_at IS NOT NULL;
CREATE TABLE IF NOT EXISTS evenkeel_fences (
  resource text NOT NULL,
  shard integer NOT NULL,
  token uuid NOT NULL DEFAULT gen_random_uuid(),
  PRIMARY KEY (resource, shard)
);
COMMENT ON TABLE evenkeel_documents IS 'evenkeel format ${FORMAT}';
`;

/** The lock lets workers start together. Tables that exist are left alone, since even `IF NOT EXISTS` would lock them. */
const CREATE = `DO $$ BEGIN
  PERFORM pg_advisory_xact_lock(hashtext('evenkeel_documents'));
  IF to_regclass('evenkeel_documents') IS NULL OR to_regclass('evenkeel_fences') IS NULL THEN ${TABLES_SQL} END IF;
END $$`;

const UNDEFINED_TABLE = '42P01';

/** The updates change nothing. They fail like real ones on a standby, or if the user may not write. */
const INSPECT = `WITH fences AS (UPDATE evenkeel_fences SET token = token WHERE false),
  documents AS (UPDATE evenkeel_documents SET version = version WHERE false)
  SELECT obj_description('evenkeel_documents'::regclass, 'pg_class') AS comment`;

/**
 * Makes the store's tables, unless they exist. Every worker may call it at its start.
 *
 * @throws the driver's error; `newer_format` if a later release has made the tables.
 */
export async function createTables(pool: Pool): Promise<void> {
  checkPool('createTables', pool);
  await pool.query(CREATE);
  await checkTables(pool);
}

/** Throws unless the tables exist, can be written, and have a format that this release knows. */
export async function checkTables(pool: Pool): Promise<void> {
  const { rows } = await pool.query(INSPECT).catch((cause: { code?: string }) => {
    if (cause.code !== UNDEFINED_TABLE) throw cause;
    const message = "the store's tables are missing: call createTables(pool), or run TABLES_SQL";
    throw Object.assign(new EvenkeelError('not_found', message), { cause });
  });
  const [{ comment }] = rows as [{ comment: string | null }];
  const format = Number(/^evenkeel format (\d+)/.exec(comment ?? '')?.[1] ?? FORMAT);
  if (format <= FORMAT) return;
  const message = `the table evenkeel_documents has format ${format}, and this release knows only ${FORMAT}: upgrade evenkeel`;
  throw new EvenkeelError('newer_format', message);
}

export function checkPool(owner: string, pool: Pool | undefined): void {
  if (typeof pool?.query !== 'function')
    throw new EvenkeelError(
      'invalid_argument',
      `${owner}: the first argument must be a Pool of the package pg`,
    );
}
