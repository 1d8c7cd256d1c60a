import { hasFailed } from '../../../placement/model/shard/copy-facts.ts';
import { hasLapsed, isComplete } from '../../../placement/model/shard/lapsed.ts';
import type { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ShardReportMessage, WatchedAssignment } from '../../protocol/index.ts';
import { appendRefusal } from '../session/min-in-sync.ts';
import {
  afterEvent,
  endedWaitMs,
  isWhole,
  lagMs,
  mayLeaveAtOnce,
  openInSync,
  REPLICA_LAG_MS,
  requiredCopies,
  setToReport,
  type InSyncEvent,
  type InSyncState,
} from './in-sync.ts';
import { listHeirs, type Standing } from './resignation.ts';

/** A connected copy that lags by less than this evidently reaches its leader, ms. */
const KEEPS_UP_MS = 2_000;

export type OnWaited = (follower: string, ms: number) => void;

interface Options {
  readonly self: string;
  readonly row: WatchedAssignment;
  /** The end of the leader's log when the epoch begins. */
  readonly end: number;
  /** What the caller adds to each offset. Reports have the offsets without it. */
  readonly first?: number;
  readonly clock: Pick<Clock, 'now'>;
  /** The set of this broker's leadership in the previous epoch, if its lags carry over. */
  readonly before: InSyncSet | undefined;
  /** Returns what the broker knows of the others. Without it, the leader never resigns. */
  readonly standing: (() => Standing) | undefined;
  /** Called with a sample of how long appends have waited for a follower. */
  readonly onWaited?: OnWaited | undefined;
  /** Called after each event, which may let appends be answered. */
  readonly onEvent?: () => void;
}

/** The fields of a report that change the copies of a row. */
export interface SetReport {
  readonly inSync: readonly string[];
  readonly lapsed: readonly string[];
}

/**
 * Returns the report by which a leader gives way to a copy in sync that is ahead of it. It stays lapsed, so that it can be the
 * witness of its successor. It may lack acknowledged records, so it is forgotten where it would become eligible.
 */
export function givingWay({ leader, inSync, lapsed = [], minInSync = 1 }: WatchedAssignment): SetReport {
  const others = inSync.filter((id) => id !== leader);
  return { inSync: others, lapsed: others.length < minInSync ? lapsed : [...lapsed, leader] };
}

/** What only a layer knows about its copies. */
export interface CopyJudge {
  /** Whether a copy that is out of sync may join. It must lack no acknowledged record. */
  mayJoin(copy: string): boolean;
  /** Whether the copies that would remain are enough, and sound. */
  canSpare(copy: string): boolean;
}

/**
 * Decides, for one epoch of a leader, which copies join and leave the in-sync set, and when the leader resigns. The kit and
 * `manageCopies` both use it, and only tell it what their copies have.
 */
export class InSyncSet {
  /** The newest row from the watch. `state.row` is newer while the watch has yet to show an accepted report. */
  row: WatchedAssignment;
  #state: InSyncState;
  readonly #options: Omit<Options, 'before'>;
  readonly #sharedBefore: number;
  /** The report by which this leader resigns, once it is sent. It may take effect for as long as its generation lasts. */
  #resignation: { readonly generation: number; readonly inSync: readonly string[] } | null = null;
  /** The eligible copies that have shown records which this leader has lost. */
  readonly #ahead = new Set<string>();

  constructor({ before, ...options }: Options) {
    const { self, row, end, clock } = options;
    this.row = row;
    this.#options = options;
    this.#sharedBefore = before === undefined ? 0 : before.#sharedEnd;
    this.#state = openInSync({ self, row, end, nowMs: clock.now(), before: before?.state });
  }

  get state(): InSyncState {
    return this.#state;
  }

