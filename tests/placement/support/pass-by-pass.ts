import { readFileSync } from 'node:fs';
import type { ClusterFile } from '../../../placement/index.ts';
import { compareObjectives } from '../../../placement/layout/objective.ts';
import { fingerprintOf, rankAt } from './trials.ts';

/**
 * By seed and phase: the fingerprint of the start, then the objective at which the planner before layouts ended,
 * unless that is all zeros. "Against planning pass by pass" in docs/benchmarks.md says how to record it.
 */
const RECORDED = JSON.parse(readFileSync(new URL('pass-by-pass.json', import.meta.url), 'utf8')) as Record<
  number,
  string[]
>;

/** The phases that end worse, by their line of "Known limits" in docs/layout.md. */
const KNOWN_WORSE = Object.values({
  'a new single copy and a full broker': ['21021.2', '21087.1', '21095.1', '21222.0'],
  'all copies or none': ['20270.0'],
  'the fewest leadership moves come first': ['20839.1', '21041.1'],
  'the search is not exhaustive': ['19893.0', '20359.2', '21122.0'],
}).flat();

/** Compares phases with the planner before layouts. */
export class Comparison {
  #recorded = 0;
  #compared = 0;

  /** A later phase starts from this planner's rows, so its record goes out of date when a tie is broken differently. */
  get isOutOfDate(): boolean {
    return this.#compared < 0.9 * this.#recorded;
  }

  /** @throws {Error} If the phase ends worse and is not known to, or the other way round. */
  judge({ seed, number }: { seed: number; number: number }, start: ClusterFile, end: ClusterFile): void {
    const [fingerprint, ...parts] = RECORDED[seed]?.[number]?.split(',') ?? [];
    if (fingerprint === undefined) return;
    this.#recorded++;
    if (fingerprint !== fingerprintOf(start)) return;
    this.#compared++;
    const now = rankAt(start, end);
    const before = now.map((_, i) => Number(parts[i] ?? 0));
    if (compareObjectives(now, before) > 0 !== KNOWN_WORSE.includes(`${seed}.${number}`))
      throw new Error(
        `it ends at ${now.join()}, and planning pass by pass at ${before.join()}: see KNOWN_WORSE`,
      );
  }
}
