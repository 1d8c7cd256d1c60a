import { hasFailed, mayHaveLostLog } from '../../../placement/model/shard/copy-facts.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import { reportedErrorOf } from '../session/unserved-report.ts';

type Work = 'loading' | 'copying';

/** What a heartbeat says about one copy. */
interface Said {
  readonly state: Work | 'failed';
  readonly done?: number;
  readonly error?: string;
  readonly keepsLog?: boolean;
}

/** Whether a copy loads, copies or has failed, and what the cluster has been told of that. */
export class CopyCondition {
  #work: { readonly state: Work; done?: number } | null = { state: 'loading' };
  #hasFailed = false;
  #error = '';
  /** The last generation at which the copy had failed. The cluster may act on that report for as long as the generation lasts. */
  #failedAt: number | null = null;
  /** Whether the copy has failed as a leader, and the cluster has yet to end that epoch. Its engine may have gone back in time. */
  #owesMark = false;
  /** Whether the copy has lost writes in a failure, and the cluster may still count on its log. */
  #owesLoss = false;

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Whether the engine is being opened, and has not failed. */
  get isLoading(): boolean {
    return this.#work?.state === 'loading' && !this.#hasFailed;
  }

  mayLead({ generation }: WatchedAssignment): boolean {
    return !this.#hasFailed && !this.#owesMark && generation !== this.#failedAt;
  }

  /** Returns the function with which the program says how far it is. A failed copy that gets on with a snapshot works again. */
  begin(state: Work): (done: number) => void {
    const work: { readonly state: Work; done?: number } = { state };
    this.#work = work;
    return (done) => {
      if (work !== this.#work || !Number.isFinite(done)) return;
      if (state === 'copying' && done > (work.done ?? Infinity)) this.works();
      work.done = Math.min(Math.max(0, Math.floor(done)), Number.MAX_SAFE_INTEGER);
    };
  }

  end(): void {
    this.#work = null;
  }

  works(): void {
    this.#hasFailed = false;
  }

  /** Notes that the copy has opened behind a position that it has shown. If it had failed, its broker no longer vouches for its log. */
  wentBack(): void {
    this.#owesLoss ||= this.#hasFailed;
  }

  /** Returns whether the failure is news. */
  fail(error: unknown, row: WatchedAssignment | undefined, hasLed: boolean): boolean {
    const text = reportedErrorOf(error);
    const isNews = !this.#hasFailed || text !== this.#error;
    this.#hasFailed = true;
    this.#error = text;
    // The cluster marks only the copies of durable shards.
    if (row?.durable === false) return isNews;
    this.#failedAt = row?.generation ?? this.#failedAt;
    this.#owesMark ||= hasLed;
    return isNews;
  }

  /** Returns what the next heartbeat says. A failure is repeated until the cluster has marked it, even if the copy works again. */
  report(row: WatchedAssignment, self: string): Said | null {
    if (row.durable === false) return null;
    const isMarked = hasFailed(row, self);
    if (isMarked || row.leader !== self) this.#owesMark = false;
    const isOpen = !isMarked && (this.#owesMark || row.generation === this.#failedAt);
    if (mayHaveLostLog(row, self)) this.#owesLoss = false;
    if (!this.#hasFailed && !isOpen && !this.#owesLoss) return this.#work && { ...this.#work };
    this.#failedAt = row.generation;
    return { state: 'failed', error: this.#error, keepsLog: !this.#owesLoss };
  }
}
