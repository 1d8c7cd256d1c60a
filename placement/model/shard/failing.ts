import { MOST_FAILED_OWNERS, type Assignment } from './assignment.ts';

/** Whether the shard's present owner has reported that its handler keeps failing. Nobody serves such a shard. */
export function isFailing({ failed, epoch }: Pick<Assignment, 'failed' | 'epoch'>): boolean {
  return failed?.epoch === epoch;
}

/**
 * Whether the fault probably lies with the shard, so that it stays where it is.
 *
 * @param isUp whether a worker still runs; the failures of the others say nothing about those that replaced them
 */
export function failsEverywhere({ failed }: Assignment, isUp: (worker: string) => boolean): boolean {
  return (failed?.on.filter(isUp).length ?? 0) >= MOST_FAILED_OWNERS;
}

/** Returns the field `failed` after the owner's report that its handler keeps failing. */
export function failedOnLeader(
  { failed, leader, epoch }: Assignment,
  isUp: (worker: string) => boolean,
): NonNullable<Assignment['failed']> {
  const others = (failed?.on ?? []).filter((id) => id !== leader && isUp(id));
  return { on: [...others, leader].slice(-MOST_FAILED_OWNERS), epoch };
}
