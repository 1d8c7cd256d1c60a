import type { AssignmentRow } from './types.ts';

// The `rule` of the decision by which a shard waits for the brokers' disks.
/** The backup had its row. */
export const RESTORED = 'restored';
/** A broker has shown its resource. */
export const FOUND = 'found';
/** Only the state knows its resource, which no broker had. */
export const UNPLACED = 'unplaced';
const WAITING_RULES: ReadonlySet<string | undefined> = new Set([RESTORED, FOUND, UNPLACED]);

/** Whether no copy may lead the shard yet, because a restore has left open which one is the newest. */
export function waitsForDisks({ inSync, decision }: AssignmentRow): boolean {
  return inSync.length === 0 && WAITING_RULES.has(decision?.rule);
}
