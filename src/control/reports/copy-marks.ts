import { canSpare, failureOf, hasFailed, isServing } from '../../../placement/model/index.ts';
import type { Command, CommandOf } from '../../command/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { CopyStateMessage } from '../../protocol/index.ts';
import { rowsWithCopyOn, type AssignmentRow, type StateView } from '../../state/index.ts';
import type { ReportedCopies } from './copy-states.ts';

type Mark = CommandOf<'markCopies'>['shards'][number];

/** The most marks in one entry. The next heartbeat brings the others. */
const MARKS_PER_ENTRY = 500;
/** The pause between two entries that only bring a broker's errors up to date, ms. A text may change with every heartbeat. */
const REWORD_MS = 30_000;

/**
 * Keeps `failedCopies` of the rows in step with the heartbeats. Every heartbeat repeats a broker's failed copies, so an
 * entry that is lost or stale needs no retry.
 */
export class CopyMarks {
  readonly #state: StateView;
  readonly #propose: (command: Command) => Promise<unknown>;
  /**
   * The brokers that are known to have no marked copy. Finding the marks reads all rows of a broker, which would be too
   * slow for every heartbeat.
   */
  readonly #unmarked = new Set<string>();
  /** The brokers whose entry is in flight. */
  readonly #writing = new Set<string>();
  readonly #rewordedAtMs = new Map<string, number>();

  constructor(state: StateView, propose: (command: Command) => Promise<unknown>) {
    this.#state = state;
    this.#propose = propose;
  }

  /** Proposes the marks that a heartbeat sets or clears. The lease does not wait for that entry. */
  note(params: HeartbeatParams, copies: ReportedCopies, nowMs: number): void {
    const { broker, incarnation } = params;
    if (this.#writing.has(broker)) return;
    const isComplete = params.moreCopyStates !== true && params.moreUnserved !== true;
    const marks = [...this.#toSet(broker, copies), ...(isComplete ? this.#toClear(broker, copies) : [])];
    if (marks.length === 0) marks.push(...this.#toReword(broker, copies, nowMs));
    if (marks.length === 0) return;
    this.#writing.add(broker);
    const shards = marks.slice(0, MARKS_PER_ENTRY);
    const ended = (): void => void this.#writing.delete(broker);
    unawaited(this.#propose({ type: 'markCopies', broker, incarnation, shards }).then(ended, ended));
  }

  /** Call this for every row that changes. */
  changed({ failedCopies }: AssignmentRow): void {
    for (const { broker } of failedCopies ?? []) this.#unmarked.delete(broker);
  }

  forget(broker: string): void {
    this.#rewordedAtMs.delete(broker);
    this.#unmarked.delete(broker);
  }

  /** Call this if changes of rows were missed. */
  rescan(): void {
    this.#unmarked.clear();
  }

  *#toSet(broker: string, copies: ReportedCopies): Iterable<Mark> {
    const { assignments, brokers } = this.#state;
    const serves = (id: string): boolean => isServing(brokers.get(id));
    for (const [shard, copy] of copies) {
      const row = assignments.get(shard);
      if (copy.state !== 'failed' || row?.generation !== copy.generation) continue;
      const before = failureOf(row, broker);
      const losesLog = before?.keepsLog === true && copy.keepsLog !== true;
      if (before === undefined || losesLog || canSpare(row, broker, serves)) yield this.#markOf(shard, copy);
    }
  }

  #markOf(shard: string, { generation, error = '', keepsLog }: Omit<CopyStateMessage, 'shard'>): Mark {
    return { shard, generation, error, ...(keepsLog === true && { keepsLog }) };
  }

  /** The first error is often only that a server has died, and the next says why it does not start. */
  #toReword(broker: string, copies: ReportedCopies, nowMs: number): Mark[] {
    if (copies.size === 0 || nowMs < (this.#rewordedAtMs.get(broker) ?? -Infinity) + REWORD_MS) return [];
    const marks = [...copies].flatMap(([shard, copy]) => {
      const { state, generation, error = '' } = copy;
      const row = this.#state.assignments.get(shard);
      const isNew =
        state === 'failed' && row?.generation === generation && failureOf(row, broker)?.error !== error;
      return isNew ? this.#markOf(shard, copy) : [];
    });
    if (marks.length > 0) this.#rewordedAtMs.set(broker, nowMs);
    return marks;
  }

  #toClear(broker: string, copies: ReportedCopies): Mark[] {
    if (this.#unmarked.has(broker)) return [];
    const marked = rowsWithCopyOn(this.#state, broker).filter((row) => hasFailed(row, broker));
    if (marked.length === 0) this.#unmarked.add(broker);
    // A copy that loads may only be trying again. It keeps its mark, and with it the time of its replacement.
    return marked
      .filter(({ shard }) => (copies.get(shard)?.state ?? 'copying') === 'copying')
      .map(({ shard, generation }) => ({ shard, generation, error: null }));
  }
}
