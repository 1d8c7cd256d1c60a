// A function in the schema that runs the shared update, so that each connection of the server plans that statement only once.
//
// A prepared statement would do the same, but behind a pooler the next call may reach a connection that lacks it. The function
// is only a cache: it has the store's own statement, and the store sends that statement itself whenever it cannot use the function.
import { createHash } from 'node:crypto';
import { statementsFor } from './statements.ts';
import { inSchema, tableNames } from './table-names.ts';
import { signatureSql } from './table-rules.ts';

const PARAMETERS = '(text, text, bigint)';

export interface UpdateFunction {
  /** Makes the function if it is missing and the role may act as the table's owner. It ignores a refusal. */
  readonly create: string;
  /** Has a row if the store may call the function. */
  readonly find: string;
  /** Returns a replacement for `updateMany`, which takes effect only while the table has this signature. */
  readonly call: (signature: string) => string;
}

/** Returns the SQL for the function of a schema. */
export function updateFunctionFor(schema: string | undefined): UpdateFunction {
  const { documents } = tableNames(schema);
  const definition = definitionOf(schema);
  // The hash gives a release with other SQL a function of its own. By the table's name, `Connections` recognises a running call.
  const hash = createHash('sha256').update(definition).digest('hex').slice(0, 16);
  const name = inSchema(schema, `evenkeel_documents_update_${hash}`);
  const owner = `(SELECT relowner FROM pg_class WHERE oid = '${documents}'::regclass)`;
  // The function runs with its caller's privileges. Only the table's owner is trusted with that, as it is with triggers.
  const trusted = `SELECT 'found' FROM pg_proc WHERE oid = to_regprocedure('${name}${PARAMETERS}')
    AND proowner = ${owner} AND has_function_privilege(oid, 'EXECUTE')`;
  return {
    // If two workers make it at once, the second is refused.
    create: `DO $$ BEGIN
      IF pg_has_role(${owner}, 'USAGE') AND NOT EXISTS (${trusted}) THEN
        CREATE OR REPLACE FUNCTION ${name}${definition};
        EXECUTE 'ALTER FUNCTION ${name}${PARAMETERS} OWNER TO ' || ${owner}::regrole;
      END IF;
    EXCEPTION WHEN OTHERS THEN NULL;
    END $$`,
    find: `${trusted} AND NOT EXISTS (${rivalIndexSql(documents)})`,
    call: (signature) => `SELECT * FROM ${name}($1::text, $2::text, '${BigInt(signature)}'::bigint)`,
  };
}

/**
 * Finds an index of the program that has a column of the primary key. While the table is small, a plan may take that index, and
 * later read a whole resource for each row. A plan for any resource and key cannot take a partial index.
 */
function rivalIndexSql(documents: string): string {
  return `SELECT FROM pg_index AS own JOIN pg_index AS other USING (indrelid)
    WHERE indrelid = '${documents}'::regclass AND own.indisprimary AND NOT other.indisprimary
      AND other.indpred IS NULL AND other.indkey::int2[] && own.indkey::int2[]`;
}

/**
 * PostgreSQL keeps a plan while the table grows, so the settings rule out a scan of the whole table, which looks cheap while that
 * is empty. A catalog without an index must still be scanned, and the penalty for that would start the compiler `jit`.
 */
function definitionOf(schema: string | undefined): string {
  const { documents } = tableNames(schema);
  const { updateMany } = statementsFor(schema, `${signatureSql(documents)} = $3`);
  return `${PARAMETERS} RETURNS TABLE (place text, version text, "json" text, alarm text) LANGUAGE plpgsql
    SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $body$
    #variable_conflict use_column
    BEGIN RETURN QUERY ${updateMany}; END $body$`;
}