  /** The copies that must have a record before it is acknowledged, the leader's among them. */
  get required(): readonly string[] {
    return requiredCopies(this.#state);
  }

  get followers(): string[] {
    return this.#state.row.inSync.filter((id) => id !== this.#state.self);
  }

  /** The error for appends while too few copies are in sync. Nothing may be acknowledged then, or eligible copies would lack it. */
  get refusal(): EvenkeelError | null {
    return appendRefusal(this.row, this.#state.row.inSync);
  }

  /** Whether this leader has asked to leave the set. It serves nothing then, since another may lead already. */
  get hasResigned(): boolean {
    const { row, self } = this.#state;
    return this.#resignation?.generation === row.generation || !row.inSync.includes(self);
  }

  /** Whether the cluster has yet to learn that this leader resigns. */
  get isResigning(): boolean {
    const { row, self } = this.#state;
    return row.inSync.includes(self) && (this.hasResigned || this.#heirs().length > 0);
  }

  /** Whether heartbeats must report the offsets, because a move is under way or a copy is out of sync. */
  get needsOffsetReports(): boolean {
    return this.row.move !== null || this.#state.row.inSync.length < this.row.replicas.length;
  }

  take(event: InSyncEvent): void {
    if (event.type === 'acked' || event.type === 'attached') {
      const ms = endedWaitMs(this.#state, event);
      if (ms !== null) this.#options.onWaited?.(event.copy, ms);
    }
    this.#state = afterEvent(this.#state, event);
    this.#options.onEvent?.();
  }

  /** Whether this leadership continues with the row. It does through a fence, so that the writes under way get their answers. */
  continuesWith({ epoch, state }: WatchedAssignment): boolean {
    return epoch === this.row.epoch || (state === 'draining' && this.row.state === 'active');
  }

  update(row: WatchedAssignment): void {
    this.row = row;
    this.take({ type: 'row', row, nowMs: this.#options.clock.now() });
  }

  lagMs(copy: string): number {
    return lagMs(this.#state, copy, this.#options.clock.now());
  }

  /** Whether the copy is connected and has every record. */
  isWhole(copy: string): boolean {
    return isWhole(this.#state, copy);
  }

  /** Whether the other copies in sync reach `minInSync`, counting only the sound ones. */
  canSpare(copy: string, isSound: (id: string) => boolean): boolean {
    return (
      this.#state.row.inSync.filter((id) => id !== copy && isSound(id)).length >= (this.row.minInSync ?? 1)
    );
  }

  /** Whether the cluster may still rely on the copy's log, so that the copy must not give it up. */
  isReliedOn(copy: string): boolean {
    return this.required.includes(copy) || hasLapsed(this.row, copy) || !this.#isRowNewest;
  }

  /**
   * Whether the cluster takes the copy for one with every acknowledged record. A copy that has just left the set may be
   * eligible before the watch shows that. The copies of an ephemeral shard join the set without its records.
   */
  countsAsComplete(copy: string): boolean {
    if (this.row.durable === false) return false;
    return this.required.includes(copy) || (this.refusal !== null && isComplete(this.row, copy));
  }

  /**
   * Resigns in favour of a copy that has records which this leader has lost, if that copy is eligible. Nothing has been
   * acknowledged since it left the set, so that loses nothing. Returns whether the copy is eligible.
   */
  giveWayTo(copy: string): boolean {
    if (this.row.eligible?.includes(copy) !== true) return false;
    this.#ahead.add(copy);
    return true;
  }

  /**
   * Returns the copies in sync that lack some of the leader's records, while enough others keep up. If no follower keeps up,
   * the fault is likely one that all share, and the time does not count against the last to return.
   */
  awaitedCopies(): string[] {
    const { copies, end } = this.#state;
    const nowMs = this.#options.clock.now();
    return this.followers.filter(
      (id) =>
        (copies.get(id)?.end ?? 0) < end && mayLeaveAtOnce(this.#state, id, this.row.minInSync ?? 1, nowMs),
    );
  }

  /** Lets one of `awaitedCopies` leave at once. Returns whether there is now something to report. */
  goOnWithout(copy: string): boolean {
    if (this.lagMs(copy) === Infinity) return false;
    this.take({ type: 'refuses', copy, nowMs: this.#options.clock.now() });
    return true;
  }

  /**
   * Returns the set to report now, or `null` if nothing has to change. The caller passes the result to `report`, and calls
   * this only while the last report has its result.
   */
  next(judge: CopyJudge): readonly string[] | null {
    const { row, self } = this.#state;
    if (!row.inSync.includes(self)) return null;
    if (this.#resignation?.generation === row.generation) return this.#resignation.inSync;
    const heirs = this.#heirs();
    if (heirs.length > 0) {
      this.#resignation = { generation: row.generation, inSync: heirs };
      return heirs;
    }
    const nowMs = this.#options.clock.now();
    for (const copy of this.#cutOffFromFence())
      if (judge.canSpare(copy)) this.take({ type: 'refuses', copy, nowMs });
    const change = setToReport(this.#state, nowMs, (id) => this.mayReturn(id) && judge.mayJoin(id));
    if (change?.length === 1 && this.#keepsLastFollowers) return null;
    const endsLapse = this.#isRowNewest && this.row.lapsed?.some((id) => this.#differs(id)) === true;
    return change ?? (endsLapse ? row.inSync : null);
  }

  /**
   * Whether nothing speaks against a copy's return to the set. An idle copy lacks nothing even over a link that has failed,
   * and would only hold up the next append. A shard that needs the copy takes that risk.
   */
  mayReturn(copy: string): boolean {
    if (this.lagMs(copy) > REPLICA_LAG_MS) return false;
    return this.needs(copy) || this.followers.length === 0 || !this.#isCutOff(copy);
  }

  /** Whether appends or a move wait for the copy to be in sync. */
  needs(copy: string): boolean {
    return this.refusal !== null || this.row.move?.to === copy;
  }

  /** Returns a report with the offsets of the leader and its followers, and no change. */
  offsets(leaderEnd = this.#state.end): ShardReportMessage {
    const { first = 0 } = this.#options;
    const { row, copies } = this.#state;
    const followers: Record<string, number> = {};
    for (const [id, { end }] of copies) if (end !== null) followers[id] = end - first;
    return { shard: this.row.shard, generation: row.generation, leaderOffset: leaderEnd - first, followers };
  }

  /** Returns the report of a new set or of a drained shard, which the caller must send. Returns `null` if there is neither. */
  report(
    change: readonly string[] | null,
    isDrained: boolean,
    leaderEnd?: number,
  ): ShardReportMessage | null {
    if (change === null && !isDrained) return null;
    const inSync = change ?? this.#state.row.inSync;
    return {
      ...this.offsets(leaderEnd),
      ...this.#noteReport(inSync),
      ...(isDrained && { drained: true as const }),
    };
  }

  #noteReport(inSync: readonly string[]): SetReport {
    this.take({ type: 'reported', inSync });
    // If the leader gives way to a copy that is ahead, the whole set has its short log, and none of it may become eligible.
    const givesWay = this.hasResigned && inSync.some((id) => this.#ahead.has(id));
    const kept = givesWay ? (this.row.lapsed ?? []) : this.row.replicas;
    return { inSync, lapsed: kept.filter((id) => !inSync.includes(id) && !this.#differs(id)) };
  }

  /**
   * Whether this leader is stopping, and its followers lack nothing although they have not come back since a fence. They
   * hold no append up, and without one of them in the set, nobody could take over after the exit.
   */
  get #keepsLastFollowers(): boolean {
    const { self, copies, end } = this.#state;
    if (this.#options.standing?.().brokers.get(self)?.shutdown === undefined) return false;
    const isUnseen = (id: string): boolean => copies.get(id)?.end === null && !this.#differs(id);
    return end <= this.#sharedEnd && this.followers.every(isUnseen);
  }

  /** The offset below which all copies in sync are known to have every record. */
  get #sharedEnd(): number {
    return Math.max(this.#sharedBefore, this.#state.acknowledged);
  }

  get #isRowNewest(): boolean {
    return this.row.generation >= this.#state.row.generation;
  }

  #differs(copy: string): boolean {
    return this.#state.copies.get(copy)?.differs === true;
  }

  #isCutOff(copy: string): boolean {
    return this.#options.standing?.().cutOff.has(copy) === true;
  }

  #heirs(): readonly string[] {
    if (this.row.state === 'assigning') return [];
    const eligible = (this.#isRowNewest && this.row.eligible) || [];
    if (eligible.some((id) => this.#ahead.has(id))) return eligible.filter((id) => this.#ahead.has(id));
    const standing = this.#options.standing?.();
    if (standing === undefined || (standing.cutOff.size === 0 && !standing.isExiting)) return [];
    const { row, copies } = this.#state;
    const mayLead = (id: string): boolean =>
      (row.inSync.includes(id) || eligible.includes(id)) && !this.#differs(id) && !hasFailed(this.row, id);
    const keepsUp = (id: string): boolean =>
      copies.get(id)?.isAttached === true && this.lagMs(id) < KEEPS_UP_MS;
    return listHeirs({ ...this.row, inSync: row.inSync, isComplete: mayLead, keepsUp }, standing);
  }

  /** Returns the copies that a fence would wait for in vain, because they cannot reach this leader. */
  #cutOffFromFence(): readonly string[] {
    const { state, move } = this.row;
    if (state !== 'draining' || move === null || !this.isWhole(move.to)) return [];
    return this.#state.row.inSync.filter((id) => this.#isCutOff(id) && !this.isWhole(id));
  }
}
