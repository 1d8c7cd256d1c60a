/** The package's version. A test compares it with package.json. */
export const VERSION = '0.3.0';

/** The cluster versions that a member can work at, both included. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

/** The version of a cluster whose log has never raised it. A member that states no range speaks only this one. */
export const FIRST_CLUSTER_VERSION = 1;

/**
 * What this release speaks. The first change after a release that older members could not read or would apply
 * differently raises `max`, and marks what it adds with `since` (`src/command/since.ts`).
 */
export const CLUSTER_VERSIONS: VersionRange = { min: FIRST_CLUSTER_VERSION, max: 4 };

/** Returns `1` or `1 to 2`. */
export function rangeText({ min, max }: VersionRange): string {
  return min === max ? String(min) : `${min} to ${max}`;
}
