import type { RuleConflict } from '../../model/index.ts';

/** The busiest broker's load divided by its bound. */
export interface LoadRatios {
  /** Once the moves in flight have finished. */
  readonly before: number;
  readonly after: number;
  /** Whether the layout that stands, walked to its end, is about as level as this one. */
  readonly suitsStanding: boolean;
}

/** What the load stage has to report. */
export interface LoadFindings {
  /** The shards whose leadership moves only for load. */
  readonly handedOver: ReadonlySet<number>;
  readonly ratios: LoadRatios;
  readonly conflicts: readonly RuleConflict[];
}
