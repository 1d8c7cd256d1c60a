import { isNearEnough } from '../../../placement/walk/index.ts';
import type { Assignment, Move, Policy, Reports, ShardReport } from '../../../placement/model/index.ts';
import { ownValue } from '../../platform/encoding/own-value.ts';
import type { OffsetReport } from '../../node/index.ts';
import type { AssignmentRow, BrokerRow } from '../../state/index.ts';
import { CatchUps } from './catch-ups.ts';

/** The shortest time over which the rate of a copy is measured, ms. */
const RATE_WINDOW_MS = 2_000;

/** How fast a destination copies records. */
interface Rate {
  /** When the current window started, cluster time. */
  readonly fromMs: number;
  readonly fromOffset: number;
  /** Records per second in the last complete window; `null` before the first is complete. */
  readonly perSecond: number | null;
}

interface LeaderReport {
  generation: number;
  leaderOffset: number;
  followers: Readonly<Record<string, number>>;
  /**
   * When the report arrived, cluster time in ms. That can be long ago, because a leader reports only while a
   * shard moves or lacks a copy.
   */
  reportedAtMs: number;
}

interface ShardOffsets extends LeaderReport {
  /** The move whose progress is tracked, as `broker#incarnation@startedAtMs`; `null` without a move. */
  destination: string | null;
  destinationOffset: number;
  progressAtMs: number;
  rate: Rate;
  /** The epoch of the last fence during which the destination was in sync, or `null` if there was none. */
  inSyncAtFence: number | null;
}

/**
 * The offsets that shard leaders have reported to this Raft leader. They never enter the log, and a new Raft leader
 * starts without them. A move therefore stalls or times out only after the full timeout under one leader.
 */
export class OffsetBook {
  readonly catchUps = new CatchUps();
  readonly #shards = new Map<string, ShardOffsets>();
  /** For each shard, the last move whose destination has reported that it is prepared. */
  readonly #prepared = new Map<string, Move>();
  readonly #beganAtMs: number;
  readonly #ownProgressAtMs: (row: AssignmentRow) => number;

  /**
   * @param beganAtMs cluster time at which this node became leader
   * @param ownProgressAtMs returns when a move's destination last reported progress itself, as during a snapshot
   */
  constructor(beganAtMs: number, ownProgressAtMs: (row: AssignmentRow) => number = () => 0) {
    this.#ownProgressAtMs = ownProgressAtMs;
    this.#beganAtMs = beganAtMs;
  }

  /**
   * Stores a report that names the row's current generation.
   *
   * @returns whether the report may change the plan: the move's destination has become near enough for the
   * fence, or has ceased to be
   */
  note(
    report: OffsetReport,
    row: AssignmentRow,
    options: { destination: BrokerRow | undefined; nowMs: number; policy: Policy },
  ): boolean {
    this.catchUps.note(report, row, options.nowMs, options.policy.moveTimeoutMs);
    const known = this.#shards.get(report.shard);
    const to = row.move?.to;
    const destination =
      to === undefined
        ? null
        : `${to}#${options.destination?.incarnation ?? 0}@${row.move?.startedAtMs ?? 0}`;
    const offset = to === undefined ? 0 : (ownValue(report.followers, to) ?? 0);
    const same = known !== undefined && known.destination === destination;
    const rose = !same || offset > known.destinationOffset;
    const destinationOffset = same ? Math.max(offset, known.destinationOffset) : offset;
    const wasNear =
      to !== undefined && known?.generation === report.generation && isNear(known, to, options.policy);
    const isFencedInSync = row.move?.step === 'fenced' && row.inSync.includes(row.move.to);
    const now: ShardOffsets = {
      generation: report.generation,
      leaderOffset: report.leaderOffset,
      // Keep only the offsets of the shard's own replicas. A hostile broker could otherwise store a megabyte
      // here for each shard.
      followers: Object.fromEntries(
        Object.entries(report.followers).filter(([id]) => row.replicas.includes(id)),
      ),
      reportedAtMs: options.nowMs,
      destination,
      destinationOffset,
      progressAtMs: rose ? options.nowMs : known.progressAtMs,
      rate: same
        ? nextRate(known.rate, destinationOffset, options.nowMs)
        : { fromMs: options.nowMs, fromOffset: offset, perSecond: null },
      inSyncAtFence: isFencedInSync ? row.epoch : (known?.inSyncAtFence ?? null),
    };
    this.#shards.set(report.shard, now);
    return to !== undefined && wasNear !== isNear(now, to, options.policy);
  }

