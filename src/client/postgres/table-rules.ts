// The SQL that finds out whether anything judges or watches the table's writes.
//
// The search for such rules costs PostgreSQL several times as much as a write, mostly to plan it. So the store searches once, and
// takes a signature of everything that could bring a rule. Each shared write then only tests that the signature is the same.

/** The result of `findRulesSql`. */
export interface Findings {
  readonly signature: string;
  readonly kind: 'has rules' | 'has partitions' | 'plain';
}

const OTHER_SLOTS = `pg_get_replication_slots() WHERE plugin <> 'pgoutput'`;
// Publications are read from the catalogs, because `pg_get_publication_tables` waits for the lock of each published table.
const PUBLISHES_ALL = 'pg_publication WHERE puballtables';
/** `refobjid` is a published schema. Before PostgreSQL 15, the catalog does not exist. */
const PUBLISHED_SCHEMAS = `pg_depend WHERE classid = to_regclass('pg_catalog.pg_publication_namespace')`;

/** The signature comes first, so that a slot that appears during the statement cannot be in it without being found. */
export function findRulesSql(documents: string): string {
  return `SELECT ${signatureSql(documents)}::text AS signature,
    CASE WHEN EXISTS (${rulesSql(documents)}) THEN 'has rules'
      WHEN EXISTS (SELECT FROM pg_partition_tree('${documents}') WHERE level > 0) THEN 'has partitions' ELSE 'plain' END AS kind`;
}

/** Returns a condition that holds only while the table has no rule. The signature does not cover the rules of partitions. */
export function noRulesSql(documents: string, { signature, kind }: Findings): string {
  if (kind === 'plain') return `${signatureSql(documents)} = '${BigInt(signature)}'`;
  return `NOT EXISTS (${rulesSql(documents)})`;
}

/**
 * `pg_depend` has a row for each trigger, constraint, index, rewrite rule, policy, generated column, publication and partition of a table.
 * A publication of a whole schema or database has none, and neither has a slot. The rows are sorted, because their order
 * would otherwise change with the plan.
 */
export function signatureSql(documents: string): string {
  const oid = `'${documents}'::regclass::oid`;
  return `hashtextextended(concat(row_security_active(${oid}),
    ARRAY(SELECT objid FROM pg_depend WHERE refclassid = 'pg_class'::regclass::oid AND refobjid = ${oid} ORDER BY objid),
    ARRAY(SELECT true FROM ${PUBLISHES_ALL}), ARRAY(SELECT refobjid FROM ${PUBLISHED_SCHEMAS} ORDER BY refobjid),
    ARRAY(SELECT datoid FROM ${OTHER_SLOTS})), '0')`;
}

/**
 * A foreign key is a trigger too, and a generated column can refuse a document by its type or by `NOT NULL`. The table may have
 * been replaced by one with partitions, which have rules of their own. A slot of `pgoutput` sees only what is published.
 * A policy judges no write of a role that it does not bind.
 */
function rulesSql(documents: string): string {
  const oid = `'${documents}'::regclass`;
  const has = (rows: string): string => `(SELECT true FROM ${rows} LIMIT 1)`;
  return `SELECT FROM pg_class AS part
    WHERE oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree(${oid})) || ${oid}::oid)
      AND (row_security_active(part.oid) OR relhasrules OR relchecks > 0 OR ${has('pg_trigger WHERE tgrelid = part.oid')}
        OR ${has(`pg_attribute WHERE attrelid = part.oid AND attgenerated <> '' AND NOT attisdropped`)}
        OR ${has('pg_index WHERE indrelid = part.oid AND (indisunique OR indisexclusion) AND NOT indisprimary')}
        OR ${has(PUBLISHES_ALL)} OR ${has(`${PUBLISHED_SCHEMAS} AND refobjid = part.relnamespace`)}
        OR ${has('pg_publication_rel WHERE prrelid = part.oid OR prrelid IN (SELECT pg_partition_ancestors(part.oid))')}
        OR ${has(`${OTHER_SLOTS} AND datoid = (SELECT oid FROM pg_database WHERE datname = current_database())`)})`;
}
