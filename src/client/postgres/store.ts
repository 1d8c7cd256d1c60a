import { AsyncResource } from 'node:async_hooks';
import { createSystemClock } from '../../platform/clock.ts';
import { Semaphore } from '../../platform/semaphore.ts';
import { checkOptions } from '../connecting/option-checks.ts';
import { stateByKey } from '../worker/keys/state-by-key.ts';
import type { OwnedShard } from '../worker/options.ts';
import { Alarms } from './alarms.ts';
import { connectionsOf } from './connections.ts';
import { GroupCommit } from './group-commit.ts';
import { OneTable } from './one-table.ts';
import { STORE_RULES, type Documents, type PostgresStoreOptions } from './options.ts';
import { reportsFor } from './reports.ts';
import { RowCache } from './row-cache.ts';
import { Rows } from './rows.ts';
import { ShardDocuments } from './shard-documents.ts';
import { StoredRow } from './stored-row.ts';
import { checkPool, checkTables, type Pool } from './tables.ts';

/**
 * Returns the options of `joinCluster` for a service that keeps a JSON document for each key in PostgreSQL. A change is
 * stored before it is answered, and a key that was used lately is read from memory.
 *
 * @param pool A `Pool` of the package `pg`, with time limits. `createTables` must have run in its database.
 * @throws {EvenkeelError} `invalid_argument`
 * @example
 * const worker = await joinCluster({ id, resources, ...postgresStore(pool, { empty: () => ({ items: [] }) }) });
 * await worker.run('carts', key, ({ state }) => state.change(key, (cart) => cart.items.push(item)));
 */
export function postgresStore<Document = Record<string, unknown>>(
  pool: Pool,
  options: PostgresStoreOptions<Document> = {},
): {
  /** Gives a shard its state. */
  readonly onActivate: (shard: OwnedShard) => Documents<Document>;
  /** Tests whether the tables can be reached and written. */
  readonly check: () => Promise<void>;
} {
  checkPool('postgresStore', pool);
  checkOptions('postgresStore', options, STORE_RULES);
  const { clock = createSystemClock(), schema } = options;
  const { loadMs, idleMs, maxKeys, trustMs = 60_000, maxBytes = 64 * 2 ** 20 } = options;
  const { onAlarm, alarmsAtOnce = 5 } = options;
  const reports = reportsFor(pool, options.onError, options.onWarning);
  const connections = connectionsOf(pool, clock);
  const oneTable = new OneTable();
  const groupCommit = new GroupCommit(connections, { clock, schema, chosen: options.groupCommit });
  const cache = new RowCache(clock, { trustMs, maxBytes });
  const lockWaits = { count: 0 };
  /** The shards of a resource use the same `Rows`, so that they can share statements. */
  const rowsByResource = new Map<string, Rows>();
  const rowsOf = (resource: string): Rows => {
    const rows =
      rowsByResource.get(resource) ??
      new Rows(connections, resource, { clock, schema, groupCommit, oneTable, lockWaits });
    rowsByResource.set(resource, rows);
    return rows;
  };
  const keyed = stateByKey<StoredRow>({
    clock,
    loadMs,
    idleMs,
    maxKeys,
    async load(key, { resource }) {
      const stored = new StoredRow(cache, () => rowsOf(resource).select(key));
      await stored.reread();
      return stored;
    },
  });
  const slots = new Semaphore(alarmsAtOnce);
  /** The alarms of each resource of each worker. A test may give one store to several workers. */
  const alarmsBy = new WeakMap<object, Alarms<Document>>();
  return {
    // A heartbeat may run in the async context of a request, by which the pool could choose its database.
    check: AsyncResource.bind(async () => {
      await checkTables(pool, { schema, reports, oneTable, through: connections });
      await groupCommit.lookIfDue();
    }),
    onActivate(shard) {
      const { resource } = shard;
      const rows = rowsOf(resource);
      const keys = keyed.onActivate(shard);
      const documents = new ShardDocuments(shard, {
        rows,
        keys,
        clock,
        reports,
        groupCommit,
        oneTable,
        options,
      });
      const { host } = documents;
      if (onAlarm !== undefined && host !== undefined) {
        // A worker has one tracker of loads for each resource.
        const alarms =
          alarmsBy.get(host.loads) ??
          new Alarms({ resource, rows, clock, slots, onAlarm, reports, record: host.store });
        alarmsBy.set(host.loads, alarms);
        alarms.add(documents);
      }
      // The state stays the object of `stateByKey`, so that `reload()` concerns one key and not the whole shard.
      return Object.assign(keys, {
        read: (key) => documents.read(key),
        change: (key, edit) => documents.change(key, edit),
        delete: (key) => documents.delete(key),
      } satisfies Documents<Document>);
    },
  };
}
