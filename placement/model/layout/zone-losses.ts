import { compareStrings } from '../fields/order.ts';
import type { ZonePolicy } from '../policy.ts';

/** What the loss of one zone would cost. Only copies that are in sync count. */
export interface ZoneLoss {
  /** Its name. */
  readonly zone: string;
  /** The shards that have a copy in it. */
  readonly shards: number;
  /** Those of them that would be left with one copy. */
  readonly withOneCopy: number;
  /** Those that would have fewer copies than an append needs. They include `withoutCopy`. */
  readonly withoutAppends: number;
  /** Those that would have no copy. */
  readonly withoutCopy: number;
}

/** A broker that has more copies than it would have without zones. */
export interface AboveShare {
  /** Its id. */
  readonly broker: string;
  /** What it has. */
  readonly copies: number;
  /** Its share by weight, rounded up. */
  readonly share: number;
}

/** Another setting, and an estimate of its result. The estimate ignores caps. */
export interface ZoneAlternative {
  /** Present if the zone policy must change. */
  readonly zonePolicy?: ZonePolicy;
  /** Present if resources have a zone policy of their own that must change. */
  readonly alter?: {
    /** How many. */
    readonly resources: number;
    /** The key of one. */
    readonly first: string;
  };
  /** Present if `balanceTotals` must be turned on. */
  readonly balanceTotals?: true;
  /** The copies on the fullest broker. */
  readonly mostCopies: number;
  /** The shards on fewer zones than they could be on. */
  readonly onFewerZones: number;
  /** The shards with more copies in one zone than an even spread needs, among those with more copies than zones. Absent if 0. */
  readonly crowded?: number;
  /** Present if the loss of this zone would stop more shards, although that of the worst would not. Both `withoutAppends` are then about it. */
  readonly zone?: string;
  /** The shards whose appends the loss of the worst zone would stop. Present if that differs from today. */
  readonly withoutAppends?: number;
}

/** What a zone policy costs where balanced brokers and separate zones exclude each other. */
export interface ZoneTrade {
  /** The policy that has this cost. */
  readonly zonePolicy: ZonePolicy;
  /** The brokers that it keeps above their share, the furthest first. */
  readonly aboveShare: readonly AboveShare[];
  /** The shards on fewer zones than they could be on. */
  readonly onFewerZones: number;
  /** An estimate of `ZoneAlternative.crowded` under this policy. Absent if 0. */
  readonly crowded?: number;
  /** The shards whose appends the loss of the worst zone would stop today. Present if `other` has this figure too. */
  readonly withoutAppends?: number;
  /** `null` if every policy has the same cost. */
  readonly other: ZoneAlternative | null;
}

/** A zone whose loss would stop the appends of more shards after a change. */
export interface ZoneRisk {
  /** Its name. */
  readonly zone: string;
  /** The shards that its loss would stop before the change. */
  readonly before: number;
  /** The same after the change. */
  readonly after: number;
}

type Stopped = Pick<ZoneLoss, 'zone' | 'withoutAppends'>;

/** Returns the zones whose loss would stop more shards afterwards, the worst first. */
export function raisedLosses(before: readonly Stopped[], after: readonly Stopped[]): ZoneRisk[] {
  const stoppedBefore = new Map(before.map(({ zone, withoutAppends }) => [zone, withoutAppends]));
  return after
    .map(({ zone, withoutAppends }) => ({
      zone,
      before: stoppedBefore.get(zone) ?? 0,
      after: withoutAppends,
    }))
    .filter((risk) => risk.after > risk.before)
    .sort((a, b) => b.after - a.after || compareStrings(a.zone, b.zone));
}

/** Returns the most shards whose appends the loss of one zone would stop. */
export function worstLoss(losses: readonly Stopped[]): number {
  return losses.reduce((most, { withoutAppends }) => Math.max(most, withoutAppends), 0);
}

/** Adds up, shard by shard, what the loss of each zone would cost. */
export class ZoneLosses {
  readonly #losses = new Map<string, { -readonly [Key in keyof ZoneLoss]: ZoneLoss[Key] }>();

  /**
   * @param zones The zone of each copy that is in sync; `null` for a broker without one.
   * @param minInSync The copies that an append needs.
   */
  add(zones: readonly (string | null)[], minInSync = 1): void {
    for (let i = 0; i < zones.length; i++) {
      const zone = zones[i]!;
      if (zone === null || zones.indexOf(zone) < i) continue;
      let left = 0;
      for (const other of zones) if (other !== zone) left++;
      let loss = this.#losses.get(zone);
      if (loss === undefined) {
        loss = { zone, shards: 0, withOneCopy: 0, withoutAppends: 0, withoutCopy: 0 };
        this.#losses.set(zone, loss);
      }
      loss.shards++;
      if (left === 1) loss.withOneCopy++;
      if (left < minInSync) loss.withoutAppends++;
      if (left === 0) loss.withoutCopy++;
    }
  }

  /** The zones that have a copy, by name. */
  list(): ZoneLoss[] {
    return [...this.#losses.values()].sort((a, b) => compareStrings(a.zone, b.zone));
  }
}
