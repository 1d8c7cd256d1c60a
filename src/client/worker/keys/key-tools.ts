import type { Clock } from '../../../platform/clock.ts';
import type { OpenCalls } from './open-calls.ts';
import type { Room } from './room.ts';
import type { SaveQueue } from './save-queue.ts';

/** How long a call may stall before its callers fail, and before it is given up for the first time, ms. */
export const PATIENCE_MS = 45_000;

/** The last `sequence`. All keys share the counter, so that it outlives each of them. */
let lastSequence = 0;

export function nextSequence(): number {
  return ++lastSequence;
}

/** What all keys of one `stateByKey` share. */
export interface KeyTools {
  readonly clock: Clock;
  readonly loadMs: number | undefined;
  readonly calls: OpenCalls;
  readonly room: Room;
  /** The queue of saves, or `null` if the program has no `save`. */
  readonly queue: SaveQueue | null;
}
