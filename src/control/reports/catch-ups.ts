import { isServing, type Assignment } from '../../../placement/model/index.ts';
import type { CatchUp, LosingCopies, OffsetReport } from '../../node/index.ts';
import { ownValue } from '../../platform/encoding/own-value.ts';
import type { StateView } from '../../state/index.ts';
import { CopyGain } from './copy-gain.ts';
import { CopyPace } from './copy-pace.ts';

/** A copy's figures are no longer shown once its last report is this old, ms. */
const STALE_MS = 15_000;
/** A copy counts as losing ground once its lag has grown for this long, ms. */
const LOSING_MS = 20_000;
/**
 * After this long without a gain, any growth of the lag counts as losing ground, ms. The rule is for a copy
 * of a trimmed log, whose lag never grows for long because the copy skips ahead whenever it has fallen too
 * far behind.
 */
const NO_GAIN_MS = 60_000;
/** The most copies that `losing` names. */
const MAX_NAMED = 20;

interface Tracked {
  readonly leader: string;
  readonly pace: CopyPace;
  readonly gain: CopyGain;
}

/**
 * Tracks the progress of every copy that is out of sync, from the first report that has the copy's offset.
 */
export class CatchUps {
  /** The tracked copies, by shard and then by broker. */
  readonly #shards = new Map<string, Map<string, Tracked>>();

  note(
    { leaderOffset, followers }: OffsetReport,
    row: Assignment,
    atMs: number,
    moveTimeoutMs: number,
  ): void {
    for (const broker of row.replicas) {
      const offset = ownValue(followers, broker);
      if (offset === undefined || row.inSync.includes(broker)) continue;
      const sample = { atMs, leaderOffset, offset };
      const copies = this.#shards.get(row.shard) ?? new Map<string, Tracked>();
      const copy = copies.get(broker) ?? {
        leader: row.leader,
        pace: new CopyPace(sample),
        gain: new CopyGain(sample),
      };
      copy.pace.note(sample);
      copy.gain.note(sample, moveTimeoutMs);
      this.#shards.set(row.shard, copies.set(broker, copy));
    }
  }

  /** Forgets the shard's copies that are now in sync or dropped, or that follow another leader. */
  changed({ shard, leader, replicas, inSync }: Assignment): void {
    const copies = this.#shards.get(shard);
    if (copies === undefined) return;
    for (const [broker, copy] of copies) {
      if (copy.leader !== leader || inSync.includes(broker) || !replicas.includes(broker))
        copies.delete(broker);
    }
    if (copies.size === 0) this.#shards.delete(shard);
  }

  forget(shard: string, renamedTo?: string): void {
    const copies = this.#shards.get(shard);
    if (copies !== undefined && renamedTo !== undefined) this.#shards.set(renamedTo, copies);
    this.#shards.delete(shard);
  }

  gainOf(shard: string, broker: string): CopyGain | undefined {
    return this.#shards.get(shard)?.get(broker)?.gain;
  }

  /**
   * Returns the progress of the copies that are catching up, by shard. Shards without such a copy are left
   * out. A leader goes on reporting the last offset of a follower that is down, although that copies nothing.
   */
  of(shards: Iterable<string>, nowMs: number, runs: (broker: string) => boolean): Record<string, CatchUp[]> {
    const found: Record<string, CatchUp[]> = {};
    for (const shard of shards) {
      for (const [broker, { pace }] of this.#current(shard, nowMs))
        if (runs(broker)) (found[shard] ??= []).push({ broker, ...pace.figures() });
    }
    return found;
  }

  /** Returns the copies on running brokers that are falling further behind, or `null` if there are none. */
  losing({ brokers }: StateView, nowMs: number): LosingCopies | null {
    const found = [...this.#shards.keys()].flatMap((shard) =>
      this.#current(shard, nowMs).flatMap(([broker, { leader, pace, gain }]) => {
        const row = brokers.get(broker);
        const isLosing =
          pace.losingForMs >= LOSING_MS ||
          (pace.losingForMs > 0 && gain.isOutrun && nowMs - gain.atMs >= NO_GAIN_MS);
        if (row === undefined || !isServing(row) || !isLosing) return [];
        return { shard, broker, leader, ...pace.figures() };
      }),
    );
    found.sort((a, b) => b.recordsLeft - a.recordsLeft);
    return found.length === 0 ? null : { count: found.length, worst: found.slice(0, MAX_NAMED) };
  }

  #current(shard: string, nowMs: number): [string, Tracked][] {
    return [...(this.#shards.get(shard) ?? [])].filter(
      ([, { pace }]) => nowMs - pace.reportedAtMs < STALE_MS,
    );
  }
}
