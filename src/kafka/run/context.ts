import type { Clock } from '../../platform/clock.ts';
import type { Capacities } from '../model.ts';
import type { Move, Step, Steps } from '../steps.ts';
import type { Admin } from './admin.ts';
import type { Cordons } from './cordons.ts';
import type { Elections } from './elections.ts';
import type { Neighbours } from './throttle/neighbours.ts';
import type { FullPolls } from './polls/full-poll.ts';
import type { Pace } from './pace.ts';
import type { ByteMeter, Progress } from './progress/byte-meter.ts';
import type { RunRate } from './throttle/run-rate.ts';
import type { Throttles } from './throttle/throttles.ts';
import type { Traffic } from './progress/traffic.ts';

/** What the operator asks of a run. */
export interface RunOptions {
  /** The name of the only step to run. */
  readonly step?: string | undefined;
  /**
   * The bytes that each broker may spend on copies in a second. Default: the rate of the run that this one
   * resumes, or else that of the plan.
   */
  readonly throttleBytes?: number | undefined;
  /** Whether the run sets no throttle at all. */
  readonly isUnthrottled?: boolean | undefined;
  /** Whether the throttle also limits the copies of partitions that lack a replica. */
  readonly throttleRepairs?: boolean | undefined;
  /** The capacities that replace those of the plan, and the free space that Kafka reports. */
  readonly capacity?: Capacities | undefined;
  /** The pause between two polls. Default: short at first, and longer as a batch goes on. */
  readonly pollMs?: number | undefined;
  /** How long a batch may make no progress before the run stops. */
  readonly stallTimeoutMs: number;
  /** Whether to skip the partitions that have changed or cannot start, in place of stopping. */
  readonly keepGoing?: boolean | undefined;
  /** Whether another reassignment may be under way. The run then waits for the brokers whose rates that one owns. */
  readonly additional?: boolean | undefined;
  /** Whether a move may be cancelled even if its partition then falls below `min.insync.replicas`. */
  readonly belowMinIsr?: boolean | undefined;
}

/**
 * The throttle rates in force, each with its brokers, the lowest first. The list is empty without a throttle,
 * and `bytes` is `null` if Kafka hides the value.
 */
export type RatesInForce = readonly { readonly bytes: number | null; readonly brokers: readonly number[] }[];

/** What a run tells the operator as it goes. */
export type RunEvent =
  | {
      readonly type: 'step';
      readonly step: Step;
      readonly isRejoined: boolean;
      /** How many partitions the step starts or rejoins. */
      readonly partitions: number;
      /** How many of those partitions lack a replica, and so are copied without a throttle. */
      readonly repairs: number;
      readonly rates: RatesInForce;
      readonly isUnthrottled?: boolean | undefined;
    }
  | ({ readonly type: 'progress'; readonly step: Step; readonly arrived: number } & Progress)
  | { readonly type: 'note'; readonly text: string };

/** What has become of a partition in a run. `found` means that it was already at its target. */
export type Outcome = 'moved' | 'found' | 'gone' | 'changed' | 'blocked';

/** What the steps of one run share. */
export interface Context {
  readonly plan: Steps;
  readonly options: RunOptions;
  readonly clock: Clock;
  readonly admin: Admin;
  readonly fullPolls: FullPolls;
  readonly neighbours: Neighbours;
  readonly cordons: Cordons;
  readonly throttles: Throttles;
  readonly rate: RunRate;
  readonly elections: Elections;
  readonly pace: Pace;
  readonly meter: ByteMeter;
  readonly traffic: Traffic;
  readonly outcomes: Map<Move, Outcome>;
  readonly tell: (event: RunEvent) => void;
  /** Shows a note to the operator, unless the same text has been shown before. */
  readonly noteOnce: (text: string) => void;
  /**
   * Whether the run has started or rejoined a batch. Before that, the operator is still watching, so an
   * obstacle fails the run at once.
   */
  hasBegun: boolean;
}
