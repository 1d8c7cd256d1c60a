import { hasLapsed } from '../../../placement/model/shard/lapsed.ts';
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
import type { GoneFollowers } from '../replica/gone-followers.ts';
import { givingWay, InSyncSet, type OnWaited } from '../replica/in-sync-set.ts';
import type { Leadership } from '../replica/leadership.ts';
import { Opening } from '../replica/opening.ts';
import { ReadRounds, type RoundHost } from './read-rounds.ts';
import type { Standing } from '../replica/resignation.ts';
import type { ShardLog } from './storage/shard-log.ts';
import { MAX_BYTES_PER_READ, MAX_RECORDS_PER_APPEND } from './storage/sizes.ts';
import type { StoredRecord } from './storage/storage.ts';

/** What a read may return, and what its answer says about the log. */
export interface ReadableRange {
  /** The records below this offset are known to be acknowledged. */
  readonly until: number;
  /** No record at or above this offset is acknowledged. */
  readonly end: number;
}

interface LedShardOptions extends Pick<Leader, 'log' | 'clock' | 'reads' | 'copyRate' | 'onFailure'> {
  /** The copy budget that all shards of this broker share. */
  readonly budget?: CopyBudget;
  /** Called when a copy cannot follow, because this log is trimmed and the copy's broker cannot trim. */
  readonly onUnfit?: ((broker: string) => void) | undefined;
  /** Whether the broker's disk has no room for appends. */
  readonly isDiskFull?: (() => boolean) | undefined;
  /** Returns what writes must wait for while the storage frees space, or `null`. */
  readonly freeing?: (() => Promise<void> | null) | undefined;
  /** The check that the storage still runs after the start. */
  readonly check?: { readonly isRunning: boolean; hurry(): void } | undefined;
  /** Returns what the broker knows of the others. Without it, the leader never resigns. */
  readonly standing?: (() => Standing) | undefined;
  readonly onWaited?: OnWaited | undefined;
  /** Without it, a follower that is gone has its whole lag. */
  readonly gone?: Pick<GoneFollowers, 'watch'> | undefined;
  /** Without it, only the copies can confirm the epoch for a read. */
  readonly askNodes?: RoundHost['askNodes'] | undefined;
  readonly self: string;
  readonly row: WatchedAssignment;
  /** This broker's leadership of the shard in the previous epoch, if it led then. */
  readonly before?: LedShard | undefined;
  /** Returns how long the broker has been unable to vouch for this copy, ms, or `null` if it can. */
  readonly uncomparedForMs?: () => number | null;
  /** How far the log is known to have been acknowledged in earlier epochs. */
  readonly acknowledgedBefore?: number;
  /** Whether the broker's notes say that more records were acknowledged than the log has. */
  readonly hasLostRecords?: boolean;
  /** Called when `awaitsComparison` has become false, because a copy has shown its log. */
  readonly onCompared?: () => void;
  /** Called when there may be something to report. */
  readonly onChange: () => void;
}

/**
 * A shard that this broker leads during one epoch, including the fence that ends it. It takes records, and
 * acknowledges those that every required copy has on disk. `AppendQueue` writes the records, `Followers`
 * sends them to the copies, and `InSyncSet` decides which copies are required.
 */
export class LedShard implements Leadership {
  /** The epoch that new records are stamped with. */
  readonly recordEpoch: number;
  readonly log: ShardLog;
  readonly rounds: ReadRounds;
  readonly #gone: LedShardOptions['gone'];
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #followers: Followers;
  readonly #comparisons: Comparisons;
  readonly #appends: AppendQueue;
  readonly #pacer: Pacer;
  readonly #reads: Leader['reads'];
  readonly #onUnfit: LedShardOptions['onUnfit'];
  readonly #isDiskFull: LedShardOptions['isDiskFull'];
  readonly #check: LedShardOptions['check'];
  readonly #set: InSyncSet;
  readonly #uncomparedForMs: () => number | null;
  readonly #acknowledgedBefore: number;
  readonly #opening: Opening;
  readonly #onCompared: LedShardOptions['onCompared'];
  /** The requests of uncompared copies, which are told once they have every record that may be acknowledged. */
  readonly #uncompared = new Map<string, FollowRequest>();
  #isBehind = false;
  #acknowledged = 0;
  #closed = false;
  /** When an append was last acknowledged, or began on an idle shard, ms. */
  #progressAtMs = 0;
  /** The copies that have refused records for lack of room, until they ask for records again. */
  readonly #withoutRoom = new Set<string>();

