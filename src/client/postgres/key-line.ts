// The changes of one key that have no answer yet.
//
// Edits run one after the other, each on the document that the edit before it has left. They do not wait for the write in
// flight: the next write stores all edits that have ended meanwhile. These rules keep the promises of a change:
//
// 1. A change is answered only after the write of its group, also if its edit has thrown.
// 2. If a write does not succeed, every edit that was built on it and has not been sent runs again.
// 3. A group that was sent runs again only if the database has proved that it stored nothing. After a refusal, each of its
//    changes runs alone, so that only the change at fault fails.
//
// Edits run ahead of their write only within a budget. The unwritten edits may have `MOST_AHEAD_SIZE` together. After a write
// that has not succeeded the key takes one change at a time, and each stored change then allows one more. So the edits that
// are run in vain never outnumber the changes.
import { AsyncResource } from 'node:async_hooks';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { asTurn, guardOwnTurn } from '../worker/turns.ts';
import type { Draft } from './draft.ts';
import type { Written } from './row-writer.ts';
import type { Content, Row } from './rows.ts';
import { isRefusal } from './sql-states.ts';
import type { StoredRow } from './stored-row.ts';

/** How often a change is tried while somebody else keeps writing its row. */
const MOST_TRIES = 5;
/** The size of the documents that a key's unwritten edits have left, in characters. Their results may be such documents. */
const MOST_AHEAD_SIZE = 8 * 2 ** 20;

export interface LineHost {
  readonly clock: Clock;
  readonly resource: string;
  /** How long a call may wait for its turn, ms. */
  readonly waitMs: number;
  /** Loads the key, and keeps it loaded until `work` has ended. */
  use(key: string, work: (stored: StoredRow) => Promise<void>): Promise<void>;
  /** Stores the content in place of `base`. `isGroup` says that several changes have led to it. */
  store(
    key: string,
    stored: StoredRow,
    base: Row | null,
    content: Content | null,
    isGroup: boolean,
  ): Promise<Written>;
  /** Called when every call of the line has its answer. */
  onIdle(key: string): void;
}

/** A change, or other work that needs the row to itself. */
export type Task<T> =
  | { readonly edit: (content: Content | null) => Promise<Draft<T>>; readonly isAlone: boolean }
  | { readonly work: (stored: StoredRow) => Promise<T> };

interface Call {
  readonly serial: number;
  readonly sinceMs: number;
  /** The caller's async context. Without it, an edit would see the tenant or the trace of another request. */
  readonly scope: AsyncResource;
  readonly task: Task<unknown>;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** Whether the call shares its write with no other. */
  isAlone: boolean;
  conflicts: number;
  /** Ends the call's use of the key. */
  release: () => void;
}

/** A call whose edit has ended, and the size of the document that it has left. It has no draft if the edit has thrown. */
type Edited = { readonly call: Call; readonly size: number } & (
  { readonly draft: Omit<Draft<unknown>, 'content'> } | { readonly thrown: unknown }
);

/** The edits that build on each other, from the last row that the database has confirmed. */
interface Chain {
  readonly stored: StoredRow;
  base: Row | null;
  /** What the last edit has left. Reads never see it. */
  tip: Content | null;
  /** The edits that wait for the next write. */
  readonly edited: Edited[];
  /** The number and size of the edits that are not stored yet, including those of the write in flight. */
  readonly ahead: { edits: number; size: number };
  isBroken: boolean;
}

export class KeyLine {
  readonly #key: string;
  readonly #host: LineHost;
  readonly #timer: ResettableTimer;
  /** The calls that wait for their turn, in the order of their arrival. */
  #waiting: Call[] = [];
  #lastSerial = 0;
  #unanswered = 0;
  #isRunning = false;
  /** The chain that is being written, until its last write has ended. */
  #writing: Chain | null = null;
  /** How many edits may be unwritten. */
  #mostAhead = Infinity;
  /** Whether the chain that is being written must take no further edit. */
  #isWritingAlone = false;
  /** Makes the error for calls that are not sent, once the shard no longer waits for those. */
  #refusal: (() => Error) | null = null;

  constructor(key: string, host: LineHost) {
    this.#key = key;
    this.#host = host;
    this.#timer = new ResettableTimer(host.clock);
  }

  get unanswered(): number {
    return this.#unanswered;
  }

