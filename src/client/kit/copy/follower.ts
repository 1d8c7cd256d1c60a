import type { SyncTimes } from '../../../platform/disk/sync-times.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import type { WatchedAssignment } from '../../../protocol/index.ts';
import { REPLICA_LAG_MS, type InSyncEvent } from '../../replica/in-sync.ts';
import type { ShardLog } from '../storage/shard-log.ts';
import { bytesOf, fitting } from '../storage/sizes.ts';
import type { StoredRecord } from '../storage/storage.ts';
import { CatchUp } from './catch-up.ts';
import type { FollowRequest } from './comparisons.ts';
import type { Link, Sender } from './link.ts';
import type { Need } from './pacer.ts';
import { RECORD_BYTES_PER_MESSAGE, RECORDS_PER_MESSAGE, type SendToCopy } from './protocol.ts';
import { Throttle, type Amount, type ThrottleOptions } from './throttle.ts';

const WHOLE_MESSAGE: Amount = { records: RECORDS_PER_MESSAGE, bytes: RECORD_BYTES_PER_MESSAGE };
/**
 * Producers are paused for a copy's last gap at once if its round trip is at most this long, ms. A slower
 * copy must first have stopped gaining.
 */
const SHORT_PAUSE_MS = 250;
/**
 * An unanswered message releases its reservation after this time, so that one hanging log does not block the
 * others, ms.
 */
const RESERVATION_MS = 10_000;
/** A link that is busy for longer than this without a break does not carry a burst, but is too slow, ms. */
const BURST_MS = 20_000;
/** A fall out of the in-sync set counts as a first one if the last is older than this, ms. */
const FORGIVEN_MS = 600_000;

/** What a `Follower` needs from the leadership of its shard. */
export interface Leader extends ThrottleOptions {
  readonly log: ShardLog;
  /** Times the reads that followers wait for. */
  readonly reads: SyncTimes;
  /** Called if the log cannot be read: this broker must stop. */
  readonly onFailure: (error: unknown) => void;
  currentRow(): WatchedAssignment;
  acknowledged(): number;
  /** Whether appends wait for this copy, because it is required or a fence waits for it. */
  waitsFor(broker: string): boolean;
  /** Whether the shard would still take appends without this copy. */
  canSpare(broker: string): boolean;
  /** Whether another required copy has records beyond this offset, over a link that is not busy. */
  hasFasterCopy(than: number): boolean;
  recent(from: number, limit: number): readonly StoredRecord[] | null;
  take(event: InSyncEvent): void;
}

/**
 * The leader's side of one copy whose log has been compared. It sends records to that copy, one message at a
 * time.
 */
export class Follower {
  readonly incarnation: number;
  readonly #answersProbes: boolean;
  readonly #broker: string;
  readonly #leader: Leader;
  readonly #throttle: Throttle;
  readonly #link: Link | undefined;
  readonly #expiry: ResettableTimer;
  /** Tracks how the copy catches up. It is `null` while the copy is in sync. */
  #catchUp: CatchUp | null;
  #reservedBytes = 0;
  #send: SendToCopy | null;
  #end: number;
  /** The message that is being read, or has no answer yet. */
  #underWay: { readonly atMs: number; readonly logEnd: number; readonly isFree: boolean } | null = null;
  /**
   * The round trip of the copy's last message, ms, or `null` unless that message reached the end of the log.
   */
  #nearInMs: number | null = null;

