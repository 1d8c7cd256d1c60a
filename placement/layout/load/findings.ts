import type { RuleConflict } from '../../model/index.ts';

/** The busiest broker's load divided by its bound. */
export interface LoadRatios {
  /** The ratio once the moves in flight have finished, without the moves of this layout. */
  readonly before: number;
  readonly after: number;
  /** Whether finishing the current layout would balance the load about as well as this layout does. */
  readonly suitsCurrent: boolean;
}

/** What the load stage has to report. */
export interface LoadFindings {
  /** The shards whose leadership moves only for load. */
  readonly handedOver: ReadonlySet<number>;
  readonly ratios: LoadRatios;
  readonly conflicts: readonly RuleConflict[];
}
