import type { AssignmentRow } from './types.ts';

// The values of `rule` in the decision of a shard that waits for the brokers' disks after a restore.
/** The rule of a waiting shard whose row came from the backup. */
export const RESTORED = 'restored';
/** The rule of a waiting shard whose resource a broker has reported. */
export const FOUND = 'found';
/** The rule of a waiting shard whose resource is in the state, but was never on any broker. */
export const UNPLACED = 'unplaced';
const WAITING_RULES: ReadonlySet<string | undefined> = new Set([RESTORED, FOUND, UNPLACED]);

/** Whether no copy may lead the shard yet, because a restore has left open which one is the newest. */
export function waitsForDisks({ inSync, decision }: AssignmentRow): boolean {
  return inSync.length === 0 && WAITING_RULES.has(decision?.rule);
}