  /** The acknowledged offset that the copy was last told. */
  #toldAcknowledged = 0;
  /**
   * Since when the copy has waited for the link, counting only time that has not been taken off its lag yet.
   */
  #queuedSinceMs: number | null = null;
  /** The last time as of which the copy is known to have had all records. */
  #wholeAtMs = -Infinity;
  /** When an answer of the copy last came too late for it to keep up. */
  #lateAtMs = -Infinity;
  /** How long the copy must keep up to be steady, ms. An idle copy keeps up on any link, so each further fall doubles it. */
  #steadyAfterMs = REPLICA_LAG_MS;
  #fellAtMs = -Infinity;
  readonly #sender: Sender = {
    keepsUp: () => this.#keepsUp,
    onProgress: () => this.#excuseWait(),
    onTurn: () => {
      this.#excuseWait();
      this.#queuedSinceMs = null;
      this.sendNext();
    },
  };

  constructor(request: FollowRequest, leader: Leader) {
    const { broker, incarnation, send, end, link } = request;
    this.#link = link;
    this.#expiry = new ResettableTimer(leader.clock);
    this.incarnation = incarnation;
    this.#answersProbes = request.answersProbes === true;
    this.#broker = broker;
    this.#leader = leader;
    this.#send = send;
    this.#end = end;
    this.#throttle = new Throttle(leader, this.sendNext);
    this.#catchUp = new CatchUp({ ofCopy: end, ofLeader: leader.log.end, atMs: leader.clock.now() });
    link?.join(this.#sender);
  }

  /** Whether the copy may join the in-sync set once it has all records. */
  get mayJoin(): boolean {
    return this.#link?.isSuspect !== true;
  }

  /** Whether the copy has kept up for a while, whatever the other shards on its link do. */
  get isSteady(): boolean {
    return this.#keepsUp && this.#leader.clock.now() - this.#lateAtMs >= this.#steadyAfterMs;
  }

  get #keepsUp(): boolean {
    return (
      this.#end >= this.#leader.log.end || this.#leader.clock.now() - this.#wholeAtMs < REPLICA_LAG_MS / 2
    );
  }

  /** Whether the copy is connected, and no shard waits for its link. */
  get isFlowing(): boolean {
    return this.#send !== null && (this.#link?.busyForMs ?? 0) === 0;
  }

  isFasterThan(end: number): boolean {
    return this.isFlowing && this.#end > end;
  }

  /** Sends a message to the copy. It is `null` once the copy's connection is closed. */
  get send(): SendToCopy | null {
    return this.#send;
  }

  /**
   * Returns the pause that this copy needs from the producers, or `null`. The last gap is asked for once for
   * each answer of the copy, so a silent copy stops asking.
   */
  takeNeed(): Need | null {
    const roundTripMs = this.#nearInMs;
    this.#nearInMs = null;
    if (this.#send === null || this.#leader.waitsFor(this.#broker)) return null;
    // Slower producers help only a copy that is not waiting for its link.
    if (!this.mayJoin && this.#link?.isBusy === true) return null;
    if (roundTripMs !== null && this.mayJoin && this.#isWorthAPause(roundTripMs))
      return { kind: 'lastGap', copy: this.#broker, roundTripMs };
    const pausePart = this.#catchUp?.pausePart(this.#leader.clock.now()) ?? 0;
    return pausePart > 0 ? { kind: 'share', pausePart } : null;
  }

  /**
   * The offset from which a trim should keep the records, so that a copy which is catching up need not start
   * over.
   */
  get needsFrom(): number {
    return this.#catchUp?.gains(this.#leader.clock.now()) === true ? this.#end : Infinity;
  }

  appended(amount: Amount): void {
    if (this.#end + amount.records >= this.#leader.log.end) this.#wholeAtMs = this.#leader.clock.now();
    if (!this.#leader.waitsFor(this.#broker)) this.#throttle.earn(amount);
    this.sendNext();
  }

  acknowledged(end: number): void {
    const { clock, log } = this.#leader;
    const sent = this.#underWay;
    const atMs = clock.now();
    if (!this.#keepsUp) this.#lateAtMs = atMs;
    this.#end = Math.max(this.#end, end);
    this.#nearInMs = sent !== null && end >= sent.logEnd ? atMs - sent.atMs : null;
    if (sent !== null && end >= sent.logEnd) this.#wholeAtMs = Math.max(this.#wholeAtMs, sent.atMs);
    const ends = { ofCopy: this.#end, ofLeader: log.end, atMs };
    if (this.#leader.waitsFor(this.#broker)) this.#catchUp = null;
    else (this.#catchUp ??= new CatchUp(ends)).note(ends, this.#throttle.isBinding);
    this.#endMessage();
    this.sendNext();
  }

  /** Called when the copy is about to leave the in-sync set. A link with a queue is taken for the cause. */
  fellBehind(): void {
    if (this.#link?.isBusy !== true) return;
    this.#link.noteTooSlow();
    const nowMs = this.#leader.clock.now();
    if (nowMs - this.#fellAtMs > FORGIVEN_MS) this.#steadyAfterMs = REPLICA_LAG_MS;
    // A copy cannot become steady and fall again any sooner, so a closer call is taken for a repeated report.
    else if (nowMs - this.#fellAtMs >= 2 * REPLICA_LAG_MS) this.#steadyAfterMs *= 2;
    this.#fellAtMs = nowMs;
  }

  close(): void {
    this.#send = null;
    this.#throttle.close();
    this.#link?.leave(this.#sender);
    this.#endMessage();
  }

  /**
   * Tells the copy how far its records are acknowledged, unless it already knows or will learn it with the
   * next records.
   */
  shareAcknowledged(): void {
    const end = Math.min(this.#leader.acknowledged(), this.#end);
    if (this.#underWay !== null || end <= this.#toldAcknowledged) return;
    this.#toldAcknowledged = end;
    const { shard, epoch } = this.#leader.currentRow();
    this.#send?.({ type: 'acknowledged', shard, epoch, end });
  }

  /** Whether the copy is connected and never says `alive`, so that its silence may be a slow disk. */
  get isQuiet(): boolean {
    return this.#send !== null && !this.#answersProbes;
  }

  /** Asks the copy whether it still follows this epoch. Returns `false` if it cannot be asked. */
  probe(round: number): boolean {
    if (this.#send === null || !this.#answersProbes) return false;
    const { shard, epoch } = this.#leader.currentRow();
    this.#send({ type: 'probe', shard, epoch, round });
    return true;
  }

  readonly sendNext = (): void => {
    const { log, clock } = this.#leader;
    if (this.#underWay !== null || this.#send === null || this.#end >= log.end) return;
    if (this.#link?.takeTurn(this.#sender) === false) {
      this.#queuedSinceMs ??= clock.now();
      return;
    }
    const isFree = this.#leader.waitsFor(this.#broker);
    const allowed = isFree ? WHOLE_MESSAGE : this.#throttle.allowance(log.end - this.#end);
    if (allowed === null) return;
    const bytes = isFree ? allowed.bytes : this.#reserve(allowed.bytes);
    if (bytes === 0) return;
    this.#underWay = { atMs: clock.now(), logEnd: log.end, isFree };
    const { records } = allowed;
    const recent = this.#leader.recent(this.#end, records);
    if (recent !== null) this.#deliver(fitting(recent, bytes));
    else this.#read({ records, bytes }).catch(this.#leader.onFailure);
  };

  /**
   * Takes the wait for a busy link off the copy's lag. It is called only after the link has carried data, so
   * a follower that reads nothing still leaves the in-sync set on time.
   *
   * Only a burst is excused. If another copy gets the same records in time, or the link stays busy, this link
   * is too slow. The copy then lags and leaves the in-sync set, unless the shard needs it for `minInSync`.
   */
  #excuseWait(): void {
    const leader = this.#leader;
    const copy = this.#broker;
    const nowMs = this.#leader.clock.now();
    const fromMs = this.#queuedSinceMs ?? nowMs;
    this.#queuedSinceMs = nowMs;
    const isTooSlow = (this.#link?.busyForMs ?? 0) > BURST_MS || leader.hasFasterCopy(this.#end);
    if (isTooSlow && leader.canSpare(copy)) return;
    leader.take({ type: 'waits', copy, nowMs: fromMs });
    leader.take({ type: 'sent', copy, nowMs });
  }

  #isWorthAPause(roundTripMs: number): boolean {
    // A copy that wakes from a stall answers an old message that reached the log's end back then. Its gap is
    // too large for a pause.
    if (this.#leader.acknowledged() - this.#end > RECORDS_PER_MESSAGE) return false;
    return (
      roundTripMs <= SHORT_PAUSE_MS ||
      this.#catchUp?.gains(this.#leader.clock.now(), 3 * roundTripMs) !== true
    );
  }

  /** Reserves room in the destination's window, and returns how many of the bytes fit. */
  #reserve(bytes: number): number {
    this.#reservedBytes = this.#leader.budget.reserve(this.#broker, bytes, this.sendNext);
    if (this.#reservedBytes > 0) this.#setReserved(this.#reservedBytes);
    return Math.min(bytes, this.#reservedBytes);
  }

  #setReserved(bytes: number): void {
    const released = this.#reservedBytes - bytes;
    this.#reservedBytes = bytes;
    if (bytes === 0) this.#expiry.clear();
    else this.#expiry.set(() => this.#setReserved(0), RESERVATION_MS);
    this.#leader.budget.release(this.#broker, released);
  }

  async #read({ records, bytes }: Amount): Promise<void> {
    const { log, clock, reads } = this.#leader;
    const copy = this.#broker;
    const message = this.#underWay;
    this.#leader.take({ type: 'waits', copy, nowMs: clock.now() });
    const found = await reads.measure(() => log.readFitting(this.#end, records, bytes));
    if (this.#underWay !== message) return;
    this.#leader.take({ type: 'sent', copy, nowMs: clock.now() });
    this.#deliver(found);
  }

  #deliver(found: readonly StoredRecord[]): void {
    const { shard, epoch } = this.#leader.currentRow();
    // The records have been trimmed. After the refusal the copy asks again, and learns where to begin.
    if (found.length === 0) return this.#send?.({ type: 'refused', shard, epoch });
    if (this.#underWay?.isFree === false) {
      const bytes = bytesOf(found);
      this.#throttle.pay({ records: found.length, bytes });
      this.#setReserved(bytes);
    }
    const records = found.map((record) => [record.epoch, record.payload] as const);
    this.#send?.({
      type: 'records',
      shard,
      epoch,
      from: this.#end,
      records,
      acknowledged: this.#leader.acknowledged(),
    });
  }

  #endMessage(): void {
    this.#underWay = null;
    this.#setReserved(0);
  }
}
