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
}

/** What a zone policy costs where balanced brokers and separate zones exclude each other. */
export interface ZoneTrade {
  /** The policy that has this cost. */
  readonly zonePolicy: ZonePolicy;
  /** The brokers that it keeps above their share, the furthest first. */
  readonly aboveShare: readonly AboveShare[];
  /** The shards on fewer zones than they could be on. */
  readonly onFewerZones: number;
  /** `null` if every policy has the same cost. */
  readonly other: ZoneAlternative | null;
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
