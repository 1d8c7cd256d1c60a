import type { StateView } from '../../state/index.ts';

/** In a cluster with more shards, the recovery from an outage needs all the CPU of the nodes for some seconds. */
const LARGE_SHARDS = 5_000;

export function isLarge({ assignments }: StateView): boolean {
  return assignments.size > LARGE_SHARDS;
}
