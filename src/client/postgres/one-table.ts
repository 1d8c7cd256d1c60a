import { EvenkeelError } from '../../errors.ts';

/**
 * Returns the SQL for a text that says which table a statement has reached, such as `table shop.public.evenkeel_documents`.
 * It has names and no ids, so that it outlasts a restore.
 */
export function reachedSql(documents: string): string {
  const oid = `'${documents}'::regclass::oid`;
  // Two calls cost less than planning a subquery.
  const table = `(pg_identify_object('pg_class'::regclass::oid, ${oid}, 0))`;
  return `concat(CASE WHEN row_security_active(${oid}) THEN 'row-level security of the ' END,
    ${table}.type, ' ', current_database(), '.', ${table}.identity)`;
}

/**
 * Makes sure that a key means one row for all callers, since they share the worker's memory. Once two statements have reached
 * different rows, nothing in memory can be attributed to a caller, so the store refuses for good.
 */
export class OneTable {
  #first: string | null = null;
  #other: string | null = null;
  /** What the latest check has reached, once any has passed. */
  #checked: string | null = null;

  /**
   * Like `note`, for the store's check. That runs for no caller, so if it reaches another table than before, the database has
   * moved, and the worker ends. A pool that depends on the caller must not end it: the next process would trust that pool again.
   */
  noteCheck(reached: string): void {
    const before = this.#checked;
    // A restart cures neither a view nor row-level security, so the worker ends only once those are gone.
    if (before !== null && reached !== before && reached.startsWith('table ')) {
      this.#other ??= reached;
      const message = `the pool has led to the ${before} and now leads to the ${reached}, so this worker ends, and must be started again`;
      throw new EvenkeelError('invalid_argument', message, { reason: 'rows_differ', endsWorker: true });
    }
    if (before !== null) this.#checked = reached;
    this.note(reached);
    this.#checked = reached;
  }

  /** Takes the result of `reachedSql`, and throws unless the store may go on. */
  note(reached: string): void {
    if (this.#first === null && !reached.startsWith('table '))
      throw refusal(`the ${reached} may show each caller other rows`);
    this.#first ??= reached;
    if (reached !== this.#first) this.#other ??= reached;
    this.assert();
  }

  assert(): void {
    if (this.#other !== null)
      throw refusal(
        `the pool has led to the ${this.#first} and then to the ${this.#other}, so this worker must be restarted`,
      );
  }
}

function refusal(why: string): EvenkeelError {
  const message = `${why}. A key must mean one row for all callers: put the tenant into the key, and give the store a pool that always reaches the whole table`;
  return new EvenkeelError('invalid_argument', message, { reason: 'rows_differ' });
}
