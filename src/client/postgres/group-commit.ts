import type { Clock } from '../../platform/clock.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { isRefusal } from './sql-states.ts';
import { statementsFor, type Statements } from './statements.ts';
import { findRulesSql, noRulesSql, type Findings } from './table-rules.ts';
import { tableNames, type Pool } from './tables.ts';

/** While the table has a rule, the store looks this often whether that is gone, ms. */
const LOOK_EVERY_MS = 60_000;

interface GroupCommitOptions {
  readonly clock: Clock;
  readonly schema: string | undefined;
  /** The program's option `groupCommit`. */
  readonly chosen: boolean | undefined;
}

/**
 * Decides whether changes and loads share statements. Unless the program has chosen, they do so only in a table without a rule
 * of the program, such as a trigger, which would see only the last document of a group. A shared write tests that itself, so
 * an answer that is out of date only costs time.
 */
export class GroupCommit {
  /** Whether a shared write must take effect only in a table without a rule. */
  readonly isGuarded: boolean;
  readonly #pool: Pool;
  readonly #options: GroupCommitOptions;
  #statements: Statements;
  #isTablePlain = false;
  #nextLookAtMs = -Infinity;

  constructor(pool: Pool, options: GroupCommitOptions) {
    this.isGuarded = options.chosen === undefined;
    this.#pool = pool;
    this.#options = options;
    this.#statements = statementsFor(options.schema, this.isGuarded ? 'false' : undefined);
  }

  /** The statements for writes that several changes share. They may differ after each look. */
  get statements(): Statements {
    return this.#statements;
  }

  /** Answers from the last look at the table, and starts the next one if that is due. */
  isOn(): boolean {
    if (this.#isLookDue()) unawaited(this.look());
    return this.#options.chosen ?? this.#isTablePlain;
  }

  async lookIfDue(): Promise<void> {
    if (this.#isLookDue()) await this.look();
  }

  /** Looks for rules in the table. It never rejects. */
  async look(): Promise<void> {
    const { clock, schema } = this.#options;
    const { documents } = tableNames(schema);
    this.#nextLookAtMs = clock.now() + LOOK_EVERY_MS;
    try {
      const findings = (await this.#pool.query(findRulesSql(documents))).rows[0] as Findings;
      this.#statements = statementsFor(schema, noRulesSql(documents, findings));
      this.#isTablePlain = findings.kind !== 'has rules';
    } catch (error) {
      // Callers hear of an outage through their own statements. A catalog that is closed to the store may hide a rule.
      if (isRefusal(error)) this.#isTablePlain = false;
    }
  }

  #isLookDue(): boolean {
    return this.isGuarded && !this.#isTablePlain && this.#options.clock.now() >= this.#nextLookAtMs;
  }
}
