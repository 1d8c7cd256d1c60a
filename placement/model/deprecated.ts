/**
 * The input types of release 0.0.0, which had no layouts, and the functions that fill in what those inputs
 * lack.
 */
import { DEFAULT_POLICY, type Policy } from './policy.ts';
import type { PlacementSnapshot, Reports, ShardReport } from './snapshot.ts';

/** @deprecated Spread `DEFAULT_POLICY`, which has every key. */
export type OlderPolicy = Omit<Policy, 'approval' | 'copyTolerance' | 'rejoinLost'>;

/** @deprecated Use `PlacementSnapshot`. */
export interface OlderSnapshot extends Omit<PlacementSnapshot, 'layout' | 'events' | 'policy'> {
  readonly policy: OlderPolicy;
  /** This field is ignored. */
  readonly phase?: number;
}

/** @deprecated Use `Reports`. */
export interface OlderReports extends Pick<Reports, 'leasedUntilMs'> {
  readonly shards: ReadonlyMap<string, Omit<ShardReport, 'copiedPerSecond'>>;
}

export function wholePolicy(policy: OlderPolicy): Policy {
  const { approval, copyTolerance, rejoinLost } = DEFAULT_POLICY;
  return { approval, copyTolerance, rejoinLost, ...policy };
}

export function wholeSnapshot(snapshot: PlacementSnapshot | OlderSnapshot): PlacementSnapshot {
  if ('events' in snapshot) return snapshot;
  return { layout: null, events: [], ...snapshot, policy: wholePolicy(snapshot.policy) };
}

export function wholeReports(reports: Reports | OlderReports): Reports {
  if ('unheard' in reports) return reports;
  const shards = new Map<string, ShardReport>();
  for (const [shard, report] of reports.shards) shards.set(shard, { copiedPerSecond: null, ...report });
  return { unheard: new Set(), unconfirmed: new Map(), ...reports, shards };
}
