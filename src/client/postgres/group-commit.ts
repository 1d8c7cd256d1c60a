import type { Clock } from '../../platform/clock.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { isRefusal } from './sql-states.ts';
import { statementsFor, type Statements } from './statements.ts';
import { tableNames } from './table-names.ts';
import { findRulesSql, noRulesSql, type Findings } from './table-rules.ts';
import type { Pool } from './tables.ts';
import { updateFunctionFor } from './update-function.ts';

/** While the table has a rule or the store does without its function, it looks this often whether that has changed, ms. */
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
  /** The same statements with a call of the function as their shared update, while the store can use that. */
  #withFunction: Statements | null = null;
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
    return this.#withFunction ?? this.#statements;
  }

  /** Answers from the last look at the table, and starts the next one if that is due. */
  isOn(): boolean {
    if (this.#isLookDue()) unawaited(this.look());
    return this.#options.chosen ?? this.#isTablePlain;
  }

  /** Does without the function until the next look. Call it when a shared update has failed, since the function may be gone. */
  suspendFunction(): void {
    if (this.#withFunction !== null) this.#nextLookAtMs = this.#options.clock.now() + LOOK_EVERY_MS;
    this.#withFunction = null;
  }

  async lookIfDue(): Promise<void> {
    if (this.#isLookDue()) await this.look();
  }

  /** Looks for rules in the table, and for the function. It never rejects. */
  async look(): Promise<void> {
    const { clock, schema } = this.#options;
    const { documents } = tableNames(schema);
    this.#nextLookAtMs = clock.now() + LOOK_EVERY_MS;
    try {
      const findings = (await this.#pool.query(findRulesSql(documents))).rows[0] as Findings;
      this.#statements = statementsFor(schema, noRulesSql(documents, findings));
      this.#withFunction = null;
      this.#isTablePlain = findings.kind !== 'has rules';
      if (findings.kind === 'plain') await this.#useFunction(findings.signature);
    } catch (error) {
      // Callers hear of an outage through their own statements. A catalog that is closed to the store may hide a rule.
      if (!isRefusal(error)) return;
      this.#withFunction = null;
      this.#isTablePlain = false;
    }
  }

  /** The function's settings would apply to a trigger too, so it serves only a table without rules. */
  async #useFunction(signature: string): Promise<void> {
    const { find, call } = updateFunctionFor(this.#options.schema);
    const statements = this.#statements;
    // The catalog of functions may be closed to the store.
    const { rows } = await this.#pool.query(find).catch(() => ({ rows: [] }));
    if (rows.length > 0 && statements === this.#statements)
      this.#withFunction = { ...statements, updateMany: call(signature) };
  }

  #isLookDue(): boolean {
    return this.isGuarded && this.#withFunction === null && this.#options.clock.now() >= this.#nextLookAtMs;
  }
}
