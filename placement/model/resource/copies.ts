// How many copies a resource gets, and how many of them an append needs, if the caller does not say.
import type { Resource } from './resource.ts';

/** The copies of a new durable resource. One of three may be lost, or restart, while appends go on. */
export const SAFE_COPIES = 3;
/** The `minInSync` that goes with `SAFE_COPIES` or more, so that no acknowledged record is on one disk alone. */
export const SAFE_MIN_IN_SYNC = 2;

/** A resource as a caller asks for it. What the missing settings mean depends on whether it exists. */
export type WantedResource = Omit<Resource, 'replicationFactor' | 'zonePolicy'> &
  Partial<Pick<Resource, 'replicationFactor' | 'zonePolicy'>>;

/** A single copy leaves no choice, so its minimum is not stored. It would otherwise outlast a trial, and pass for a decision. */
function isMoot({
  replicationFactor,
  minInSync,
}: Pick<Resource, 'replicationFactor' | 'minInSync'>): boolean {
  return replicationFactor === 1 && minInSync === 1;
}

function withoutMinimum<T extends Pick<Resource, 'minInSync'>>({
  minInSync: _minInSync,
  ...rest
}: T): Omit<T, 'minInSync'> {
  return rest;
}

/** Returns the settings for the copies of a new resource, with the defaults filled in. */
export function newCopies({
  durable,
  replicationFactor = durable ? SAFE_COPIES : 1,
  minInSync,
}: Pick<WantedResource, 'durable' | 'replicationFactor' | 'minInSync'>): Pick<
  Resource,
  'replicationFactor' | 'minInSync'
> {
  if (minInSync !== undefined && !isMoot({ replicationFactor, minInSync }))
    return { replicationFactor, minInSync };
  return {
    replicationFactor,
    ...(durable && replicationFactor >= SAFE_COPIES && { minInSync: SAFE_MIN_IN_SYNC }),
  };
}

/**
 * Fills in the settings that guard records. A new resource gets the defaults, and an existing one keeps its own.
 * Call it before a command is proposed: in a stored entry or a cluster file, a missing `minInSync` means 1
 * until the Raft leader raises it.
 */
export function completeResource(wanted: WantedResource, existing?: Resource): Resource {
  if (existing === undefined) return { zonePolicy: null, ...withoutMinimum(wanted), ...newCopies(wanted) };
  const { replicationFactor, minInSync, zonePolicy, constraints } = existing;
  const complete = {
    replicationFactor,
    zonePolicy,
    ...(minInSync !== undefined && { minInSync }),
    ...(constraints !== undefined && { constraints }),
    ...wanted,
  };
  return minInSync === undefined && isMoot(complete) ? withoutMinimum(complete) : complete;
}

/**
 * Whether a resource is due `SAFE_MIN_IN_SYNC`. It gets that only once its shards have `SAFE_COPIES` in sync, since appends
 * would otherwise stop while copies catch up, or at each restart in a cluster of two brokers.
 */
export function lacksMinimum({ durable, replicationFactor, minInSync }: Resource): boolean {
  return durable && replicationFactor >= SAFE_COPIES && minInSync === undefined;
}

/** Returns an altered resource without the minimums that mean nothing. */
export function alteredCopies(before: Resource, { nextMinInSync: _unused, ...after }: Resource): Resource {
  return before.replicationFactor > 1 && isMoot(after) ? withoutMinimum(after) : after;
}
