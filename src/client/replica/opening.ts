import { hasFailed } from '../../../placement/model/shard/copy-facts.ts';
import { isAhead, type LogPosition } from '../../../placement/model/shard/newest.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import type { SetReport } from './in-sync-set.ts';

/** For this long, an uncompared copy accepts only a copy in sync as its witness, ms. After a power cut, most machines are back by then. */
const IN_SYNC_WITNESS_MS = 15_000;

/** The end of a log when an epoch began. */
interface Start extends LogPosition {
  readonly epoch: number;
  /** Whether the broker knows that this log has lost records. */
  readonly hasGoneBack?: boolean;
}

/**
 * The log with which a leader began its epoch, and what the logs of other copies say about it. A leader whose disk has
 * gone back in time lacks acknowledged records, and can learn that only from a copy that is ahead of it.
 */
export class Opening {
  /** Earlier leaders acknowledged some of the records below this offset, but this leader does not know how many. */
  readonly end: number;
  readonly #start: Start;
  /** Whether the copy was uncompared when the epoch began. */
  readonly #isUncompared: boolean;
  /** The copies that have shown a log which is not ahead. */
  readonly #witnesses = new Set<string>();
  /** The lapsed copies that have shown their logs, after the wait for a copy in sync had ended. */
  readonly #lapsedWitnesses = new Set<string>();
  /** Where this process began to lead without a witness in sync. */
  #unwitnessed: Start | undefined;

  /** @param before The opening of the previous epoch, if this process led then. */
  constructor(start: Start, isUncompared: boolean, before?: Opening) {
    this.end = start.end;
    this.#start = start;
    this.#isUncompared = isUncompared;
    this.#unwitnessed = before === undefined ? undefined : before.#unwitnessed;
  }

  /** Whether a copy may have records that the leader lacks. Those of this epoch prove nothing, since the leader sent them. */
  isBehind(copy: LogPosition): boolean {
    return copy.lastEpoch !== this.#start.epoch && isAhead(copy, this.#start);
  }

  /** Records that a copy in sync has shown a log which is not ahead. */
  noteWitness(copy: string): void {
    this.#witnesses.add(copy);
  }

  /**
   * Records that a lapsed copy has shown its log. That log cannot prove that the leader's is whole, but with it two copies
   * have kept their disks. So after a while the leader goes on, and in doubt the other copies are set aside, not cut.
   *
   * @param uncomparedForMs How long the leader's copy has been uncompared.
   */
  noteLapsed(copy: string, uncomparedForMs: number): void {
    if (uncomparedForMs < IN_SYNC_WITNESS_MS) return;
    this.#lapsedWitnesses.add(copy);
    this.#unwitnessed ??= this.#start;
  }

  /**
   * Whether the leader must wait for another copy. A witness counts only while the row names it as in sync or lapsed, since
   * it may otherwise have shown an empty disk. A leader that knows of its loss waits for every complete copy. It cannot simply
   * give way, because after a power cut the others may have lost more.
   */
  awaitsWitness(row: WatchedAssignment): boolean {
    if (this.#start.hasGoneBack === true) return this.#unseen(row).length > 0;
    const { leader, inSync, lapsed = [] } = row;
    const others = inSync.filter((id) => id !== leader);
    const hasWitness =
      others.some((id) => this.#witnesses.has(id)) || lapsed.some((id) => this.#lapsedWitnesses.has(id));
    return this.#isUncompared && others.length > 0 && !hasWitness;
  }

  /**
   * Returns the report of a leader that knows of its loss and waits, or `null` if the row needs no change. Its witnesses have
   * the same loss, so the cluster forgets them. The eligible copies return to the set, where health and `shard adopt` see
   * that the shard waits for them.
   */
  waitingReport(row: WatchedAssignment): SetReport | null {
    if (this.#start.hasGoneBack !== true || !this.awaitsWitness(row)) return null;
    const { leader, lapsed = [] } = row;
    const mayBeInSet = (id: string): boolean => row.inSync.includes(id) || !hasFailed(row, id);
    const inSync = [leader, ...this.#unseen(row).filter(mayBeInSet)];
    if (new Set(inSync).symmetricDifference(new Set(row.inSync)).size === 0) return null;
    return { inSync, lapsed: lapsed.filter((id) => !inSync.includes(id)) };
  }

  /** Takes the other copies in sync of a row that waits for the leader's confirmation. */
  noteOthers(others: readonly string[]): void {
    if (this.#isUncompared && others.length === 0) this.#unwitnessed ??= this.#start;
  }

  /** Whether a copy has more writes than the log with which this process began to lead without a witness. An engine raises its epoch without a write, so only the ends count. */
  isLonger({ lastEpoch, end }: LogPosition): boolean {
    const start = this.#unwitnessed;
    return start !== undefined && lastEpoch < start.epoch && end > start.end;
  }

  /** Whether the records that a copy would have to cut may have been acknowledged, for all that the leader knows. */
  isInDoubt(copy: LogPosition): boolean {
    const start = this.#unwitnessed;
    return start !== undefined && copy.lastEpoch < start.epoch && isAhead(copy, start);
  }

  #unseen({ leader, inSync, eligible = [] }: WatchedAssignment): string[] {
    return [...inSync, ...eligible].filter((id) => id !== leader && !this.#witnesses.has(id));
  }
}
