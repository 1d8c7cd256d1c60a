import type { StateHash } from '../hash/hash.ts';
import { valueHasherOf } from '../hash/rows.ts';
import { SessionShares } from './session-shares.ts';
import { Table } from './table.ts';
import type { CommandResult } from '../types.ts';

export const MAX_SESSIONS = 10_000;
/** How many answers a session keeps. A retry of an older request fails with `session_expired`. */
export const SESSION_WINDOW = 128;

/**
 * The most bytes of a snapshot that sessions and their answers may take. Past it, the least recently used are
 * removed.
 */
export const MAX_SESSION_BYTES = 32 * 1024 * 1024;

/**
 * In a full table, a principal with this fraction of the sessions or of the bytes pushes out only its own
 * sessions.
 */
const FAIR_SHARE = 0.1;

/** A client's session. It keeps answers, so that a retry has no second effect and gets the first answer. */
export interface SessionRow {
  readonly session: number;
  /** The log index of the session's last use, which orders sessions by age without ties. */
  readonly lastUsedIndex: number;
  /** The lowest request number whose outcome the state still knows. */
  readonly floor: number;
  /** The principal that opened the session. It is absent without access control. */
  readonly owner?: string;
}

export interface AnswerRow {
  readonly session: number;
  readonly n: number;
  readonly result: CommandResult;
}

/** The session table: at most 10,000 sessions with 128 answers each, and `MAX_SESSION_BYTES` in all. */
export class Sessions {
  /** The sessions in order of last use, the oldest first. */
  readonly #sessions: Table<number, SessionRow>;
  readonly #answers: Table<string, AnswerRow>;
  /** For each session, the request numbers whose answers are kept, in ascending order. */
  readonly #window = new Map<number, number[]>();
  readonly #shares = new SessionShares();

  constructor(hash: StateHash) {
    this.#sessions = new Table<number, SessionRow>(hash, valueHasherOf('session'));
    this.#answers = new Table<string, AnswerRow>(hash, valueHasherOf('answer'));
  }

  get rows(): ReadonlyMap<number, SessionRow> {
    return this.#sessions.rows;
  }

  get answers(): ReadonlyMap<string, AnswerRow> {
    return this.#answers.rows;
  }

  get bytes(): number {
    return this.#sessions.bytes + this.#answers.bytes;
  }

  open(index: number, owner?: string): void {
    if (this.rows.size >= MAX_SESSIONS) this.#evict(owner ?? '', 'sessions');
    this.load({ session: index, lastUsedIndex: index, floor: 0, ...(owner !== undefined && { owner }) });
  }

  /** Returns the answer to a request, `new` if it has not run, or `expired` if the state no longer knows. */
  find(session: number, n: number): CommandResult | 'new' | 'expired' {
    const row = this.rows.get(session);
    if (row === undefined || n < row.floor) return 'expired';
    return this.answers.get(answerKey(session, n))?.result ?? 'new';
  }

  /** Marks the session as the most recently used. */
  touch(session: number, index: number): void {
    const row = this.#sessions.delete(session);
    if (row === undefined) return;
    this.#sessions.put(session, { ...row, lastUsedIndex: index });
    this.#shares.place(row.owner ?? '', session, true);
  }

  /** Keeps an answer. Call `touch` first, so that this session is not the one removed to save space. */
  keep(session: number, n: number, result: CommandResult): void {
    this.#insert({ session, n, result });
    this.#cutWindow(session);
    const owner = this.#ownerOf(session);
    while (this.bytes > MAX_SESSION_BYTES && this.rows.size > 1) this.#evict(owner, 'bytes');
  }

  #cutWindow(session: number): void {
    const window = this.#windowOf(session);
    if (window.length <= SESSION_WINDOW) return;
    const oldest = window.shift();
    const row = this.rows.get(session);
    if (oldest === undefined || row === undefined) throw new Error(`session ${session} is not open`);
    this.#deleteAnswer(session, oldest);
    this.#sessions.put(session, { ...row, floor: oldest + 1 });
  }

  /** Loads a session from a snapshot. Sessions must come in the order of their last use. */
  load(row: SessionRow): void {
    this.#sessions.put(row.session, row);
    this.#window.set(row.session, []);
    this.#shares.place(row.owner ?? '', row.session, row.lastUsedIndex > row.session);
  }

  /** Loads an answer from a snapshot. Its session must be loaded already. */
  loadAnswer(row: AnswerRow): void {
    this.#insert(row);
  }

  #insert(row: AnswerRow): void {
    const window = this.#windowOf(row.session);
    let at = window.length;
    while (at > 0 && (window[at - 1] ?? 0) > row.n) at--;
    window.splice(at, 0, row.n);
    const before = this.#answers.bytes;
    this.#answers.put(answerKey(row.session, row.n), row);
    this.#shares.grow(this.#ownerOf(row.session), this.#answers.bytes - before);
  }

  #deleteAnswer(session: number, n: number): void {
    const before = this.#answers.bytes;
    this.#answers.delete(answerKey(session, n));
    this.#shares.grow(this.#ownerOf(session), this.#answers.bytes - before);
  }

  #evict(actor: string, scarce: 'sessions' | 'bytes'): void {
    const fair = FAIR_SHARE * (scarce === 'bytes' ? MAX_SESSION_BYTES : MAX_SESSIONS);
    const victim = this.#shares.victim(actor, scarce, fair) ?? this.rows.keys().next().value;
    if (victim !== undefined) this.#remove(victim);
  }

  #ownerOf(session: number): string {
    return this.rows.get(session)?.owner ?? '';
  }

  #remove(session: number): void {
    for (const n of this.#windowOf(session)) this.#deleteAnswer(session, n);
    this.#shares.remove(this.#ownerOf(session), session);
    this.#window.delete(session);
    this.#sessions.delete(session);
  }

  #windowOf(session: number): number[] {
    const window = this.#window.get(session);
    if (window === undefined) throw new Error(`session ${session} is not open`);
    return window;
  }
}

function answerKey(session: number, n: number): string {
  return `${session}:${n}`;
}