  constructor(options: LedShardOptions) {
    const { self, row, log, clock, reads, copyRate, before, budget = new CopyBudget(clock) } = options;
    this.recordEpoch = row.epoch;
    this.log = log;
    this.#onCompared = options.onCompared;
    this.#clock = clock;
    this.#reads = reads;
    this.#onChange = options.onChange;
    const onFailure = (error: unknown): void => {
      if (!this.#closed) options.onFailure(error);
    };
    this.#onUnfit = options.onUnfit;
    this.#isDiskFull = options.isDiskFull;
    this.#check = options.check;
    this.#uncomparedForMs = options.uncomparedForMs ?? (() => null);
    this.#acknowledgedBefore = options.acknowledgedBefore ?? 0;
    const hasGoneBack = options.hasLostRecords === true && row.durable !== false;
    this.#opening = new Opening(
      { epoch: row.epoch, lastEpoch: log.epochBefore(log.end), end: log.end, hasGoneBack },
      this.#uncomparedForMs() !== null,
      before === undefined ? undefined : before.#opening,
    );
    this.#set = new InSyncSet({
      self,
      row,
      end: log.end,
      clock,
      // After a leadership that was behind, no lags carry over. The copy that was ahead never attached, so it
      // only seems to lag, and needs time to show its log again.
      before: before === undefined || before.#isBehind ? undefined : before.#set,
      standing: options.standing,
      onWaited: options.onWaited,
      onEvent: () => this.#answerWaiters(),
    });
    this.#pacer = new Pacer(clock);
    this.#appends = new AppendQueue(
      row.name ?? row.shard,
      {
        requiredCopies: () => this.#set.required,
        turn: () => options.freeing?.()?.then(() => this.#turn()) ?? this.#turn(),
        write: (records) => log.append(records, () => this.#assertOpen()),
        onWritten: (records, end) => this.#written(records, end),
        onEmpty: () => void (this.row.state === 'draining' && this.#onChange()),
      },
      budget.appends,
    );
    this.#followers = new Followers({
      log,
      clock,
      reads,
      copyRate,
      budget,
      onFailure,
      currentRow: () => this.row,
      acknowledged: () => this.#acknowledged,
      waitsFor: (copy) =>
        this.#set.required.includes(copy) || (this.row.state === 'draining' && this.row.move?.to === copy),
      canSpare: (copy) => this.#canSpare(copy),
      hasFasterCopy: (than) =>
        this.#set.required.some((id) => this.#followers.get(id)?.isFasterThan(than) === true),
      recent: (from, limit) => this.#appends.recent(from, limit),
      take: (event) => this.#set.take(event),
    });
    this.#gone = options.gone;
    this.rounds = new ReadRounds({
      clock,
      name: row.name ?? row.shard,
      others: () => this.#set.required.filter((id) => id !== self),
      probe: (copy, round) => this.#followers.get(copy)?.probe(round) === true,
      askNodes: (onAnswer) => options.askNodes?.(onAnswer),
    });
    this.#comparisons = new Comparisons(log, reads, onFailure);
    if (row.state === 'draining') this.#beginFence();
    if (row.state === 'assigning') this.#opening.noteOthers(this.#set.followers);
    this.#answerWaiters();
  }

  get epoch(): number {
    return this.row.epoch;
  }

  /** Whether every append has its answer. */
  get isIdle(): boolean {
    return this.#appends.isIdle;
  }

  /** How long appends have been waiting without any being acknowledged, ms. */
  get stalledForMs(): number {
    return this.isIdle ? 0 : this.#clock.now() - this.#progressAtMs;
  }

  get row(): WatchedAssignment {
    return this.#set.row;
  }

  /**
   * Whether an in-sync copy is ahead of the log that this leader opened with. The leader's disk then went
   * back in time, and may lack acknowledged records. Such a leader serves nothing, truncates no copy, and
   * reports itself as out of sync.
   */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Whether this leader may not confirm the shard yet, because it is uncompared and no other copy has shown its log. */
  get awaitsComparison(): boolean {
    return this.row.state === 'assigning' && this.#opening.awaitsWitness(this.row);
  }

  /** Whether this leader has asked to leave the in-sync set. It serves nothing then, since another may lead already. */
  get hasResigned(): boolean {
    return this.#set.hasResigned;
  }

  /** Whether the cluster has yet to learn that this leader resigns. */
  get isResigning(): boolean {
    return !this.#closed && this.#set.isResigning;
  }

  /**
   * Whether the shard acknowledges nothing until the storage's check has passed, because the records would be
   * on this disk alone. A shard with a single copy does not wait, even while it moves or gets a second copy.
   */
  get waitsForCheck(): boolean {
    if (this.#check?.isRunning !== true || this.#set.required.length > 1) return false;
    const { replicas, move } = this.row;
    return replicas.length - Number(move?.copied === true) > 1;
  }

  /** Acknowledges what has waited for the storage's check. */
  checkPassed(): void {
    this.#answerWaiters();
  }

  /**
   * The offset below which every record is on the disk of every in-sync copy, and on at least `minInSync`
   * copies.
   */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /**
   * Returns what a read from this offset may see. A new leader does not know how far its predecessors acknowledged, until the
   * copies in sync have every record that it began with. Meanwhile it serves the records that it knows to be acknowledged.
   *
   * @throws `unavailable` (as in KIP-207) or `too_few_in_sync` if the read begins after those, since an empty answer could be wrong.
   */
  readableFrom(offset: number): ReadableRange {
    if (this.#isBehind) throw this.#behind();
    const until = Math.max(this.#acknowledged, this.#acknowledgedBefore);
    const end = Math.max(until, this.#opening.end);
    if (until === end || offset < until) return { until, end };
    const what = this.waitsForCheck ? 'is still checking its records' : 'is not ready yet';
    throw (
      this.#set.refusal ??
      new EvenkeelError('unavailable', `${this.row.shard} has a new leader that ${what}; retry`)
    );
  }

  /**
   * Returns the offset from which producers or copies still need the records.
   *
   * @param acknowledgedBefore How far earlier leaderships have acknowledged the log. It matters below
   * `minInSync`, where this leadership acknowledges nothing.
   */
  neededFrom(acknowledgedBefore: number): number {
    return Math.min(Math.max(this.#acknowledged, acknowledgedBefore), this.#followers.needFrom);
  }

  /** Whether `update` may take the row. */
  continuesWith(row: WatchedAssignment): boolean {
    return this.#closed ? row.epoch === this.epoch : this.#set.continuesWith(row);
  }

  /** Takes a newer row from the watch. At a fence, each copy must compare its log again. */
  update(row: WatchedAssignment): void {
    if (row.epoch !== this.epoch) this.#beginFence();
    this.#followers.remove((id) => !row.replicas.includes(id));
    this.#set.update(row);
    if (row.state === 'assigning') this.#opening.noteOthers(this.#set.followers);
    this.#followers.sendToAll();
  }

  /**
   * Ends the epoch. Appends that still wait fail with `outcome_unknown`, since the next leader may or may not
   * have their records.
   */
  close(): void {
    this.#closed = true;
    this.rounds.close();
    this.#comparisons.cancel();
    this.#followers.remove();
    this.giveUp(
      `the leader of ${this.row.shard} changed during the append; ask the new leader whether it has the records`,
    );
    // The copies count as waiting from now on. If this broker also leads the next epoch, it opens that epoch
    // only after its last write has ended.
    const nowMs = this.#clock.now();
    for (const copy of this.#set.state.copies.keys()) this.#set.take({ type: 'waits', copy, nowMs });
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
    if (this.#set.state.row.inSync.length > 2) this.#gone?.watch(this);
    const records = payloads.map((payload) => ({ epoch: this.recordEpoch, payload }));
    if (recheck === undefined) return this.#appends.add(records);
    return this.#appends.add(records, () => {
      this.#assertOpen();
      recheck();
    });
  }

  /**
   * Reads records for a consumer, and times the read. In-sync copies are served from memory, so this may be
   * the only read that reveals a hanging disk.
   */
  read(from: number, limit: number): Promise<readonly StoredRecord[]> {
    return this.#reads.measure(() => this.log.readFitting(from, limit, MAX_BYTES_PER_READ));
  }

  /**
   * Tells the copies how far the log is acknowledged. Otherwise they learn that only with the next records, and could neither
   * trim the last batch of a quiet shard, nor serve it as its last copy.
   */
  shareAcknowledged(): void {
    this.#followers.shareAcknowledged();
  }

  /** Handles a copy's request for all records from its end on. */
  follow(request: FollowRequest): void {
    const { broker } = request;
    if (this.#set.required.includes(broker)) this.#heed(request);
    else if (this.awaitsComparison && hasLapsed(this.row, broker)) this.#heedLapsed(broker);
    if (this.#refuses(request)) return;
    this.#withoutRoom.delete(broker);
    const send = this.#followers.get(broker)?.send ?? null;
    if (send !== null) this.detach(broker, send);
    this.#set.take({ type: 'waits', copy: broker, nowMs: this.#clock.now() });
    this.#comparisons.compare(request, (verdict) => this.#act(request, verdict));
  }

  acknowledge(broker: string, incarnation: number, end: number): void {
    const follower = this.#followers.get(broker);
    if (follower === undefined || follower.incarnation !== incarnation || end > this.log.end) return;
    this.#set.take({ type: 'acked', copy: broker, end, nowMs: this.#clock.now() });
    if (this.needsOffsetReports && this.#set.isWhole(broker)) this.#onChange();
    follower.acknowledged(end);
    this.#tellIfCompared(broker, end);
  }

  /**
   * Handles the close of a copy's connection. The records that the copy has acknowledged still count, since
   * they stay on its disk.
   */
  detach(broker: string, send: SendToCopy): void {
    this.#cancelComparisons((request) => request.send === send);
    const follower = this.#followers.get(broker);
    if (follower?.send !== send) return;
    follower.close();
    this.#set.take({ type: 'detached', copy: broker, nowMs: this.#clock.now() });
  }

  /** Takes a copy that has no room for its records out of the in-sync set, as soon as it can be spared. */
  giveUpOn(broker: string, send: SendToCopy): void {
    if (this.#followers.get(broker)?.send !== send) return;
    this.detach(broker, send);
    this.#withoutRoom.add(broker);
    this.#onChange();
  }

  awaitedCopies(): string[] {
    return this.#set.awaitedCopies();
  }

  /** Takes a copy that is gone out of the in-sync set, unless its silence may be a slow disk. */
  goOnWithout(copy: string): void {
    if (this.#followers.get(copy)?.isQuiet !== true && this.#set.goOnWithout(copy)) this.#onChange();
  }

  /** Forgets the offsets of a broker's older incarnations, after the broker has registered again. */
  forget(broker: string, olderThan: number): void {
    this.#cancelComparisons((request) => request.broker === broker && request.incarnation < olderThan);
    const follower = this.#followers.get(broker);
    if (follower === undefined || follower.incarnation >= olderThan) return;
    this.#followers.remove((id) => id === broker);
    this.#set.take({ type: 'forgotten', copy: broker, nowMs: this.#clock.now() });
    this.#onChange();
  }

  /** Returns the required copies that have been behind for at least `forMs`. */
  laggingCopies(forMs: number): string[] {
    return this.#set.required.filter((id) => this.#set.lagMs(id) >= forMs);
  }

  /**
   * Whether heartbeats must report this shard's offsets, because a move is under way or a copy is out of
   * sync.
   */
  get needsOffsetReports(): boolean {
    return this.#set.needsOffsetReports;
  }

  /** Returns a report with the offsets of the leader and its followers, and no change. */
  offsets(): ShardReportMessage {
    return this.#set.offsets(this.log.end);
  }

  /**
   * Returns the change to report now: a new in-sync set, or that the fenced shard is drained. The caller
   * sends it, and passes the result to `answered`. Until then, or if nothing has changed, this returns
   * `null`.
   */
  change(): ShardReportMessage | null {
    if (this.#isBehind) return { ...this.offsets(), ...givingWay(this.row) };
    if (this.#closed || this.#set.state.underWay !== null) return null;
    if (this.row.state === 'assigning') {
      const waiting = this.#opening.waitingReport(this.row);
      return waiting && { ...this.offsets(), ...waiting };
    }
    for (const copy of this.#withoutRoom)
      if (this.#canSpare(copy)) this.#set.take({ type: 'refuses', copy, nowMs: this.#clock.now() });
    const change = this.#set.next({
      mayJoin: (id) => this.#mayJoin(id),
      canSpare: (id) => this.#canSpare(id),
    });
    if (this.hasResigned) return this.#set.report(change, false, this.log.end);
    for (const id of change === null ? [] : this.#set.state.row.inSync)
      if (!change?.includes(id)) this.#followers.get(id)?.fellBehind();
    return this.#set.report(change, this.#isDrained(change ?? this.#set.state.row.inSync), this.log.end);
  }

  /** Takes the result of a report that `change` returned. `accepted` is also false if no result came. */
  answered({ generation }: ShardReportMessage, accepted: boolean): void {
    this.#set.take({ type: 'answered', generation, accepted });
    if (accepted && this.isResigning) this.#onChange();
  }

  /** A copy that may leave the set itself is not sound. */
  #canSpare(broker: string): boolean {
    const { self } = this.#set.state;
    return this.#set.canSpare(broker, (id) => id === self || this.#followers.get(id)?.isFlowing === true);
  }

  /**
   * A copy behind a suspect link stays out of the in-sync set, unless the shard or a move needs it. A leader that is alone
   * in that set cannot fail over, so it takes a copy that has kept up.
   */
  #mayJoin(broker: string): boolean {
    if (!this.#set.isWhole(broker)) return false;
    const follower = this.#followers.get(broker);
    if (this.#set.needs(broker) || follower === undefined) return true;
    return follower.mayJoin || (this.#set.state.row.inSync.length === 1 && follower.isSteady);
  }

  /** Refuses a copy that may not follow now, which makes it ask again later. Returns whether it refused. */
  #refuses({ broker, incarnation, send }: FollowRequest): boolean {
    const { shard, replicas } = this.row;
    const isOld = (this.#followers.get(broker)?.incarnation ?? 0) > incarnation;
    const mayLead = !this.#closed && !this.#isBehind && !this.awaitsComparison;
    if (mayLead && !isOld && replicas.includes(broker)) return false;
    send({ type: 'refused', shard, epoch: this.epoch });
    return true;
  }

  #act(request: FollowRequest, verdict: Verdict): void {
    const { broker: copy, start, end, send } = request;
    const { shard, epoch } = this.row;
    const nowMs = this.#clock.now();
    this.#set.take({ type: 'sent', copy, nowMs });
    if (this.#refuses(request)) return;
    const isInDoubt = this.#opening.isInDoubt(request);
    const acknowledged = Math.max(this.#acknowledged, this.#acknowledgedBefore);
    const hasGoneBack = end < acknowledged && this.#set.countsAsComplete(copy);
    if (isInDoubt && this.#set.giveWayTo(copy)) {
      this.#onChange();
      send({ type: 'refused', shard, epoch });
    } else if (verdict.kind === 'parts' && !isInDoubt) {
      const { kind: _kind, ...cut } = verdict;
      send({ type: 'truncate', shard, epoch, ...cut });
    } else if (verdict.kind === 'continues' && !hasGoneBack) {
      this.#set.take({ type: 'attached', copy, end, nowMs });
      this.#onChange();
      this.#followers.add(request);
      if (request.uncompared === true) this.#uncompared.set(copy, request);
      else this.#uncompared.delete(copy);
      this.#tellIfCompared(copy, end);
    } else if (this.#set.isReliedOn(copy)) {
      // The cluster could still promote this copy, or take it as a witness. So the row must forget the copy before it
      // may start again empty, or catch up on what it has lost.
      this.#set.take({ type: 'differs', copy, nowMs });
      this.#onChange();
      send({ type: 'refused', shard, epoch });
    } else if (verdict.kind !== 'apart' || isInDoubt)
      send({ type: 'truncate', shard, epoch, to: 0, differs: true });
    else if (start === undefined) {
      this.#onUnfit?.(copy);
      send({ type: 'refused', shard, epoch });
    } else {
      this.#followers.expectAtStart(copy);
      send({ type: 'truncate', shard, epoch, to: verdict.to, beginAt: this.log.start });
    }
  }

  /**
   * Resolves when the next write may begin: after a pause for the copies, or else after one turn of the event
   * loop. That turn lets appends from all sockets share the write, even if the storage blocks.
   */
  #turn(): Promise<void> {
    const pause = this.#pacer.pauseFor(this.row.state === 'active' ? this.#followers.takeNeed() : null);
    if (pause !== null) this.#answerWaiters();
    return pause ?? nextTurn(this.#clock);
  }

  #written(records: readonly StoredRecord[], end: number): void {
    if (this.#closed) this.close();
    this.#set.take({ type: 'appended', end, nowMs: this.#clock.now() });
    this.#followers.appended(records);
  }

  /** Cancels the matching comparisons, and records that their copies no longer wait for the leader. */
  #cancelComparisons(fits: (request: FollowRequest) => boolean): void {
    for (const copy of this.#comparisons.cancel(fits))
      this.#set.take({ type: 'sent', copy, nowMs: this.#clock.now() });
  }

  #beginFence(): void {
    const nowMs = this.#clock.now();
    this.#pacer.resume();
    this.#comparisons.cancel();
    this.#followers.remove();
    for (const copy of this.#set.state.copies.keys()) this.#set.take({ type: 'forgotten', copy, nowMs });
    this.#onChange();
  }

  /** Takes the log of a copy in sync as a witness, or ends this leadership if that log may have records which this one lacks. */
  #heed(request: FollowRequest): void {
    if (!this.#opening.isBehind(request)) {
      const waited = this.awaitsComparison;
      this.#opening.noteWitness(request.broker);
      if (waited) this.#onCompared?.();
      if (this.awaitsComparison) this.#onChange();
      return;
    }
    // The copy is the newer of two in sync, so it may lead even if this one was its only possible witness.
    if (request.uncompared === true)
      request.send({ type: 'compared', shard: this.row.shard, epoch: this.epoch });
    if (this.#isBehind) return;
    this.#isBehind = true;
    this.close();
    this.#onChange();
  }

  #heedLapsed(copy: string): void {
    this.#opening.noteLapsed(copy, this.#uncomparedForMs() ?? 0);
    if (!this.awaitsComparison) this.#onCompared?.();
  }

  #tellIfCompared(copy: string, end: number): void {
    const request = this.#uncompared.get(copy);
    if (request === undefined || end < Math.max(this.#acknowledged, this.#opening.end)) return;
    this.#uncompared.delete(copy);
    request.send({ type: 'compared', shard: this.row.shard, epoch: this.epoch });
  }

  #assertOpen(): void {
    const { shard, state } = this.row;
    if (this.#isBehind) throw this.#behind();
    if (this.#closed || state === 'draining' || this.hasResigned) {
      throw new EvenkeelError(
        'unavailable',
        `${shard} is moving to another leader; resolve its leader and retry`,
      );
    }
    const refusal = this.#set.refusal;
    if (refusal !== null) throw refusal;
    if (this.#isDiskFull?.() === true) {
      const message = `the disk of broker ${this.#set.state.self} is full, and this append to ${this.row.name ?? shard} was not stored: free some space there, and retry`;
      throw new EvenkeelError('no_space', message);
    }
  }

  #behind(): EvenkeelError {
    const message = `${this.row.shard}: another copy has records that its leader lacks, and takes over; resolve the leader and retry`;
    return new EvenkeelError('unavailable', message);
  }

  /**
   * Whether the shard is fenced, and all of these copies have every record. The move's destination must be
   * among them.
   */
  #isDrained(copies: readonly string[]): boolean {
    const { state, move } = this.row;
    if (state !== 'draining' || move === null || !copies.includes(move.to)) return false;
    return !this.#appends.isWriting && copies.every((id) => this.#set.isWhole(id));
  }

  #answerWaiters(): void {
    if (this.hasResigned) {
      this.giveUp(
        `the leader of ${this.row.shard} has resigned during the append; ask the new leader whether it has the records`,
      );
      return;
    }
    if (this.#set.refusal !== null) {
      this.giveUp(
        `${this.row.shard} fell below minInSync during the append; too few copies may have the records`,
      );
      return;
    }
    const { acknowledged } = this.#set.state;
    if (this.waitsForCheck) this.#check?.hurry();
    else this.#acknowledgeUpTo(acknowledged);
    this.#pacer.update(acknowledged === this.#set.state.end, this.#set.required);
  }

  #acknowledgeUpTo(end: number): void {
    if (end > this.#acknowledged) this.#progressAtMs = this.#clock.now();
    this.#acknowledged = end;
    this.#appends.acknowledge(end);
  }

  /** Rejects the appends that wait for their copies, with `outcome_unknown`. */
  giveUp(why: string): void {
    this.#appends.giveUp(why);
    this.#pacer.resume();
  }
}
