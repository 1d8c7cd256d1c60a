import type { Clock } from '../../platform/clock.ts';
import { textOf } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { Reports } from './reports.ts';
import { isRefusal } from './sql-states.ts';
import { statementsFor } from './statements.ts';
import type { Pool } from './tables.ts';

/** While the store is in use, it looks at the table this often, ms. */
const LOOK_EVERY_MS = 60_000;

interface GroupCommitOptions {
  readonly clock: Clock;
  readonly schema: string | undefined;
  readonly reports: Reports;
  /** The program's option `groupCommit`. */
  readonly chosen: boolean | undefined;
}

/**
 * Decides whether changes and loads share statements. Unless the program has chosen, they do so only in a table that is known
 * to have no trigger, constraint, policy or publication of the program. Such a rule would see only the last document of a group.
 */
export class GroupCommit {
  readonly #pool: Pool;
  readonly #options: GroupCommitOptions;
  #isTablePlain = false;
  #nextLookAtMs = -Infinity;

  constructor(pool: Pool, options: GroupCommitOptions) {
    this.#pool = pool;
    this.#options = options;
  }

  /** Answers from the last look at the table, and starts the next one if that is due. */
  isOn(): boolean {
    if (this.#isLookDue()) unawaited(this.lookIfDue());
    return this.#options.chosen ?? this.#isTablePlain;
  }

  /** Looks for rules in the table. It never rejects. */
  async lookIfDue(): Promise<void> {
    const { clock, schema, reports } = this.#options;
    if (!this.#isLookDue()) return;
    this.#nextLookAtMs = clock.now() + LOOK_EVERY_MS;
    try {
      this.#isTablePlain = (await this.#pool.query(statementsFor(schema).findRules)).rows.length === 0;
    } catch (error) {
      // The last answer stays. Callers hear of an outage through their own statements, but nothing else would show a refusal.
      if (!this.#isTablePlain && isRefusal(error))
        reports.warn(
          'table_rules',
          `the store cannot look for triggers and constraints of evenkeel_documents (${textOf(error)}), so each change is written by itself. Set groupCommit to true or false`,
        );
      return;
    }
    if (!this.#isTablePlain)
      reports.warn(
        'table_rules',
        'evenkeel_documents has a trigger, a constraint, a generated column, row-level security or a publication, so each change is written by itself. Set groupCommit to false to keep that, or to true for faster writes of which such rules see only the last',
      );
  }

  #isLookDue(): boolean {
    return this.#options.chosen === undefined && this.#options.clock.now() >= this.#nextLookAtMs;
  }
}
