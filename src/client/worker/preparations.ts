import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import type { WorkerMonitor } from './monitor.ts';
import type { IncomingShard } from './options.ts';

interface PreparationsHost<Name extends string> {
  readonly id: string;
  readonly clock: Clock;
  readonly monitor: WorkerMonitor<Name>;
  readonly prepareMs: number;
  readonly onPrepare: (shard: IncomingShard<Name>) => unknown;
  /** Runs the task in a turn of the event loop in which no other shard starts. */
  readonly inOwnTurn: (task: () => void) => void;
  /** Called when the shard's preparation has ended, so that its hand-over need not wait any longer. */
  readonly onReady: (id: string) => void;
}

/** One call of `onPrepare`, for one move. */
interface Preparation {
  readonly moveStartedAtMs: number;
  readonly abort: AbortController;
  readonly limit: ResettableTimer;
  /**
   * The handler's result, or `null` while it runs. The value is `undefined` if the handler has failed or
   * taken too long.
   */
  outcome: { readonly value: unknown } | null;
}

/** Runs `onPrepare` for the shards that are on their way to this worker, and keeps each result until its shard is activated. */
export class Preparations<Name extends string> {
  readonly #host: PreparationsHost<Name>;
  /** The preparations, keyed by the shard's id. */
  readonly #preparations = new Map<string, Preparation>();

  constructor(host: PreparationsHost<Name>) {
    this.#host = host;
  }

  get ids(): Iterable<string> {
    return this.#preparations.keys();
  }

  isReady(id: string): boolean {
    return (this.#preparations.get(id)?.outcome ?? null) !== null;
  }

  /**
   * Starts or aborts a shard's preparation according to its row. `row` is `undefined` if the worker may not
   * serve the shard.
   */
  follow(
    id: string,
    row: WatchedAssignment | undefined,
    shard: () => Pick<IncomingShard<Name>, 'resource' | 'shard'> | null,
  ): void {
    const move = row?.move?.role === 'leader' && row.move.to === this.#host.id ? row.move : null;
    const known = this.#preparations.get(id);
    const isWanted =
      move === null ? row?.leader === this.#host.id : move.startedAtMs === known?.moveStartedAtMs;
    if (known !== undefined && !isWanted) this.#end(id)?.abort.abort();
    if (row === undefined || move?.step !== 'staged') return;
    if (this.isReady(id)) this.#host.onReady(id);
    const incoming = this.#preparations.has(id) ? null : shard();
    if (incoming !== null) this.#begin(id, { ...incoming, from: row.leader }, move.startedAtMs);
  }

  /**
   * Returns and forgets what `onPrepare` has returned for the shard. A call that is still running is aborted.
   */
  take(id: string): unknown {
    const preparation = this.#end(id);
    if (preparation?.outcome === null) preparation.abort.abort();
    return preparation?.outcome?.value;
  }

  #begin(id: string, shard: Omit<IncomingShard<Name>, 'signal'>, moveStartedAtMs: number): void {
    const { clock, prepareMs, monitor, inOwnTurn, onPrepare, onReady } = this.#host;
    const abort = new AbortController();
    const preparation: Preparation = {
      moveStartedAtMs,
      abort,
      limit: new ResettableTimer(clock),
      outcome: null,
    };
    const isOpen = (): boolean => preparation.outcome === null && !abort.signal.aborted;
    const finish = (value: unknown): void => {
      if (!isOpen()) return;
      preparation.outcome = { value };
      preparation.limit.clear();
      onReady(id);
    };
    const fail = (cause: unknown): void => {
      if (!isOpen()) return;
      finish(undefined);
      abort.abort();
      monitor.handlerFailed(shard, 'failed in onPrepare, so the shard arrives unprepared', cause);
    };
    const run = async (): Promise<unknown> => isOpen() && onPrepare({ ...shard, signal: abort.signal });
    this.#preparations.set(id, preparation);
    preparation.limit.set(() => fail(`it has not returned within ${prepareMs} ms (prepareMs)`), prepareMs);
    inOwnTurn(() => unawaited(run().then(finish, fail)));
  }

  #end(id: string): Preparation | undefined {
    const preparation = this.#preparations.get(id);
    this.#preparations.delete(id);
    preparation?.limit.clear();
    return preparation;
  }
}
