import { statementsFor } from '../../../src/client/postgres/statements.ts';

const NAMES = new Map(Object.entries(statementsFor(undefined)).map(([name, sql]) => [sql, name]));
const isWrite = (name) => !/^(select|find|list|stay)/.test(name);
const reached = 'table test.public.evenkeel_documents';
const refusal = (code) => Object.assign(new Error(`refused with ${code}`), { code, severity: 'ERROR' });

/**
 * The store's statements on a map, behind a pool that is legal but unkind. Each statement takes effect at one moment, and a
 * seed decides when, how often, and what its caller hears. `faults` has the chance of each mishap for a write.
 */
export class UnkindDatabase {
  readonly rows = new Map();
  readonly locked = new Set();
  faults = {};
  /** Called with the new row whenever a statement of the store changes one. */
  onWrite = (_key, _row) => {};
  /** How many statements wait for a lock now, and the most that ever did. */
  readonly lockWaits = { now: 0, most: 0 };
  readonly #tokens = new Map();
  readonly #clock;
  readonly #random;
  #serial = 0;

  constructor(clock, random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Writes a row as another program does. */
  put(key, document) {
    this.rows.set(key, { json: JSON.stringify(document), alarm: null, version: `other-${++this.#serial}` });
  }

  async query(sql, [, ...values] = []) {
    if (sql.includes('pg_stat_activity')) return { rows: [{ running: '0' }] };
    const name = NAMES.get(sql);
    const happens = (fault) => isWrite(name) && this.#random.chance(this.faults[fault] ?? 0);
    const run = () => this.#run(name, values);
    await this.#delay();
    if (happens('refuses')) throw refusal('25006');
    if (happens('late')) {
      this.#clock.setTimeout(() => void run(), this.#random.between(0, 2_000));
      throw new Error('Query read timeout');
    }
    let rows = await run();
    await this.#delay();
    if (happens('loses')) throw new Error('Connection terminated unexpectedly');
    if (happens('repeats')) {
      if (happens('refuses')) throw refusal('25006');
      rows = await run();
    }
    return { rows };
  }

  #delay() {
    const ms = this.#random.between(0, this.#random.pick([1, 5, 5, 200]));
    return new Promise((resolve) => this.#clock.setTimeout(resolve, ms));
  }

  async #run(name, [key, ...rest]) {
    if (name === 'update' || name === 'delete') await this.#unlocked(key);
    const row = this.rows.get(key);
    const isCurrent = row !== undefined && row.version === rest[0] && !this.locked.has(key);
    const isFenced = row === undefined && this.#tokens.get(rest[0]) === rest[1];
    switch (name) {
      case 'select':
        return [{ json: null, ...row, reached }];
      case 'selectMany':
        return JSON.parse(key).flatMap((each, at) =>
          this.rows.has(each) ? { ...this.rows.get(each), place: at + 1, reached } : [],
        );
      case 'update':
      case 'updateUnlocked':
        return isCurrent ? this.#set(key, { json: rest[1], alarm: null, version: rest[3] }) : [];
      case 'updateMany':
        return JSON.parse(key).flatMap(({ key: each, base, next, json, place }) =>
          this.rows.get(each)?.version === base && !this.locked.has(each)
            ? this.#set(each, { json, alarm: null, version: next }).map((answer) => ({ place, ...answer }))
            : [],
        );
      case 'findFree':
        return isCurrent ? [{}] : [];
      case 'delete':
      case 'deleteUnlocked':
        return isCurrent ? this.#set(key, undefined) : [];
      case 'claim':
        return [{ token: this.#tokens.set(key, `token-${++this.#serial}`).get(key), reached }];
      case 'insert':
        return isFenced ? this.#set(key, { json: rest[2], alarm: null, version: rest[4] }) : [];
      case 'stayMissing':
        return isFenced ? [{}] : [];
      default:
        throw new Error(`the database does not know the statement ${name}`);
    }
  }

  async #unlocked(key) {
    this.lockWaits.most = Math.max(this.lockWaits.most, ++this.lockWaits.now);
    while (this.locked.has(key)) await new Promise((resolve) => this.#clock.setTimeout(resolve, 50));
    this.lockWaits.now--;
  }

  #set(key, row) {
    if (row === undefined) this.rows.delete(key);
    else this.rows.set(key, row);
    this.onWrite(key, row);
    return [{ version: row?.version }];
  }
}
