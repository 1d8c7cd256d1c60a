import {
  hasWorkerLabel,
  isServing,
  splitShard,
  type Move,
  type ObservedCopy,
} from '../../../placement/model/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { CopyStateMessage } from '../../protocol/index.ts';
import { assignmentWithId, type AssignmentRow, type StateView } from '../../state/index.ts';

/** What one heartbeat says about the copies of durable shards, by shard key. */
export type ReportedCopies = ReadonlyMap<string, Omit<CopyStateMessage, 'shard'>>;

const NO_COPIES: ReportedCopies = new Map();

/**
 * Returns the states of a broker's own copies of durable shards. A leader that names a shard only in `unserved` says as
 * much: `activating` is a load, and `handler_fails` before the confirmation is a failure.
 */
export function readCopyStates(state: StateView, params: HeartbeatParams): ReportedCopies {
  const { broker, copyStates = [], unserved = [] } = params;
  if (copyStates.length + unserved.length === 0 || hasWorkerLabel(state.brokers.get(broker)?.labels))
    return NO_COPIES;
  const ownRow = (id: string): AssignmentRow | undefined => {
    const row = assignmentWithId(state, id);
    if (row?.replicas.includes(broker) !== true) return undefined;
    return state.resources.get(splitShard(row.shard).resource)?.durable === true ? row : undefined;
  };
  const copies = new Map<string, Omit<CopyStateMessage, 'shard'>>();
  for (const { cause, error = '', shards } of unserved) {
    for (const row of Object.keys(shards).map(ownRow)) {
      if (row?.leader !== broker) continue;
      const { shard, generation } = row;
      if (cause === 'activating') copies.set(shard, { generation, state: 'loading' });
      else if (cause === 'handler_fails' && row.state === 'assigning')
        copies.set(shard, { generation, state: 'failed', error });
    }
  }
  for (const { shard, ...copy } of copyStates) {
    const row = ownRow(shard);
    if (row !== undefined) copies.set(row.shard, copy);
  }
  return copies;
}

/** How far the destination of a move has come, by its own word. */
interface Progress {
  readonly move: Pick<Move, 'to' | 'startedAtMs'>;
  /** The highest `done` in each state. A snapshot that begins again and again therefore makes no progress. */
  readonly done: Partial<Record<CopyStateMessage['state'], number>>;
  readonly atMs: number;
}

/** The states of copies that brokers have last reported to this Raft leader. They never enter the log. */
export class CopyStates {
  readonly #state: StateView;
  readonly #reports = new Map<string, { readonly incarnation: number; readonly copies: ReportedCopies }>();
  readonly #progress = new Map<string, Progress>();

  constructor(state: StateView) {
    this.#state = state;
  }

  /** Replaces a broker's report. Returns the shards whose copies on that broker have stopped loading. */
  note({ broker, incarnation }: HeartbeatParams, copies: ReportedCopies, nowMs: number): string[] {
    const before = this.of(broker);
    if (copies.size === 0) this.#reports.delete(broker);
    else this.#reports.set(broker, { incarnation, copies });
    for (const [shard, { state, done }] of copies) {
      const move = this.#state.assignments.get(shard)?.move;
      if (move?.to !== broker || state === 'failed' || done === undefined) continue;
      const progress = this.#progressOf(shard, move) ?? { move, done: {}, atMs: 0 };
      if (done <= (progress.done[state] ?? -1)) continue;
      this.#progress.set(shard, { move, done: { ...progress.done, [state]: done }, atMs: nowMs });
    }
    return [...before.keys()].filter(
      (shard) => before.get(shard)?.state === 'loading' && copies.get(shard)?.state !== 'loading',
    );
  }

  /** Returns the last report of the broker's present process. */
  of(broker: string): ReportedCopies {
    const report = this.#reports.get(broker);
    const isCurrent =
      report !== undefined && report.incarnation === this.#state.brokers.get(broker)?.incarnation;
    return isCurrent ? report.copies : NO_COPIES;
  }

  isLoading(shard: string, broker: string): boolean {
    return this.of(broker).get(shard)?.state === 'loading';
  }

  /** Returns when `done` of a move's destination last rose, cluster time in ms; 0 if it never did. */
  progressAtMs({ shard, move }: AssignmentRow): number {
    return (move && this.#progressOf(shard, move)?.atMs) ?? 0;
  }

  /** Returns the brokers whose copies load, by shard key. */
  loading(): Map<string, string[]> {
    const found = new Map<string, string[]>();
    for (const { shard, broker, state } of this.listBusy())
      if (state === 'loading') found.getOrInsert(shard, []).push(broker);
    return found;
  }

  /** Lists the copies on serving brokers that load or copy: all, or those of one shard. */
  listBusy(only?: string): ObservedCopy[] {
    const { assignments, brokers } = this.#state;
    const found: ObservedCopy[] = [];
    for (const broker of this.#reports.keys()) {
      if (!isServing(brokers.get(broker))) continue;
      for (const [shard, { state, done }] of this.of(broker)) {
        if (state === 'failed' || shard !== (only ?? shard)) continue;
        if (assignments.get(shard)?.replicas.includes(broker) === true)
          found.push({ shard, broker, state, ...(done !== undefined && { done }) });
      }
    }
    return found;
  }

  forgetBroker(broker: string): void {
    this.#reports.delete(broker);
  }

  /** Call this when a shard has no move any more. */
  forgetMove(shard: string): void {
    this.#progress.delete(shard);
  }

  #progressOf(shard: string, { to, startedAtMs }: Move): Progress | undefined {
    const known = this.#progress.get(shard);
    return known?.move.to === to && known.move.startedAtMs === startedAtMs ? known : undefined;
  }
}
