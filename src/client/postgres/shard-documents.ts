import { randomUUID } from 'node:crypto';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { tooLate } from '../begun.ts';
import { queueIsFull } from '../worker/key-queues.ts';
import type { KeyScopeHost } from '../worker/keys/key-scope.ts';
import type { KeyedState } from '../worker/keys/options.ts';
import { checkWork, type OwnedShard } from '../worker/options.ts';
import { keyScopeOf } from '../worker/scopes.ts';
import { Drafts } from './draft.ts';
import type { GroupCommit } from './group-commit.ts';
import { KeyLine, type LineHost, type Task } from './key-line.ts';
import type { OneTable } from './one-table.ts';
import type { AlarmTry, Edit, PostgresStoreOptions } from './options.ts';
import type { Reports } from './reports.ts';
import { RowWriter, type Written } from './row-writer.ts';
import type { Content, PostponedRow, Row, Rows } from './rows.ts';
import type { StoredRow } from './stored-row.ts';
import { inSlice } from './time-slices.ts';

/** An entry of an index takes about 2,700 bytes at most, and has the resource's name too. */
const MAX_KEY_BYTES = 2_000;
/** PostgreSQL refuses NUL, and the driver would store all halves of surrogate pairs as the same character. */
const UNSTORABLE = /\0|\p{Surrogate}/u;
const DEFAULT_MAX_QUEUED = 1_000;
const DEFAULT_WAIT_MS = 30_000;
/** Reading a smaller document costs less than the request does, so it waits for no later turn. In characters. */
const QUICK_SIZE = 4_096;
/** The part of a hand-over in which changes may still wait for their turn. The rest is for storing and answering. */
const WAITING_PART = 0.8;

interface Parts<Document> {
  readonly rows: Rows;
  readonly keys: KeyedState<StoredRow>;
  readonly clock: Clock;
  readonly reports: Reports;
  readonly groupCommit: GroupCommit;
  readonly oneTable: OneTable;
  readonly options: PostgresStoreOptions<Document>;
}

/** What the alarms of a shard need to hear of its documents. */
interface AlarmListener {
  /** Called when a write has succeeded, with the time of the alarm that the row has now. */
  onStored(key: string, alarmAtMs: number | null): void;
  onSlowEdit(key: string, error: EvenkeelError): void;
}

/** The documents of one ownership of a shard. */
export class ShardDocuments<Document> {
  readonly shard: OwnedShard;
  /** It is absent if the shard belongs to no worker, as in a program's tests. */
  readonly host: KeyScopeHost | undefined;
  alarms: AlarmListener | null = null;
  readonly #parts: Parts<Document>;
  readonly #drafts: Drafts<Document>;
  readonly #lineHost: LineHost;
  /** The line of each key with unanswered changes. */
  readonly #lines = new Map<string, KeyLine>();
  readonly #writer: RowWriter;
  /** The large rows that some caller has read. */
  readonly #readBefore = new WeakSet<Row>();
  #mayWait = true;

