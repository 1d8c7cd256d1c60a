import { MOST_FAILED_OWNERS, type Assignment } from './assignment.ts';

/** Whether the shard's present owner has reported that its handler keeps failing. Nobody serves such a shard. */
export function isFailing({ failed, epoch }: Pick<Assignment, 'failed' | 'epoch'>): boolean {
  return failed?.epoch === epoch;
}

/**
 * Whether the shard's handler has failed on several workers. The fault then probably lies with the shard, so
 * the shard is not moved again.
 *
 * @param isUp - whether a worker still runs. Failures on workers that are gone do not count, because they say
 * nothing about the replacements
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
