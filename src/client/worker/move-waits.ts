import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { SendQueue } from '../session/send-queue.ts';
import type { RunningWork } from './running-work.ts';

interface Options {
  readonly clock: Clock;
  readonly client: BrokerClient;
  /** Returns the row of a shard that the worker leads, unless it lacks a lease. */
  readonly rowOf: (id: string) => WatchedAssignment | undefined;
  /** Returns the work of a shard that the worker owns. */
  readonly workOf: (id: string) => RunningWork | undefined;
  readonly ids: () => Iterable<string>;
  /** Whether the shard's saves delay its fence, so that holding work back would be in vain. */
  readonly mustStay: (id: string) => boolean;
  /** Whether an operator has given up keys of the shard, whose requests may hang like their saves. */
  readonly mayHang: (id: string) => boolean;
  /** Whether the work of another stopping worker may still call a key. */
  readonly othersMayCall: () => boolean;
}

/** Lets the shards whose moves wait for running work look for an idle moment, and tells the cluster how that fares. */
export class MoveWaits {
  readonly #options: Options;
  readonly #reports: SendQueue;
  /** The shards whose move waits, by id. */
  readonly #waiting = new Set<string>();
  /** It is set while a stop may still wait. */
  readonly #stopWait: ResettableTimer;
  #isStopping = false;
  /** Whether the worker stops, and no other one takes its shards. */
  #isLast = false;

  constructor(options: Options) {
    const { client, clock } = options;
    this.#options = options;
    this.#stopWait = new ResettableTimer(clock);
    this.#reports = new SendQueue(client, clock, (ids) => {
      const reports = ids.flatMap((id) => this.#reportOn(id) ?? []);
      return reports.length === 0 ? null : client.reportWork(reports);
    });
  }

  /** Whether the worker is the last, admits no new work, and has none left. */
  get isDone(): boolean {
    return this.#isLast && this.#allWork().every(({ isEmpty }) => isEmpty);
  }

  /** Acts on a shard's row. */
  follow(id: string): void {
    const { rowOf, workOf, mustStay } = this.#options;
    const work = workOf(id);
    if (rowOf(id)?.move?.awaitsWork !== true) {
      if (this.#waiting.delete(id) && !this.#isLast) work?.stopSeeking();
      return;
    }
    this.#waiting.add(id);
    if (mustStay(id) && work?.isIdle !== true) return work?.stopSeeking();
    if (work !== undefined) work.isLast = false;
    work?.seekIdle(() => this.#reports.add(id));
    this.#reports.add(id);
  }

  /** Called with every heartbeat, since a new Raft leader knows no report, and saves may have ceased to keep a shard. */
  repeat(): void {
    for (const id of this.#waiting) this.follow(id);
  }

  /** Ends all waits after this time, because the worker stops. */
  noteStop(waitMs: number): void {
    this.#isStopping = true;
    if (waitMs > 0) this.#stopWait.set(() => this.repeat(), waitMs);
    else this.repeat();
  }

  /**
   * Whether the stop of a worker whose shards nobody takes must wait for running work. Call it again and again. Each shard
   * refuses new work from outside from its first idle moment on.
   */
  delaysStop(): boolean {
    const { ids, workOf, othersMayCall } = this.#options;
    if (!this.#stopWait.isSet) return false;
    this.#isLast = true;
    for (const id of ids()) {
      const work = this.#waiting.has(id) ? undefined : workOf(id);
      if (work !== undefined) work.isLast = true;
      work?.seekIdle(() => {});
    }
    return !this.isDone || (this.#allWork().length > 0 && othersMayCall());
  }

  stop(): void {
    this.#stopWait.clear();
  }

  #allWork(): RunningWork[] {
    const { ids, workOf } = this.#options;
    return [...ids()].flatMap((id) => workOf(id) ?? []);
  }

  #reportOn(shard: string): { shard: string; generation: number; isIdle: boolean } | null {
    const { rowOf, workOf, mustStay, mayHang } = this.#options;
    const [row, work] = [rowOf(shard), workOf(shard)];
    if (row?.move?.awaitsWork !== true) return null;
    const isOver = (this.#isStopping && !this.#stopWait.isSet) || mayHang(shard);
    const report = work !== undefined && !isOver ? work.report : mustStay(shard) ? null : 'idle';
    return report && { shard, generation: row.generation, isIdle: report === 'idle' };
  }
}
