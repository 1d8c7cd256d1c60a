import type { EvenkeelError } from '../../errors.ts';
import { createSystemClock } from '../../platform/clock.ts';
import { Semaphore } from '../../platform/semaphore.ts';
import { checkOptions } from '../connecting/option-checks.ts';
import { stateByKey } from '../worker/keys/state-by-key.ts';
import type { OwnedShard } from '../worker/options.ts';
import { keyScopeOf } from '../worker/scopes.ts';
import { Alarms } from './alarms.ts';
import { STORE_RULES, type Documents, type PostgresStoreOptions } from './options.ts';
import { Rows } from './rows.ts';
import { ShardDocuments, type Known } from './shard-documents.ts';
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
  const { clock = createSystemClock(), loadMs, idleMs, maxKeys, onAlarm, alarmsAtOnce = 5 } = options;
  const keyed = stateByKey<Known>({
    ...{ clock, loadMs, idleMs, maxKeys },
    load: async (key, { resource }) => ({ row: await new Rows(pool, resource).select(key) }),
  });
  const slots = new Semaphore(alarmsAtOnce);
  const report = (error: EvenkeelError): void => tell(options.onError ?? print, error);
  /** The alarms of each resource of each worker. A test may give one store to several workers. */
  const alarmsBy = new WeakMap<object, Alarms<Document>>();
  return {
    check: () => checkTables(pool),
    onActivate(shard) {
      const { resource } = shard;
      const [rows, keys] = [new Rows(pool, resource), keyed.onActivate(shard)];
      const documents = new ShardDocuments(shard, { rows, keys, clock, options });
      // A worker has one tracker of loads for each resource.
      const owner = keyScopeOf(shard)?.host.loads;
      if (onAlarm !== undefined && owner !== undefined) {
        const alarms = alarmsBy.get(owner) ?? new Alarms({ resource, rows, clock, slots, onAlarm, report });
        alarmsBy.set(owner, alarms);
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

/** A failure of the program's `onError` must not end the alarms, nor the process. */
function tell(onError: (error: EvenkeelError) => unknown, error: EvenkeelError): void {
  Promise.resolve(error)
    .then((each) => onError(each))
    .catch(() => print(error));
}

function print({ message }: EvenkeelError): void {
  process.stderr.write(`evenkeel: ${message}\n`);
}
