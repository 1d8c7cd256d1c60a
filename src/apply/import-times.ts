import { modeChangeFields } from '../../placement/model/index.ts';
import type { ClusterRows } from '../command/index.ts';
import type { Sliced } from './outcome.ts';

/**
 * Converts the times of an imported file to the cluster time. What happened an hour before the file was written
 * happened an hour before the import. Times before the start of this cluster become 0.
 */
export class ImportedTimes {
  readonly #shiftMs: number;
  readonly #latestMs: number;

  /**
   * @param fileNowMs when the file was written, by the clock of its cluster
   * @param nowMs the time of this cluster
   */
  constructor(fileNowMs: number, nowMs: number) {
    this.#shiftMs = nowMs - fileNowMs;
    this.#latestMs = nowMs + modeChangeFields.forMs.max;
  }

  /** Only the end of a broker's mode lies ahead. It stays within the time that an operator may give. */
  at(fileMs: number): number {
    return Math.min(Math.max(0, fileMs + this.#shiftMs), this.#latestMs);
  }

  /** Converts a time of registration. 0 means that the file does not have it, and stays 0. */
  registeredAt(fileMs: number): number {
    return fileMs === 0 ? 0 : this.at(fileMs);
  }
}

/** Returns when the file was written, by its own clock: the latest of its `timeMs` and the times in its rows. */
export function* fileTime({ brokers, assignments }: ClusterRows, timeMs: number | null): Sliced<number> {
  let latestMs = timeMs ?? 0;
  for (const { registeredAtMs, downSinceMs } of brokers) {
    latestMs = Math.max(latestMs, registeredAtMs, downSinceMs ?? 0);
  }
  for (const { move } of assignments) {
    if (move !== null) latestMs = Math.max(latestMs, move.startedAtMs, move.progressAtMs);
    yield;
  }
  return latestMs;
}
