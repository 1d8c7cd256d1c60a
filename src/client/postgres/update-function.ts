// A function in the schema that runs the shared update, so that each connection of the server plans that statement only once.
//
// A prepared statement would do the same, but behind a pooler the next call may reach a connection that lacks it. The function
// is only a cache: it has the store's own statement, and the store sends that statement itself whenever it cannot use the function.
import { createHash } from 'node:crypto';
import { statementsFor } from './statements.ts';
import { inSchema, tableNames } from './table-names.ts';
import { signatureSql } from './table-rules.ts';

const PARAMETERS = '(text, text, bigint)';
/** Up to this size, any plan is fast enough. */
const SMALL_TABLE_BYTES = 64 * 1_024;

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
  const find = `SELECT 'found' FROM pg_proc WHERE oid = to_regprocedure('${name}${PARAMETERS}')
    AND proowner = ${owner} AND has_function_privilege(oid, 'EXECUTE')`;
  return {
    // If two workers make it at once, the second is refused.
    create: `DO $$ BEGIN
      IF pg_has_role(${owner}, 'USAGE') AND NOT EXISTS (${find}) THEN
        CREATE OR REPLACE FUNCTION ${name}${definition};
        EXECUTE 'ALTER FUNCTION ${name}${PARAMETERS} OWNER TO ' || ${owner}::regrole;
      END IF;
    EXCEPTION WHEN OTHERS THEN NULL;
    END $$`,
    find,
    call: (signature) => `SELECT * FROM ${name}($1::text, $2::text, '${BigInt(signature)}'::bigint)`,
  };
}

/**
 * PostgreSQL keeps a plan while the table grows, and in an empty table any scan looks cheap. So the settings rule out a scan of the
 * whole table, and the two equal branches give a large table a plan of its own, which does not take an index of the program for
 * the primary key. A catalog without an index must still be scanned, and the penalty for that would start the compiler `jit`.
 */
function definitionOf(schema: string | undefined): string {
  const { documents } = tableNames(schema);
  const { updateMany } = statementsFor(schema, `${signatureSql(documents)} = $3`);
  return `${PARAMETERS} RETURNS TABLE (place text, version text, "json" text, alarm text) LANGUAGE plpgsql
    SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $body$
    #variable_conflict use_column
    BEGIN
      IF pg_relation_size('${documents}') <= ${SMALL_TABLE_BYTES} THEN RETURN QUERY ${updateMany};
      ELSE RETURN QUERY ${updateMany};
      END IF;
    END $body$`;
}
