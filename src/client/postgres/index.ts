/** Keeps a JSON document and an alarm for each key of a service in PostgreSQL. */
export type { AlarmTry, Change, Documents, Edit, PostgresStoreOptions } from './options.ts';
export { postgresStore } from './store.ts';
export { createTables, TABLES_SQL, type Pool, type TableOptions } from './tables.ts';
