import { isAhead, type LogPosition } from '../../../placement/model/shard/newest.ts';
import type { Clock } from '../../platform/clock.ts';
import { nextTurn } from '../../platform/slices.ts';
import type { ShardReportMessage, WatchedAssignment } from '../../protocol/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { AppendQueue } from './append-queue.ts';
import { CopyBudget } from './copy/budget.ts';
import { Comparisons, type FollowRequest, type Verdict } from './copy/comparisons.ts';
import type { Leader } from './copy/follower.ts';
import { Followers } from './copy/followers.ts';
import { Pacer } from './copy/pacer.ts';
import type { SendToCopy } from './copy/protocol.ts';
import {
  afterEvent,
  isWhole,
  lagMs,
  openInSync,
  requiredCopies,
  setToReport,
  type InSyncEvent,
  type InSyncState,
} from './in-sync.ts';
import type { ShardLog } from './storage/shard-log.ts';
import { MAX_BYTES_PER_READ, MAX_RECORDS_PER_APPEND } from './storage/sizes.ts';
import type { StoredRecord } from './storage/storage.ts';
import { appendRefusal } from '../session/min-in-sync.ts';

interface LedShardOptions extends Pick<Leader, 'log' | 'clock' | 'reads' | 'copyRate' | 'onFailure'> {
  /** That of its broker. */
  readonly budget?: CopyBudget;
  /** Called when a copy cannot follow, because this log is trimmed and the copy's broker cannot trim. */
  readonly onUnfit?: ((broker: string) => void) | undefined;
  /** Whether the broker's disk has no room for appends. */
  readonly isDiskFull?: (() => boolean) | undefined;
  readonly self: string;
  readonly row: WatchedAssignment;
  /** This broker's leadership of the epoch just before, if it had that. */
  readonly before?: LedShard | undefined;
  /** Called when there may be something to report. */
  readonly onChange: () => void;
}

/**
 * A shard that this broker leads at one epoch, and at the fence that ends it. It takes records, and acknowledges those
 * that every required copy has on disk. `AppendQueue` writes them, and `Followers` sends them to the copies. `InSyncState`
 * decides which copies are required, and which set the broker reports.
 */
export class LedShard {
  /** The epoch of the records that it takes. */
  readonly recordEpoch: number;
  readonly log: ShardLog;
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #followers: Followers;
  readonly #comparisons: Comparisons;
  readonly #appends: AppendQueue;
  readonly #pacer: Pacer;
  readonly #reads: Leader['reads'];
  readonly #onUnfit: LedShardOptions['onUnfit'];
  readonly #isDiskFull: LedShardOptions['isDiskFull'];
  #row: WatchedAssignment;
  /** The end of the log when the epoch began. Earlier leaders acknowledged a part of it; how much is not known. */
  readonly #opened: LogPosition;
  #isBehind = false;
  #state: InSyncState;
  #acknowledged = 0;
  #closed = false;
  /** When an append last began on an idle shard, or was acknowledged, ms. */
  #progressAtMs = 0;

