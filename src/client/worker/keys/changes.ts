import { shardOf } from '../../keys.ts';

/** A used value is saved after a time between these bounds, ms. */
const SAVE_AFTER_MS = { least: 15_000, most: 25_000, step: 100 };

/** Sees to it that no change of one value stays only in memory for long. */
export interface Changes {
  /** Whether the store may lack a change of the value. */
  readonly isUnsaved: boolean;
  /** Whether, and how, the value must be unloaded once nobody uses it. */
  readonly due: 'queued' | 'now' | null;
  /** Whether new calls of `use` must wait. */
  readonly holdsBack: boolean;
  /** Notes that a call of `use` begins. Call the result when it ends. */
  noteUse(): (() => void) | null;
  /** Saves the changes without waiting for their time. */
  saveSoon(): void;
  /** Lets the calls of `use` go on, because the unload that they have waited for has failed. */
  stopHoldingBack(): void;
  /** Aborts a save that runs beside the calls of `use`, because the worker may no longer write. */
  abort(): void;
  /** Begins no further save, because the value is gone, or its shard has left. */
  stop(): void;
}

/** Returns how long the changes of a key wait. The time differs by key, so that keys loaded together are not saved together. */
export function saveAfterMs(key: string): number {
  const { least, most, step } = SAVE_AFTER_MS;
  return least + step * shardOf(key, (most - least) / step + 1);
}