  notePrepared(shard: string, move: Move): void {
    this.#prepared.set(shard, move);
  }

  /**
   * Forgets a shard that was removed or renamed. A renamed shard keeps its offsets under the new key, because
   * its move would otherwise count as stalled.
   */
  forget(shard: string, renamedTo?: string): void {
    const known = this.#shards.get(shard);
    if (known !== undefined && renamedTo !== undefined) this.#shards.set(renamedTo, known);
    this.#shards.delete(shard);
    this.#prepared.delete(shard);
    this.catchUps.forget(shard, renamedTo);
  }

  /** Returns what the planner needs to know about the shards with a move in flight. */
  view(
    moving: Iterable<AssignmentRow>,
    brokers: ReadonlyMap<string, BrokerRow>,
    silence: Omit<Reports, 'shards'>,
  ): Reports {
    const shards = new Map<string, ShardReport>();
    for (const row of moving) {
      if (row.move !== null) shards.set(row.shard, this.#report(row, brokers.get(row.move.to)));
    }
    return { shards, ...silence };
  }

  /** Returns the last reported offsets of a shard for display, or `null` if this leader has had no report. */
  offsets(shard: string): LeaderReport | null {
    const known = this.#shards.get(shard);
    if (known === undefined) return null;
    const { generation, leaderOffset, followers, reportedAtMs } = known;
    return { generation, leaderOffset, followers, reportedAtMs };
  }

  /** Whether the destination of a fenced shard was in sync during this fence, and no longer is. */
  destinationFellBehind({ shard, epoch, inSync, move }: Assignment): boolean {
    return move !== null && this.#shards.get(shard)?.inSyncAtFence === epoch && !inSync.includes(move.to);
  }

  #report(row: AssignmentRow, destination: BrokerRow | undefined): ShardReport {
    const known = this.#shards.get(row.shard);
    const to = row.move?.to ?? '';
    const current = known !== undefined && known.generation === row.generation ? known : null;
    const prepared = this.#prepared.get(row.shard);
    const reported = ownValue(current?.followers ?? {}, to);
    const gain = this.catchUps.gainOf(row.shard, to);
    return {
      generation: row.generation,
      lagRecords:
        current === null || reported === undefined ? null : Math.max(0, current.leaderOffset - reported),
      copiedPerSecond: known?.destination?.startsWith(`${to}#`) === true ? known.rate.perSecond : null,
      drained: row.drained,
      // The move was staged for one incarnation of the destination, and must not make a newer incarnation the
      // leader.
      destinationRenewed: destination !== undefined && destination.incarnation !== row.stagedIncarnation,
      destinationFellBehind: this.destinationFellBehind(row),
      ...(prepared?.to === to &&
        prepared.startedAtMs === row.move?.startedAtMs && { destinationPrepared: true }),
      progressAtMs: Math.max(
        this.#beganAtMs,
        known?.destination?.startsWith(`${to}#`) === true ? known.progressAtMs : 0,
      ),
      // `move.progressAtMs` counts as a gain, because it is the time at which the destination last came into
      // sync.
      gainedAtMs: Math.max(
        this.#beganAtMs,
        row.move?.progressAtMs ?? 0,
        gain?.atMs ?? 0,
        this.#ownProgressAtMs(row),
      ),
      ...(gain?.isOutrun === true && { destinationOutrun: true }),
    };
  }
}

function nextRate(rate: Rate, offset: number, nowMs: number): Rate {
  const ms = nowMs - rate.fromMs;
  if (ms < RATE_WINDOW_MS) return rate;
  return { fromMs: nowMs, fromOffset: offset, perSecond: ((offset - rate.fromOffset) * 1_000) / ms };
}

function isNear({ leaderOffset, followers, rate }: ShardOffsets, to: string, policy: Policy): boolean {
  const lagRecords = Math.max(0, leaderOffset - (ownValue(followers, to) ?? 0));
  return isNearEnough({ lagRecords, copiedPerSecond: rate.perSecond }, policy);
}

/** Whether two sets of copies are the same, in any order. */
export function sameCopies(a: readonly string[], b: Assignment['inSync']): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
