import type { Clock } from '../../platform/clock.ts';
import type { Move, Step, Steps } from '../steps.ts';
import type { Admin } from './admin.ts';
import type { Elections } from './elections.ts';
import type { Observer } from './observer.ts';
import type { Pace } from './pace.ts';
import type { ByteMeter, Progress } from './progress.ts';
import type { RunRate } from './run-rate.ts';
import type { Throttles } from './throttles.ts';
import type { Traffic } from './traffic.ts';

/** What the operator asks of a run. */
export interface RunOptions {
  /** The name of the only step to run. */
  readonly step?: string | undefined;
  /** Default: that of the run which this one resumes, or else that of the plan. */
  readonly throttleBytes?: number | undefined;
  /** Whether it also limits the copies of partitions that lack a replica. */
  readonly throttleRepairs?: boolean | undefined;
  /** Default: short at first, and longer as a batch goes on. */
  readonly pollMs?: number | undefined;
  /** How long a batch may get no further before the run stops. */
  readonly stallTimeoutMs: number;
  /** Whether to skip the partitions that have changed or cannot start, in place of stopping. */
  readonly keepGoing?: boolean | undefined;
  /** Whether a batch may start while somebody else's reassignment is in flight. */
  readonly additional?: boolean | undefined;
  /** Whether a move may be cancelled even if its partition then falls below `min.insync.replicas`. */
  readonly belowMinIsr?: boolean | undefined;
}

/** The lowest first, and none without a throttle. `bytes` is `null` if Kafka hides it. */
export type RatesInForce = readonly { readonly bytes: number | null; readonly brokers: readonly number[] }[];

/** What a run tells the operator as it goes. */
export type RunEvent =
  | {
      readonly type: 'step';
      readonly step: Step;
      readonly isRejoined: boolean;
      /** The partitions that it starts or rejoins. */
      readonly partitions: number;
      /** Those of them that lack a replica, and so are copied without a throttle. */
      readonly repairs: number;
      readonly rates: RatesInForce;
    }
  | ({ readonly type: 'progress'; readonly step: Step; readonly arrived: number } & Progress)
  | { readonly type: 'note'; readonly text: string };

/** What has become of a partition. `found`: it was at its target before the run. */
export type Outcome = 'moved' | 'found' | 'gone' | 'changed' | 'blocked';

/** What the steps of one run share. */
export interface Context {
  readonly plan: Steps;
  readonly options: RunOptions;
  readonly clock: Clock;
  readonly admin: Admin;
  readonly observer: Observer;
  readonly throttles: Throttles;
  readonly rate: RunRate;
  readonly elections: Elections;
  readonly pace: Pace;
  readonly meter: ByteMeter;
  readonly traffic: Traffic;
  readonly outcomes: Map<Move, Outcome>;
  readonly tell: (event: RunEvent) => void;
  /** Tells a note, unless it has been told before. */
  readonly noteOnce: (text: string) => void;
  /** Whether the run has started or rejoined a batch. Until then the operator is at hand, and no obstacle is waited for. */
  hasBegun: boolean;
}