  constructor(shard: OwnedShard, parts: Parts<Document>) {
    const { rows, clock, keys, reports, options } = parts;
    const { resource } = shard;
    const { waitMs = DEFAULT_WAIT_MS } = options;
    this.shard = shard;
    this.host = keyScopeOf(shard)?.host;
    this.#parts = parts;
    this.#drafts = new Drafts({
      resource,
      clock,
      reports,
      options,
      onSlow: (key, error) => {
        this.host?.store.count('slow_edits_total');
        this.alarms?.onSlowEdit(key, error);
        reports.tell(error);
      },
    });
    this.#writer = new RowWriter({
      rows,
      clock,
      resource,
      waitMs,
      shard: shard.shard,
      isExclusive: () => this.host?.isExclusive?.() ?? true,
      assertOwned: (isWaiting) => {
        if (this.#isLost() || (isWaiting && !this.#mayWait)) throw this.#hasLeft();
      },
    });
    this.#lineHost = {
      clock,
      resource,
      waitMs,
      use: (key, work) => keys.use(key, work),
      store: (key, stored, base, content, isGroup) => this.#store(key, stored, base, content, isGroup),
      onIdle: (key) => this.#lines.delete(key),
    };
    if (this.host !== undefined) this.#prepareToLeave(this.host);
  }

  async read(key: string): Promise<Document | undefined> {
    checkKey('read', key);
    const row = await this.#parts.keys.use(key, (stored) => stored.forReader());
    this.#parts.oneTable.assert();
    if (this.#isLost()) throw this.#hasLeft();
    if (row === null) return undefined;
    const parse = (): Document => JSON.parse(row.json) as Document;
    if (row.json.length <= QUICK_SIZE) return parse();
    // The first reader does not wait, or a row that has just been loaded would stay in memory while further ones arrive.
    if (this.#readBefore.has(row)) return inSlice(this.#parts.clock, parse);
    this.#readBefore.add(row);
    return parse();
  }

  async change<T>(key: string, edit: Edit<Document, T>): Promise<T> {
    checkKey('change', key);
    checkWork('change', edit);
    const isAlone = !this.#parts.groupCommit.isOn();
    return this.#inLine(key, { edit: (content) => this.#drafts.make(key, content, edit), isAlone });
  }

  async delete(key: string): Promise<boolean> {
    checkKey('delete', key);
    return this.change(key, (_, change) => {
      change.delete();
      return !change.isNew;
    });
  }

  /** Whether an edit that has taken too long still has the key. */
  isStuck(key: string): boolean {
    return this.#drafts.isStuck(key);
  }

  /**
   * Runs the key's alarm, if it is still due at its turn.
   *
   * @param begin - is called once the database has recorded the try, and returns what the edit is told about it
   */
  async ring(
    key: string,
    onAlarm: Edit<Document, unknown>,
    begin: (row: PostponedRow) => AlarmTry,
  ): Promise<void> {
    const work = async (stored: StoredRow): Promise<void> => {
      if (this.shard.signal.aborted || this.#isLost()) return;
      const row = await stored.write(
        async () => (await this.#parts.rows.postpone(key, randomUUID())) ?? undefined,
      );
      if (row === undefined) return;
      const draft = await this.#drafts.make(key, { json: row.json, alarmAtMs: null }, onAlarm, begin(row));
      // If somebody else has written the row meanwhile, that row says whether an alarm is left.
      if ((await this.#store(key, stored, row, draft.content, false)).kind === 'stored') draft.onStored?.();
    };
    const inLine = (): Promise<void> => this.#inLine(key, { work });
    return this.host === undefined ? inLine() : this.host.asWork(inLine);
  }

  /** Runs a task after the key's earlier ones. A hand-over waits for it, also if no request does. */
  async #inLine<T>(key: string, task: Task<T>): Promise<T> {
    const { maxQueued = DEFAULT_MAX_QUEUED } = this.#parts.options;
    this.#parts.oneTable.assert();
    const line = this.#lines.get(key) ?? new KeyLine(key, this.#lineHost);
    if (line.unanswered > maxQueued) throw queueIsFull(maxQueued);
    if (line.unanswered > 0 && !this.#mayWait) throw this.#hasLeft();
    this.#lines.set(key, line);
    const letGo = this.host?.holdSave();
    try {
      return await line.add(task);
    } finally {
      letGo?.();
    }
  }

  /** Refuses the changes that are not sent shortly before the hand-over ends, so that their callers can repeat them. */
  #prepareToLeave({ handOverMs, saveSignal }: KeyScopeHost): void {
    const { clock } = this.#parts;
    const refuseUnsent = (): void => {
      this.#mayWait = false;
      for (const line of this.#lines.values()) line.refuseUnsent(() => this.#hasLeft());
    };
    this.shard.signal.addEventListener('abort', () => {
      const timer = clock.setTimeout(refuseUnsent, WAITING_PART * handOverMs);
      saveSignal.addEventListener('abort', () => clock.clearTimeout(timer));
    });
    saveSignal.addEventListener('abort', () => {
      refuseUnsent();
      this.#drafts.abort();
    });
  }

  async #store(
    key: string,
    stored: StoredRow,
    base: Row | null,
    content: Content | null,
    isGroup: boolean,
  ): Promise<Written> {
    const written = await this.#writer.write(key, stored, base, content, isGroup);
    if (written.kind === 'conflict') return written;
    // The next owner may have loaded the key before this write, so its callers could miss an acknowledged change.
    if (this.#isLost()) throw tooLate();
    this.alarms?.onStored(key, written.row?.alarmAtMs ?? null);
    return written;
  }

  /** Whether another worker may own the shard by now. */
  #isLost(): boolean {
    this.host?.checkLease();
    return this.host?.saveSignal.aborted === true;
  }

  #hasLeft(): EvenkeelError {
    const { resource, shard } = this.shard;
    return new EvenkeelError('unavailable', `${resource}/${shard} has left this worker`, {
      reason: 'shard_left',
    });
  }
}

function checkKey(owner: string, key: unknown): void {
  const problem = findProblem(key);
  if (problem !== null)
    throw new EvenkeelError('invalid_argument', `${owner}: the key ${problem}`, { reason: 'bad_key' });
}

function findProblem(key: unknown): string | null {
  if (typeof key !== 'string') return `must be a string, not ${typeof key}`;
  if (UNSTORABLE.test(key)) return 'has a NUL or half of a surrogate pair, which PostgreSQL cannot store';
  const bytes = Buffer.byteLength(key);
  return bytes > MAX_KEY_BYTES ? `has ${bytes} bytes, and may have ${MAX_KEY_BYTES}` : null;
}
