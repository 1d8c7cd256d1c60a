import { hasFailed } from '../../../placement/model/shard/copy-facts.ts';
import { isServing } from '../../../placement/model/broker/broker.ts';
import { hasDeparted } from '../../../placement/model/broker/shutdown.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ownValue } from '../../platform/encoding/own-value.ts';
import type { ShardReportMessage, WatchedAssignment } from '../../protocol/index.ts';
import { GoneFollowers, type Waiter } from '../replica/gone-followers.ts';
import { InSyncSet, type OnWaited } from '../replica/in-sync-set.ts';
import type { Leadership } from '../replica/leadership.ts';
import type { Opening } from '../replica/opening.ts';
import type { Standing } from '../replica/resignation.ts';
import type { BrokerView } from '../session/broker-view.ts';
import { asLogPosition, type Position, type Progress } from './copy.ts';
import { FollowerPositions, type Source } from './follower-positions.ts';
import { JoiningCopies } from './joining-copies.ts';

/** Offsets are counted from 1 here. The in-sync rules take an unknown copy for one at 0, and an engine's offset may be 0 too. */
const FIRST = 1;

interface Options {
  readonly self: string;
  readonly row: WatchedAssignment;
  readonly view: BrokerView;
  /** A clock that stands still while this process is paused. */
  readonly clock: Clock;
  /** The engine's offset once it leads. Earlier leaders may have acknowledged all of it. */
  readonly end: number;
  /** The position with which the engine began to lead, and its witnesses. */
  readonly opening: Opening;
  readonly source: Source | null;
  /** This broker's leadership in the previous epoch, if its engine has led ever since. */
  readonly before: LedCopy | null;
  /** How long a fence waits for work that still runs, ms. */
  readonly handOverMs: number;
  /** Returns what the broker knows of the others. */
  readonly standing: () => Standing;
  readonly onWaited?: OnWaited;
  /** Reads the clock, and returns whether the broker still has its lease. */
  readonly hasLease: () => boolean;
  /** Called when work has ended, so that the engine should be asked for its progress. */
  readonly onWork: () => void;
  /** Called when there may be something to report. */
  readonly onChange: () => void;
}

/** A call of `run` that has no answer yet. */
interface Call {
  /** The offset that covers its work. It is `null` until the engine has been asked after that work. */
  offset: number | null;
  acknowledge: (() => void) | null;
  /** Rejects the call, and aborts the signal of its work. */
  readonly cutOff: (error: EvenkeelError) => void;
}

/** A copy that leads during one epoch, including the fence that ends it. It answers the calls that every required copy has. */
export class LedCopy implements Leadership, Waiter {
  readonly isBehind = false;
  readonly awaitsComparison = false;
  readonly #options: Omit<Options, 'before'>;
  readonly #gone: GoneFollowers;
  readonly #joining = new JoiningCopies();
  readonly #calls = new Set<Call>();
  readonly #set: InSyncSet;
  readonly #positions: FollowerPositions;
  #acknowledged: number;
  /** Unlike `#acknowledged`, this offset is one that every complete copy is known to have reached. */
  #shared: number;
  #engineEnd: number;
  /** How much work has ended, and how much of it the offsets cover. Work that has thrown counts too, since it may have written. */
  readonly #work = { ended: 0, covered: 0 };
  /** The generation at which the last question to the engine began. Older offsets may be those of a disk that is gone. */
  #measuredAt = 0;
  #progressAtMs = 0;
  #fencedAtMs: number | null = null;
  #hasStoodBy = false;
  #isClosed = false;

  constructor({ before, ...options }: Options) {
    const { self, row, clock, standing, onWaited } = options;
    const end = options.end + FIRST;
    this.#options = options;
    this.#gone = new GoneFollowers(clock);
    this.#engineEnd = options.end;
    this.#acknowledged = end;
    this.#shared = before === null ? 0 : before.#shared;
    this.#positions = before === null ? new FollowerPositions(options.source) : before.#positions;
    const earlier = before === null ? undefined : before.#set;
    this.#set = new InSyncSet({ self, row, end, first: FIRST, clock, standing, onWaited, before: earlier });
  }

