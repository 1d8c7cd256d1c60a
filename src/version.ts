import {
  FIRST_RELEASES,
  FLOOR_CLUSTER_VERSION,
  NEWEST_CLUSTER_VERSION,
} from '../placement/model/features.ts';

/** The package's version. A test compares it with package.json. */
export const VERSION = '0.13.0';

/** The cluster versions that a member can work at, both included. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

/** What this release speaks. `placement/model/features.ts` says what each version brings. */
export const CLUSTER_VERSIONS: VersionRange = { min: FLOOR_CLUSTER_VERSION, max: NEWEST_CLUSTER_VERSION };

/** The oldest release whose processes work beside those of this release. */
export const OLDEST_PEER_RELEASE = FIRST_RELEASES[FLOOR_CLUSTER_VERSION];

/** Returns `1` or `1 to 2`. */
export function rangeText({ min, max }: VersionRange): string {
  return min === max ? String(min) : `${min} to ${max}`;
}