  /** Returns the result of the task, once that is stored. */
  add<T>(task: Task<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const call: Call = {
        serial: ++this.#lastSerial,
        sinceMs: this.#host.clock.now(),
        scope: new AsyncResource('evenkeel.change'),
        task,
        resolve: resolve as Call['resolve'],
        reject,
        isAlone: 'work' in task || task.isAlone,
        conflicts: 0,
        release: () => {},
      };
      this.#unanswered++;
      this.#waiting.push(call);
      if (this.#isRunning)
        guardOwnTurn(this, this.#host.clock, (error) =>
          this.#refuseWaiting(
            () => error,
            (each) => each === call,
          ),
        );
      this.#advance();
    });
  }

  /** Rejects the calls that wait for their turn or for the next write, and those that would have to from now on. */
  refuseUnsent(errorOf: () => Error): void {
    this.#refusal = errorOf;
    this.#refuseWaiting(errorOf);
    if (this.#writing === null) return;
    this.#writing.isBroken = true;
    for (const { call } of this.#writing.edited.splice(0)) this.#reject(call, errorOf());
  }

  /** Rejects calls that wait for their turn. None of them has stored anything. */
  #refuseWaiting(errorOf: () => Error, isRefused: (call: Call) => boolean = () => true): void {
    const refused = new Set(this.#waiting.filter(isRefused));
    this.#waiting = this.#waiting.filter((call) => !refused.has(call));
    for (const call of refused) this.#reject(call, errorOf());
    if (this.#waiting.length === 0) this.#timer.clear();
  }

  #advance(): void {
    if (this.#waiting.length === 0) return;
    if (!this.#isRunning) unawaited(this.#runAll());
    if (!this.#timer.isSet) this.#limitWaits();
  }

  #limitWaits(): void {
    const { clock, waitMs, resource } = this.#host;
    const oldest = this.#waiting[0];
    if (oldest === undefined) return;
    const message = `the change has waited for earlier changes of its key for ${waitMs} ms (waitMs), and is not stored`;
    const data = { reason: 'key_busy', resource, key: this.#key };
    this.#timer.set(
      () => {
        const latestMs = clock.now() - waitMs;
        this.#refuseWaiting(
          () => new EvenkeelError('overloaded', message, data),
          ({ sinceMs }) => sinceMs <= latestMs,
        );
        this.#limitWaits();
      },
      Math.max(1, oldest.sinceMs + waitMs - clock.now()),
    );
  }

  /** Runs the waiting calls for as long as the budget allows. The end of a write starts it again. */
  async #runAll(): Promise<void> {
    this.#isRunning = true;
    for (let next = this.#takeNext(); next !== undefined; next = this.#takeNext()) {
      const call = next;
      try {
        await call.scope.runInAsyncScope(() => this.#run(call));
      } catch (error) {
        this.#reject(call, error);
      }
    }
    this.#isRunning = false;
    if (this.#waiting.length === 0) this.#timer.clear();
  }

  #takeNext(): Call | undefined {
    const ahead = this.#writing?.ahead;
    const mustWait =
      ahead !== undefined &&
      (this.#isWritingAlone ||
        this.#waiting[0]?.isAlone === true ||
        ahead.edits >= this.#mostAhead ||
        ahead.size >= MOST_AHEAD_SIZE);
    return mustWait ? undefined : this.#waiting.shift();
  }

  async #run(call: Call): Promise<void> {
    const { task } = call;
    const stored = await this.#use(call);
    // A write may have failed meanwhile, and the changes that it has sent back come first.
    if ((this.#waiting[0]?.serial ?? Infinity) < call.serial) return this.#runAgain([call]);
    if ('work' in task) return this.#resolve(call, await asTurn(this, () => task.work(stored)));

    const chain = this.#writing ?? newChain(stored, await stored.current());
    const { content, ...outcome } = await asTurn(this, () => task.edit(chain.tip)).then(
      ({ content: left, result, onStored }) => ({ content: left, draft: { result, onStored } }),
      (thrown: unknown) => ({ content: chain.tip, thrown }),
    );
    if (chain.isBroken) return this.#runAgain([call]);
    const size = content?.json.length ?? 0;
    chain.tip = content;
    chain.edited.push({ call, size, ...outcome });
    chain.ahead.edits++;
    chain.ahead.size += size;
    if (this.#writing !== null) return;
    this.#writing = chain;
    this.#isWritingAlone = call.isAlone;
    unawaited(this.#writeAll(chain));
  }

  #use(call: Call): Promise<StoredRow> {
    return new Promise((resolve, reject) => {
      const hold = (stored: StoredRow): Promise<void> =>
        new Promise((release) => {
          call.release = release;
          resolve(stored);
        });
      this.#host.use(this.#key, hold).catch(reject);
    });
  }

  async #writeAll(chain: Chain): Promise<void> {
    let again: Call[] | null = null;
    while (again === null && chain.edited.length > 0) {
      const group = chain.edited.splice(0);
      try {
        if (await group[0]!.call.scope.runInAsyncScope(() => this.#write(chain, group)))
          this.#afterSuccess(chain, group);
        else again = this.#afterConflict(group);
      } catch (error) {
        again = this.#afterFailure(group, error);
      }
      if (again === null && chain.edited.length > 0) this.#advance();
    }
    this.#writing = null;
    if (again === null) return this.#advance();
    chain.isBroken = true;
    this.#mostAhead = 1;
    this.#runAgain([...again, ...chain.edited.map(({ call }) => call)]);
  }

  #afterSuccess({ ahead }: Chain, group: readonly Edited[]): void {
    this.#mostAhead += group.length;
    for (const edited of group) {
      ahead.edits--;
      ahead.size -= edited.size;
      this.#answer(edited);
    }
  }

  /** Stores the tip of the chain. Returns `false` if somebody else has written the row. */
  async #write(chain: Chain, group: readonly Edited[]): Promise<boolean> {
    const { stored, base, tip } = chain;
    // Edits that throw need no write, so only a read shows whether they have judged an old document.
    if (group.every((edited) => 'thrown' in edited))
      return (await stored.reread().catch(() => base))?.version === base?.version;
    // A write that was refused only for the shard's token is repeated without its edits.
    for (let tries = 0; tries < MOST_TRIES; tries++) {
      const written = await this.#host.store(this.#key, stored, base, tip, group.length > 1);
      if (written.kind === 'stored') {
        chain.base = written.row;
        return true;
      }
      if ((await stored.current())?.version !== base?.version) return false;
    }
    throw this.#conflict();
  }

  /** Returns the calls that get another try, and rejects the others. */
  #afterConflict(group: readonly Edited[]): Call[] {
    const again: Call[] = [];
    for (const { call } of group) {
      if (++call.conflicts < MOST_TRIES) again.push(call);
      else this.#reject(call, this.#conflict());
    }
    return again;
  }

  /** Returns the calls that can safely run again, and rejects the others. */
  #afterFailure(group: readonly Edited[], error: unknown): Call[] {
    const isSplit = group.length > 1 && isRefusal(error);
    const again: Call[] = [];
    for (const edited of group) {
      edited.call.isAlone ||= isSplit;
      if (isSplit || 'thrown' in edited) again.push(edited.call);
      else this.#reject(edited.call, error);
    }
    return again;
  }

  #runAgain(calls: readonly Call[]): void {
    // A `reload()` of the key waits until nobody uses it, and the next call waits for that reload.
    for (const call of calls) call.release();
    this.#waiting = [...calls, ...this.#waiting].sort((a, b) => a.serial - b.serial);
    if (this.#refusal !== null) this.#refuseWaiting(this.#refusal);
    this.#advance();
  }

  #answer(edited: Edited): void {
    if ('thrown' in edited) return this.#reject(edited.call, edited.thrown);
    if (edited.draft.onStored !== null) edited.call.scope.runInAsyncScope(edited.draft.onStored);
    this.#resolve(edited.call, edited.draft.result);
  }

  #resolve(call: Call, result: unknown): void {
    call.resolve(result);
    this.#end(call);
  }

  #reject(call: Call, error: unknown): void {
    call.reject(error);
    this.#end(call);
  }

  #end(call: Call): void {
    call.release();
    if (--this.#unanswered === 0) this.#host.onIdle(this.#key);
  }

  #conflict(): EvenkeelError {
    const message = `another program or cluster keeps writing this key of ${this.#host.resource}, so the change was not stored`;
    return new EvenkeelError('conflict', message, { key: this.#key });
  }
}

function newChain(stored: StoredRow, row: Row | null): Chain {
  return { stored, base: row, tip: row, edited: [], ahead: { edits: 0, size: 0 }, isBroken: false };
}
