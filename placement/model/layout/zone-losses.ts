import { compareStrings } from '../fields/order.ts';
import type { ZonePolicy } from '../policy.ts';

/** What the loss of one zone would cost. Only copies that are in sync count. */
export interface ZoneLoss {
  /** The name of the zone. */
  readonly zone: string;
  /** The number of shards that have a copy in the zone. */
  readonly shards: number;
  /** How many of those shards would be left with one copy. */
  readonly withOneCopy: number;
  /**
   * How many of those shards would have fewer copies than an append needs. The number includes `withoutCopy`.
   */
  readonly withoutAppends: number;
  /** How many of those shards would have no copy left. */
  readonly withoutCopy: number;
}

/** A broker that has more copies than it would have without zones. */
export interface AboveShare {
  /** The id of the broker. */
  readonly broker: string;
  /** The number of copies that the broker has. */
  readonly copies: number;
  /** The broker's share of the copies by weight, rounded up. */
  readonly share: number;
}

/** Another setting of the zone policy, and an estimate of its result. The estimate ignores caps. */
export interface ZoneAlternative {
  /** The zone policy to change to. It is absent if the policy can stay. */
  readonly zonePolicy?: ZonePolicy;
  /** The resources whose own zone policy must change too, if there are any. */
  readonly alter?: {
    /** The number of such resources. */
    readonly resources: number;
    /** The key of the first such resource. */
    readonly first: string;
  };
  /** Present if `balanceTotals` must be turned on. */
  readonly balanceTotals?: true;
  /** The copies on the fullest broker. */
  readonly mostCopies: number;
  /** The number of shards that would span fewer zones than they could. */
  readonly onFewerZones: number;
  /**
   * The number of shards that would have more copies in one zone than an even spread needs. Only shards with
   * more copies than zones count. It is absent if 0.
   */
  readonly crowded?: number;
  /**
   * A zone whose loss would stop more shards than now, although the worst zone would not get worse. If it is
   * set, `withoutAppends` here and in `ZoneTrade` refer to this zone.
   */
  readonly zone?: string;
  /**
   * The number of shards whose appends the loss of the worst zone would stop. It is present only if it
   * differs from the current number.
   */
  readonly withoutAppends?: number;
}

/** What a zone policy costs where balanced brokers and separate zones exclude each other. */
export interface ZoneTrade {
  /** The policy that has this cost. */
  readonly zonePolicy: ZonePolicy;
  /** The brokers that the policy keeps above their share, the furthest above first. */
  readonly aboveShare: readonly AboveShare[];
  /** The number of shards that span fewer zones than they could. */
  readonly onFewerZones: number;
  /** An estimate of `ZoneAlternative.crowded` under this policy. Absent if 0. */
  readonly crowded?: number;
  /**
   * The number of shards whose appends the loss of the worst zone would stop now. It is present only if
   * `other` has this figure too.
   */
  readonly withoutAppends?: number;
  /** The setting that would avoid the cost, or `null` if every policy has the same cost. */
  readonly other: ZoneAlternative | null;
}

/** A zone whose loss would stop the appends of more shards after a change. */
export interface ZoneRisk {
  /** The name of the zone. */
  readonly zone: string;
  /** The number of shards that the zone's loss would stop before the change. */
  readonly before: number;
  /** The number of shards that the zone's loss would stop after the change. */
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
   * Adds one shard, or takes it back.
   *
   * @param zones The zone of each copy that is in sync; `null` for a broker without a zone.
   * @param minInSync The copies that an append needs.
   */
  add(zones: readonly (string | null)[], minInSync = 1, by: 1 | -1 = 1): void {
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
      loss.shards += by;
      if (left === 1) loss.withOneCopy += by;
      if (left < minInSync) loss.withoutAppends += by;
      if (left === 0) loss.withoutCopy += by;
      if (loss.shards === 0) this.#losses.delete(zone);
    }
  }

  /** Returns the loss of each zone that has a copy, sorted by the zone's name. */
  list(): ZoneLoss[] {
    return Array.from(this.#losses.values(), (loss) => ({ ...loss })).sort((a, b) =>
      compareStrings(a.zone, b.zone),
    );
  }
}