  constructor(options: LedShardOptions) {
    const { self, row, log, clock, reads, copyRate, before, budget = new CopyBudget(clock) } = options;
    this.#row = row;
    this.recordEpoch = row.epoch;
    this.log = log;
    this.#opened = { lastEpoch: log.epochBefore(log.end), end: log.end };
    this.#clock = clock;
    this.#reads = reads;
    this.#onChange = options.onChange;
    const onFailure = (error: unknown): void => {
      if (!this.#closed) options.onFailure(error);
    };
    this.#onUnfit = options.onUnfit;
    this.#isDiskFull = options.isDiskFull;
    this.#pacer = new Pacer(clock);
    this.#appends = new AppendQueue(
      row.name ?? row.shard,
      {
        requiredCopies: () => requiredCopies(this.#state),
        turn: () => this.#turn(),
        write: (records) => log.append(records, () => this.#assertOpen()),
        onWritten: (records, end) => this.#written(records, end),
        onEmpty: () => void (this.#row.state === 'draining' && this.#onChange()),
      },
      budget.appends,
    );
    this.#followers = new Followers({
      ...{ log, clock, reads, copyRate, budget, onFailure },
      currentRow: () => this.#row,
      acknowledged: () => this.#acknowledged,
      waitsFor: (copy) =>
        requiredCopies(this.#state).includes(copy) ||
        (this.#row.state === 'draining' && this.#row.move?.to === copy),
      recent: (from, limit) => this.#appends.recent(from, limit),
      take: (event) => this.#take(event),
    });
    this.#comparisons = new Comparisons(log, reads, onFailure);
    this.#state = openInSync({
      self,
      row,
      end: log.end,
      nowMs: clock.now(),
      // A copy that was ahead never attached, so it seems to lag. It must get the time to show its log again.
      before: before === undefined || before.#isBehind ? undefined : before.#state,
    });
    if (row.state === 'draining') this.#beginFence();
    this.#answerWaiters();
  }

  get epoch(): number {
    return this.#row.epoch;
  }

  /** Whether every append has its answer. */
  get isIdle(): boolean {
    return this.#appends.isIdle;
  }

  /** For how long appends have been under way while none was acknowledged, ms. */
  get stalledForMs(): number {
    return this.isIdle ? 0 : this.#clock.now() - this.#progressAtMs;
  }

  get row(): WatchedAssignment {
    return this.#row;
  }

  /**
   * An in-sync copy is ahead of the log that this leader opened with, so this log may lack acknowledged records (its disk
   * went back in time). The leader then serves nothing, truncates no copy, and reports itself out of sync.
   */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Every record below this offset is on the disk of every in-sync copy, and has reached `minInSync` of them. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /**
   * The offset at which reads end. A new leader does not know how far its predecessors acknowledged. Until the in-sync
   * copies have every record that was in its log at the start, this throws `unavailable` (as in KIP-207), or
   * `too_few_in_sync`.
   */
  get readableEnd(): number {
    if (this.#isBehind) throw this.#behind();
    if (this.acknowledged < this.#opened.end) {
      throw (
        this.#tooFew() ??
        new EvenkeelError('unavailable', `${this.#row.shard} has a new leader that is not ready yet; retry`)
      );
    }
    return this.acknowledged;
  }

  /**
   * Returns the offset from which producers or copies still need the records.
   *
   * @param acknowledgedBefore - how far earlier leaderships have acknowledged the log. Below `minInSync`, this one acknowledges nothing.
   */
  neededFrom(acknowledgedBefore: number): number {
    return Math.min(Math.max(this.#acknowledged, acknowledgedBefore), this.#followers.needFrom);
  }

  /** Whether `update` may take this row. A fence keeps the appends under way, so that they get their answers. */
  continuesWith({ epoch, state }: WatchedAssignment): boolean {
    return epoch === this.epoch || (state === 'draining' && this.#row.state === 'active' && !this.#closed);
  }

  /** Takes a newer row from the watch. At a fence, each copy must compare its log again. */
  update(row: WatchedAssignment): void {
    if (row.epoch !== this.epoch) this.#beginFence();
    this.#row = row;
    this.#followers.remove((id) => !row.replicas.includes(id));
    this.#take({ type: 'row', row, nowMs: this.#clock.now() });
    this.#followers.sendToAll();
  }

  /** Ends the epoch. The next leader may or may not have the records that still wait. */
  close(): void {
    this.#closed = true;
    this.#comparisons.cancel();
    this.#followers.remove();
    this.giveUp(
      `the leader of ${this.#row.shard} changed during the append; ask the new leader whether it has the records`,
    );
    // If this broker leads the next epoch too, it opens that only after its last write has ended.
    const nowMs = this.#clock.now();
    for (const copy of this.#state.copies.keys()) this.#take({ type: 'waits', copy, nowMs });
  }

  /**
   * Appends records, at most `MAX_RECORDS_PER_APPEND`.
   *
   * @param recheck - lets the append wait for room instead of getting `overloaded`: see `AppendQueue.add`.
   * @returns the first record's offset, once every in-sync copy has the records on disk.
   * @throws `unavailable`, `too_few_in_sync`, `limit_exceeded`, `overloaded`, `no_space`, or `outcome_unknown` if the epoch ends or too
   * many copies fall out of sync first.
   */
  async append(payloads: readonly Uint8Array[], recheck?: () => void): Promise<number> {
    this.#assertOpen();
    if (payloads.length > MAX_RECORDS_PER_APPEND) {
      throw new EvenkeelError(
        'limit_exceeded',
        `an append of ${payloads.length} records is too large: send at most ${MAX_RECORDS_PER_APPEND} at once`,
      );
    }
    if (this.isIdle) this.#progressAtMs = this.#clock.now();
    const records = payloads.map((payload) => ({ epoch: this.recordEpoch, payload }));
    if (recheck === undefined) return this.#appends.add(records);
    return this.#appends.add(records, () => {
      this.#assertOpen();
      recheck();
    });
  }

  /** Reads for a consumer. Copies in sync are served from memory, so this may be the only read that shows a hanging disk. */
  read(from: number, limit: number): Promise<readonly StoredRecord[]> {
    return this.#reads.measure(() => this.log.readFitting(from, limit, MAX_BYTES_PER_READ));
  }

  /**
   * Tells the copies of a trimmed log how far it is acknowledged. They otherwise learn that only with the next records, and cannot
   * trim the last batch of a shard that has gone quiet. As leaders, they would then serve records that were trimmed long ago.
   */
  shareAcknowledged(): void {
    if (this.log.start > 0) this.#followers.shareAcknowledged();
  }

  /** A copy asks for all records from its end on. */
  follow(request: FollowRequest): void {
    const { broker } = request;
    this.#giveWayIfBehind(broker, request);
    if (this.#refuses(request)) return;
    const send = this.#followers.get(broker)?.send ?? null;
    if (send !== null) this.detach(broker, send);
    this.#take({ type: 'waits', copy: broker, nowMs: this.#clock.now() });
    this.#comparisons.compare(request, (verdict) => this.#act(request, verdict));
  }

  acknowledge(broker: string, incarnation: number, end: number): void {
    const follower = this.#followers.get(broker);
    if (follower === undefined || follower.incarnation !== incarnation || end > this.log.end) return;
    this.#take({ type: 'acked', copy: broker, end, nowMs: this.#clock.now() });
    if (this.needsOffsetReports && isWhole(this.#state, broker)) this.#onChange();
    follower.acknowledged(end);
  }

  /** The copy's connection is closed. Its records stay on its disk. */
  detach(broker: string, send: SendToCopy): void {
    this.#cancelComparisons((request) => request.send === send);
    const follower = this.#followers.get(broker);
    if (follower?.send !== send) return;
    follower.close();
    this.#take({ type: 'detached', copy: broker, nowMs: this.#clock.now() });
  }

  /** A broker registered again: the offsets of its older incarnation no longer count. */
  forget(broker: string, olderThan: number): void {
    this.#cancelComparisons((request) => request.broker === broker && request.incarnation < olderThan);
    const follower = this.#followers.get(broker);
    if (follower === undefined || follower.incarnation >= olderThan) return;
    this.#followers.remove((id) => id === broker);
    this.#take({ type: 'forgotten', copy: broker, nowMs: this.#clock.now() });
    this.#onChange();
  }

  /** Returns the copies that appends wait for, and that have lacked a record for this long, ms. */
  laggingCopies(forMs: number): string[] {
    return requiredCopies(this.#state).filter((id) => lagMs(this.#state, id, this.#clock.now()) >= forMs);
  }

  /** Whether heartbeats must report its offsets: a move is under way, or a copy is out of sync. */
  get needsOffsetReports(): boolean {
    return this.#row.move !== null || this.#state.row.inSync.length < this.#row.replicas.length;
  }

  /** A report of offsets only. */
  offsets(): ShardReportMessage {
    const followers: Record<string, number> = {};
    for (const [id, { end }] of this.#state.copies) if (end !== null) followers[id] = end;
    return {
      shard: this.#row.shard,
      generation: this.#state.row.generation,
      leaderOffset: this.log.end,
      followers,
    };
  }

  /**
   * Returns the change to report now, or `null` if there is none: a new in-sync set, or that the fenced shard is drained.
   * The caller sends it and passes the result to `answered`. Until then this returns `null`.
   */
  change(): ShardReportMessage | null {
    if (this.#isBehind) {
      const others = this.#state.row.inSync.filter((id) => id !== this.#state.self);
      return { ...this.offsets(), inSync: others };
    }
    if (this.#closed || this.#row.state === 'assigning' || this.#state.underWay !== null) return null;
    const change = setToReport(this.#state, this.#clock.now());
    const inSync = change ?? this.#state.row.inSync;
    const isDrained = this.#isDrained(inSync);
    if (change === null && !isDrained) return null;
    const report = { ...this.offsets(), inSync, ...(isDrained ? { drained: true as const } : {}) };
    this.#take({ type: 'reported', inSync });
    return report;
  }

  /** Takes the result of a report that `change` returned. `accepted` is also false if no result came. */
  answered({ generation }: ShardReportMessage, accepted: boolean): void {
    this.#take({ type: 'answered', generation, accepted });
  }

  /** Tells a copy that may not follow now to ask again. */
  #refuses({ broker, incarnation, send }: FollowRequest): boolean {
    const { shard, replicas } = this.#row;
    const isOld = (this.#followers.get(broker)?.incarnation ?? 0) > incarnation;
    if (!this.#closed && !this.#isBehind && !isOld && replicas.includes(broker)) return false;
    send({ type: 'refused', shard, epoch: this.epoch });
    return true;
  }

  #act(request: FollowRequest, verdict: Verdict): void {
    const { broker: copy, start, end, send } = request;
    const { shard, epoch } = this.#row;
    const nowMs = this.#clock.now();
    this.#take({ type: 'sent', copy, nowMs });
    if (this.#refuses(request)) return;
    if (verdict.kind === 'parts') {
      const { kind: _kind, ...cut } = verdict;
      send({ type: 'truncate', shard, epoch, ...cut });
    } else if (verdict.kind === 'continues') {
      this.#take({ type: 'attached', copy, end, nowMs });
      this.#onChange();
      this.#followers.add(request);
    } else if (requiredCopies(this.#state).includes(copy)) {
      // The cluster could promote it, so it must not start again empty before it has left the set.
      this.#take({ type: 'differs', copy, nowMs });
      this.#onChange();
      send({ type: 'refused', shard, epoch });
    } else if (verdict.kind !== 'apart') send({ type: 'truncate', shard, epoch, to: 0, differs: true });
    else if (start === undefined) {
      this.#onUnfit?.(copy);
      send({ type: 'refused', shard, epoch });
    } else {
      this.#followers.expectAtStart(copy);
      send({ type: 'truncate', shard, epoch, to: verdict.to, beginAt: this.log.start });
    }
  }

  /** Even without a pause, the event loop gets a turn. Appends from all sockets then share the write, also if the storage blocks. */
  #turn(): Promise<void> {
    const pause = this.#pacer.pauseFor(this.#row.state === 'active' ? this.#followers.takeNeed() : null);
    if (pause !== null) this.#answerWaiters();
    return pause ?? nextTurn(this.#clock);
  }

  #written(records: readonly StoredRecord[], end: number): void {
    if (this.#closed) this.close();
    this.#take({ type: 'appended', end, nowMs: this.#clock.now() });
    this.#followers.appended(records);
  }

  /** Those copies no longer wait for the leader. */
  #cancelComparisons(fits: (request: FollowRequest) => boolean): void {
    for (const copy of this.#comparisons.cancel(fits))
      this.#take({ type: 'sent', copy, nowMs: this.#clock.now() });
  }

  #beginFence(): void {
    const nowMs = this.#clock.now();
    this.#pacer.resume();
    this.#comparisons.cancel();
    this.#followers.remove();
    for (const copy of this.#state.copies.keys()) this.#take({ type: 'forgotten', copy, nowMs });
    this.#onChange();
  }

  /**
   * Ends this leadership if an in-sync copy may have records that this log lacks. Records of this epoch came from here.
   */
  #giveWayIfBehind(broker: string, position: LogPosition): void {
    if (this.#isBehind || !requiredCopies(this.#state).includes(broker)) return;
    if (position.lastEpoch === this.recordEpoch || !isAhead(position, this.#opened)) return;
    this.#isBehind = true;
    this.close();
    this.#onChange();
  }

  #assertOpen(): void {
    const { shard, state } = this.#row;
    if (this.#isBehind) throw this.#behind();
    if (this.#closed || state === 'draining') {
      throw new EvenkeelError(
        'unavailable',
        `${shard} is moving to another leader; resolve its leader and retry`,
      );
    }
    const refusal = this.#tooFew();
    if (refusal !== null) throw refusal;
    if (this.#isDiskFull?.() === true) {
      const message = `the disk of broker ${this.#state.self} is full, and this append to ${this.#row.name ?? shard} was not stored: free some space there, and retry`;
      throw new EvenkeelError('no_space', message);
    }
  }

  #tooFew(): EvenkeelError | null {
    return appendRefusal(this.#row, this.#state.row.inSync);
  }

  #behind(): EvenkeelError {
    const message = `${this.#row.shard}: another copy has records that its leader lacks, and takes over; resolve the leader and retry`;
    return new EvenkeelError('unavailable', message);
  }

  /** Whether a fenced shard has every record on all of these copies, including the move's destination. */
  #isDrained(copies: readonly string[]): boolean {
    const { state, move } = this.#row;
    if (state !== 'draining' || move === null || !copies.includes(move.to)) return false;
    return !this.#appends.isWriting && copies.every((id) => isWhole(this.#state, id));
  }

  #take(event: InSyncEvent): void {
    this.#state = afterEvent(this.#state, event);
    this.#answerWaiters();
  }

  #answerWaiters(): void {
    if (this.#tooFew() !== null) {
      this.giveUp(
        `${this.#row.shard} fell below minInSync during the append; too few copies may have the records`,
      );
      return;
    }
    const { acknowledged } = this.#state;
    if (acknowledged > this.#acknowledged) this.#progressAtMs = this.#clock.now();
    this.#acknowledged = acknowledged;
    this.#appends.acknowledge(acknowledged);
    this.#pacer.update(acknowledged === this.#state.end, requiredCopies(this.#state));
  }

  /** Rejects the appends that wait, with `outcome_unknown`. */
  giveUp(why: string): void {
    this.#appends.giveUp(why);
    this.#pacer.resume();
  }
}