  get row(): WatchedAssignment {
    return this.#set.row;
  }

  /** Whether this leader has asked to leave the in-sync set. It serves nothing then, since another may lead already. */
  get hasResigned(): boolean {
    return this.#set.hasResigned;
  }

  /** Whether the cluster has yet to learn that this leader resigns. */
  get isResigning(): boolean {
    return !this.#isClosed && this.#set.isResigning;
  }

  /** Whether nothing that is known now rules out an answer to new work. */
  get canAcknowledge(): boolean {
    return !this.#isClosed && !this.hasResigned && this.#set.refusal === null && this.#options.hasLease();
  }

  get isIdle(): boolean {
    return this.#calls.size === 0;
  }

  /** How long calls have been waiting without any being answered, ms. */
  get stalledForMs(): number {
    return this.isIdle ? 0 : this.#options.clock.now() - this.#progressAtMs;
  }

  /** Whether callers or a hand-over wait for the next offsets. */
  get isAwaited(): boolean {
    const { ended, covered } = this.#work;
    return (
      ended > covered ||
      this.row.state === 'draining' ||
      this.#calls.values().some(({ offset }) => offset !== null)
    );
  }

  /** Whether the shard is fenced, and the destination and all other copies in sync have every write. */
  get isDrained(): boolean {
    const { state, move } = this.row;
    const { inSync } = this.#set.state.row;
    if (state !== 'draining' || move === null || !inSync.includes(move.to)) return false;
    if (this.#hasStoodBy) return true;
    const isQuiet = this.isIdle && this.#work.covered === this.#work.ended;
    return isQuiet && this.#isMeasured && this.#set.required.every((id) => this.#set.isWhole(id));
  }

  get hasStoodBy(): boolean {
    return this.#hasStoodBy;
  }

  get needsOffsetReports(): boolean {
    return this.#set.needsOffsetReports;
  }

  continuesWith(row: WatchedAssignment): boolean {
    return this.#set.continuesWith(row);
  }

  update(row: WatchedAssignment): void {
    this.#set.update(row);
    this.#answer();
  }

  /** Runs the work, and resolves once every required copy has all that the engine had when the work ended. */
  run<T>(work: (signal: AbortSignal) => T | Promise<T>): Promise<T> {
    const { refusal } = this.#set;
    if (refusal !== null) return Promise.reject(refusal);
    if (this.isIdle) this.#progressAtMs = this.#options.clock.now();
    return new Promise((resolve, reject) => {
      const controller = new AbortController();
      const cutOff = (error: EvenkeelError): void => {
        reject(error);
        controller.abort(error);
      };
      const call: Call = { offset: null, acknowledge: null, cutOff };
      const noteEnd = (): void => {
        this.#work.ended++;
        this.#options.onWork();
      };
      this.#calls.add(call);
      Promise.try(work, controller.signal).then(
        (result) => {
          call.acknowledge = () => resolve(result);
          noteEnd();
        },
        (error: unknown) => {
          this.#calls.delete(call);
          reject(error);
          noteEnd();
        },
      );
    });
  }

  /** Asks the engine for its progress, and answers what that allows. Returns whether any offset has changed. */
  async measure(progress: (awaited: number) => Promise<Progress>): Promise<boolean> {
    this.#endLongCalls();
    const { ended, covered } = this.#work;
    const { generation } = this.#set.state.row;
    const covers = [...this.#calls].filter(
      ({ offset, acknowledge }) => offset === null && acknowledge !== null,
    );
    const noteOffset = this.#positions.beginMeasure();
    const { end, followers } = await progress(this.isAwaited ? this.#set.required.length - 1 : 0);
    if (this.#isClosed) return false;
    if (end < this.#engineEnd)
      throw new Error(`progress: the offset has gone back from ${this.#engineEnd} to ${end}`);
    const before = this.#set.state.end;
    noteOffset(end);
    this.#engineEnd = end;
    this.#measuredAt = generation;
    this.#work.covered = ended;
    // An engine's own pings raise its offset too. Nobody waits for those.
    if (ended > covered)
      this.#set.take({ type: 'appended', end: end + FIRST, nowMs: this.#options.clock.now() });
    for (const call of covers) call.offset = end + FIRST;
    const moved = [...this.#set.state.copies.keys()].filter((id) => this.#noteFollower(id, followers));
    this.#answer();
    if (!this.isIdle && this.#set.state.row.inSync.length > 2) this.#gone.watch(this);
    if (this.needsOffsetReports) this.#options.onChange();
    return moved.length > 0 || this.#set.state.end > before;
  }

  /** Takes the position that the engine has just shown. */
  noteOwnPosition(position: Position): void {
    const running = [...this.#calls];
    const hasEnded = (call: Call): boolean => call.acknowledge !== null || !this.#calls.has(call);
    this.#positions.sample(position, () => running.every(hasEnded));
  }

  /** Returns the copies that the cluster takes for complete, and whose offsets do not show that they are. */
  absentFollowers(): string[] {
    return [...this.#set.state.copies.keys()].filter((id) => this.#isAbsent(id));
  }

  /** Takes the position of one of `absentFollowers`, which shows whether that copy or this one has lost writes. */
  notePosition(copy: string, position: Position): void {
    if (this.#isClosed || !this.#isAbsent(copy)) return;
    if (this.#positions.hasGoneBack(copy, position)) this.#distrust(copy);
    else if (this.#options.opening.isLonger(asLogPosition(position)) && this.#set.giveWayTo(copy))
      this.#options.onChange();
  }

  awaitedCopies(): string[] {
    return this.#set.awaitedCopies();
  }

  goOnWithout(copy: string): void {
    if (this.#set.goOnWithout(copy)) this.#options.onChange();
  }

  offsets(): ShardReportMessage {
    return this.#set.offsets();
  }

  change(): ShardReportMessage | null {
    if (this.#isClosed || this.row.state === 'assigning' || this.#set.state.underWay !== null) return null;
    const candidates = this.#candidates();
    const change = this.#set.next({
      mayJoin: (id) => this.#isMeasured && (candidates.get(id) ?? 0) >= this.#acknowledged,
      canSpare: (id) => this.#set.canSpare(id, (other) => this.#set.isWhole(other)),
    });
    if (this.hasResigned) this.#answer();
    const isDrained = this.#hasStoodBy && change === null && this.isDrained;
    if (change === null && !isDrained) return null;
    this.#set.take({
      type: 'recalled',
      acknowledged: Math.min(this.#acknowledged, this.#set.state.acknowledged),
    });
    return this.#set.report(change, isDrained);
  }

  answered({ generation }: ShardReportMessage, accepted: boolean): void {
    this.#set.take({ type: 'answered', generation, accepted });
    this.#answer();
  }

  /** Notes that the engine of a drained shard stands by, so that the cluster may now be told. */
  stoodBy(): void {
    this.#hasStoodBy = true;
    this.#options.onChange();
  }

  /** Ends the epoch. The next leader may or may not have the writes of the calls that still wait. */
  close(): void {
    this.#isClosed = true;
    this.#gone.close();
    this.#giveUp('has lost its leader during the call; ask the new leader whether it has the write');
  }

  get #isMeasured(): boolean {
    return !this.#hasStoodBy && this.#measuredAt === this.#set.state.row.generation;
  }

  #isAbsent(copy: string): boolean {
    const known = this.#set.state.copies.get(copy);
    const keepsUp = known?.isAttached === true && (known.end ?? 0) >= this.#shared;
    return !keepsUp && this.#set.countsAsComplete(copy);
  }

  /** Makes the cluster forget a copy that has lost writes, until that copy has caught up. */
  #distrust(copy: string): void {
    this.#set.take({ type: 'differs', copy, nowMs: this.#options.clock.now() });
    this.#options.onChange();
  }

  /** Takes a follower's offset, and returns whether it has changed. */
  #noteFollower(copy: string, followers: Progress['followers']): boolean {
    const { view, clock } = this.#options;
    const storeId = view.brokers.get(copy)?.storeId;
    const offset = typeof storeId === 'string' ? ownValue(followers, storeId) : undefined;
    const before = this.#set.state.copies.get(copy)!;
    const isCounted = this.#set.countsAsComplete(copy);
    if (!isCounted) this.#positions.forget(copy);
    if (offset === undefined) {
      if (before.isAttached) this.#gone.lost(copy);
      this.#set.take({ type: 'detached', copy, nowMs: clock.now() });
      return false;
    }
    const end = Math.min(offset + FIRST, this.#set.state.end);
    // An engine may show 0 for a follower that has connected, and has yet to say where it is.
    if (isCounted && end < this.#shared && (offset > 0 || before.differs === true)) {
      this.#distrust(copy);
      return false;
    }
    this.#positions.noteOffset(copy, offset);
    this.#set.take({ type: 'attached', copy, end, nowMs: clock.now() });
    if (end !== before.end || end === this.#set.state.end) this.#gone.heard(copy);
    return end !== before.end;
  }

  /** Returns the offsets of the connected copies that are not required, and that the cluster would take into the set. */
  #candidates(): Map<string, number> {
    const required = this.#set.required;
    const candidates = new Map<string, number>();
    for (const [id, { end, isAttached }] of this.#set.state.copies) {
      const broker = this.#options.view.brokers.get(id);
      const isThere = broker !== undefined && isServing(broker) && !hasDeparted(broker);
      if (
        isAttached &&
        isThere &&
        !required.includes(id) &&
        !hasFailed(this.row, id) &&
        this.#set.mayReturn(id)
      )
        candidates.set(id, end ?? 0);
    }
    return candidates;
  }

  #answer(): void {
    const { clock, hasLease } = this.#options;
    if (this.hasResigned)
      return this.#giveUp('has lost its leader during the call; ask the new leader whether it has the write');
    if (this.#set.refusal !== null)
      return this.#giveUp('fell below minInSync during the call; too few copies may have the write');
    if (this.#isClosed || !hasLease()) return;
    const leader = { end: this.#set.state.end, acknowledged: this.#acknowledged };
    const safe = Math.min(
      this.#set.state.acknowledged,
      this.#joining.limit(this.#candidates(), leader, clock.now()),
    );
    this.#acknowledged = Math.max(this.#acknowledged, safe);
    this.#shared = Math.max(this.#shared, safe);
    for (const call of this.#calls) {
      if (call.offset === null || call.offset > safe) continue;
      this.#calls.delete(call);
      this.#progressAtMs = clock.now();
      call.acknowledge?.();
    }
  }

  /** Work that still runs stays listed, so that a hand-over waits for it. */
  #giveUp(what: string): void {
    for (const call of this.#calls) {
      call.cutOff(this.#unknownOutcome(what));
      if (call.acknowledge !== null || this.#isClosed) this.#calls.delete(call);
    }
  }

  /** Lets a hand-over go on without work that outlasts it. Nothing that such work still writes is ever acknowledged. */
  #endLongCalls(): void {
    if (this.row.state !== 'draining') return;
    const { clock, handOverMs } = this.#options;
    if (clock.now() - (this.#fencedAtMs ??= clock.now()) < handOverMs) return;
    const what = `was handed over, and the call took longer than handOverMs (${handOverMs} ms); ask the new leader whether it has the write`;
    for (const call of this.#calls) {
      if (call.acknowledge !== null) continue;
      this.#calls.delete(call);
      call.cutOff(this.#unknownOutcome(what));
    }
  }

  #unknownOutcome(what: string): EvenkeelError {
    return new EvenkeelError('outcome_unknown', `${this.row.name ?? this.row.shard} ${what}`);
  }
}
