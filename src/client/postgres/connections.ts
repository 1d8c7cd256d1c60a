import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { inSeries, Semaphore, type Gate } from '../../platform/semaphore.ts';
import { fieldOf } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { sleep } from '../../platform/waits.ts';
import { isFromServer, isOutOfConnections } from './sql-states.ts';
import type { Pool } from './tables.ts';

/** The size of a pool that does not tell its own, which is the default of `pg`. */
const DEFAULT_SIZE = 10;
/** How long a statement waits for a connection if the pool does not tell its own limit, ms. */
const DEFAULT_WAIT_MS = 30_000;
/** The pause between two counts of the abandoned writes that still run, ms. */
const COUNT_EVERY_MS = 500;
/** Counts the statements on the store's tables that have been running for `$1` ms. */
const COUNT_RUNNING = `SELECT count(*)::text AS running FROM pg_stat_activity
  WHERE state = 'active' AND pid <> pg_backend_pid() AND datname = current_database() AND usename = session_user
    AND query ~ 'evenkeel_(documents|fences)' AND query_start <= now() - $1::text::interval`;

type Result = Awaited<ReturnType<Pool['query']>>;

/**
 * Keeps the store within the size of its pool, as the server counts connections. A pool replaces the connection of a statement
 * that has timed out, but no time limit of the server ends a commit that waits, as for a standby. So such a write keeps its
 * place here until the server has ended it. Writes never take the last place, which stays for reads and for that question.
 */
export class Connections implements Pool {
  readonly #pool: Pool;
  readonly #clock: Clock;
  readonly #waitMs: number;
  readonly #all: Gate;
  readonly #writes: Gate;
  /** For each write that has failed without an answer of the server, the function that frees its place. */
  readonly #abandoned: (() => void)[] = [];
  #abandonedAtMs = 0;

  constructor(pool: Pool, clock: Clock) {
    const settings = fieldOf(pool, 'options');
    const size = Math.max(2, Number(fieldOf(settings, 'max')) || DEFAULT_SIZE);
    this.#pool = pool;
    this.#clock = clock;
    this.#waitMs = Number(fieldOf(settings, 'connectionTimeoutMillis')) || DEFAULT_WAIT_MS;
    this.#all = new Semaphore(size);
    this.#writes = inSeries(new Semaphore(size - 1), this.#all);
  }

  /** How many writes may still run on the server, although the pool has given them up. */
  get abandoned(): number {
    return this.#abandoned.length;
  }

  /** Runs a statement that has nothing to commit. */
  async query(sql: string, values?: unknown[]): Promise<Result> {
    const leave = await this.#enter(this.#all);
    try {
      return await this.#pool.query(sql, values);
    } finally {
      leave();
    }
  }

  /** Runs a statement that changes or locks rows. */
  async write(sql: string, values: unknown[]): Promise<Result> {
    const leave = await this.#enter(this.#writes);
    try {
      const result = await this.#pool.query(sql, values);
      leave();
      return result;
    } catch (error) {
      if (isFromServer(error)) leave();
      else this.#abandon(leave);
      throw error;
    }
  }

  /** Waits for a place, and returns the function that frees it. */
  #enter(gate: Gate): Promise<() => void> {
    return new Promise((resolve, reject) => {
      const timer = new ResettableTimer(this.#clock);
      const turn = { hasCome: false };
      const take = (): void => {
        turn.hasCome = true;
        timer.clear();
        resolve(() => gate.leave(take));
      };
      gate.enter(take);
      if (turn.hasCome) return;
      timer.set(() => {
        gate.leave(take);
        const message = `no connection to the database has become free for ${this.#waitMs} ms. Its commits may be waiting, as for a standby that is down`;
        reject(new EvenkeelError('deadline_exceeded', message, { reason: 'no_connection' }));
      }, this.#waitMs);
    });
  }

  #abandon(leave: () => void): void {
    this.#abandonedAtMs = this.#clock.now();
    if (this.#abandoned.push(leave) === 1) unawaited(this.#freeEnded());
  }

  /** The count includes the old statements of other workers, so a place may be freed late, but not early. */
  async #freeEnded(): Promise<void> {
    for (;;) {
      const asked = this.#abandoned.length;
      const running = await this.#countRunning();
      for (const leave of this.#abandoned.splice(0, Math.max(0, asked - running))) leave();
      if (this.#abandoned.length === 0) return;
      await sleep(this.#clock, COUNT_EVERY_MS);
    }
  }

  async #countRunning(): Promise<number> {
    const ageMs = Math.floor(this.#clock.now() - this.#abandonedAtMs);
    try {
      const { rows } = await this.query(COUNT_RUNNING, [`${ageMs} ms`]);
      return Number(fieldOf(rows[0], 'running'));
    } catch (error) {
      // While the database is away, each write should get the driver's own error without delay.
      return isOutOfConnections(error) || error instanceof EvenkeelError ? Infinity : 0;
    }
  }
}

const byPool = new WeakMap<Pool, Connections>();

/** Several stores may use one pool, and then share its size. */
export function connectionsOf(pool: Pool, clock: Clock): Connections {
  if (!byPool.has(pool)) byPool.set(pool, new Connections(pool, clock));
  return byPool.get(pool)!;
}
