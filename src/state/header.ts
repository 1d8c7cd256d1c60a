import { FIRST_CLUSTER_VERSION } from '../../placement/model/features.ts';
import {
  DEFAULT_POLICY,
  type LayoutHeader,
  type PendingEvent,
  type Policy,
  type Stop,
} from '../../placement/model/index.ts';
import type { Origin, StrandedStore } from './types.ts';

/** The most bytes that the header and the names of the tables take in a snapshot. */
export const HEADER_BYTES = 65_536;
/** The most bytes that each pause or cancellation adds to the header. */
export const STOP_BYTES = 1_024;
/** The most bytes that each stranded store adds to the header. */
export const STRANDED_BYTES = 8_192;

/** The parts of the state that are single values and not tables. */
export interface Header {
  readonly appliedIndex: number;
  readonly revision: number;
  readonly timeMs: number;
  readonly policy: Policy;
  readonly policyRevision: number;
  readonly firstRegisteredAtMs: number | null;
  readonly maxGeneration: number;
  readonly layout: LayoutHeader | null;
  readonly events: readonly PendingEvent[];
  readonly stops: readonly Stop[];
  /** The highest incarnation of any removed broker. A broker that is new to the state starts above it. */
  readonly incarnationFloor: number;
  readonly origin: Origin;
  readonly clusterVersion: number;
  readonly longLeasesUntilMs: number;
  readonly longestLeaseMs: number;
  readonly hashAt: { readonly index: number; readonly hash: string };
}

export const EMPTY_HEADER: Header = {
  appliedIndex: 0,
  revision: 0,
  timeMs: 0,
  policy: DEFAULT_POLICY,
  policyRevision: 0,
  firstRegisteredAtMs: null,
  maxGeneration: 0,
  layout: null,
  events: [],
  stops: [],
  incarnationFloor: 0,
  origin: {},
  clusterVersion: FIRST_CLUSTER_VERSION,
  longLeasesUntilMs: 0,
  longestLeaseMs: 0,
  hashAt: { index: 0, hash: '0000000000000000' },
};

const NONE: readonly StrandedStore[] = [];

/** Returns the data directories that the cluster has refused, or that were replaced while they had kept copies. */
export function strandedOf({ origin }: { readonly origin: Origin }): readonly StrandedStore[] {
  return origin.stranded ?? NONE;
}
