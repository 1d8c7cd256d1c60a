import {
  DEFAULT_POLICY,
  type Broker,
  type ClusterFile,
  type Policy,
  type Reports,
  type PlacementSnapshot,
} from '../../../placement/model/index.ts';
import { broker } from '../../support/rows.ts';

export { assignment, broker, resource } from '../../support/rows.ts';

export function brokers(...ids: readonly string[]): Broker[] {
  return ids.map((id) => broker(id));
}

export function policy(fields: Partial<Policy> = {}): Policy {
  return { ...DEFAULT_POLICY, ...fields };
}

export function snapshot(
  fields: Partial<Omit<PlacementSnapshot, 'policy'>> & { policy?: Partial<Policy> },
): PlacementSnapshot {
  return {
    nowMs: 0,
    brokers: [],
    resources: [],
    assignments: [],
    firstRegisteredAtMs: -1_000_000,
    layout: null,
    events: [],
    ...fields,
    policy: policy(fields.policy),
  };
}

export function clusterOf(
  fields: Partial<Omit<ClusterFile, 'policy'>> & { policy?: Partial<Policy> },
): ClusterFile {
  return {
    version: 1,
    brokers: [],
    resources: [],
    assignments: [],
    ...fields,
    policy: policy(fields.policy),
  };
}

export const NO_REPORTS: Reports = {
  shards: new Map(),
  leasedUntilMs: new Map(),
  unheard: new Set(),
  unconfirmed: new Map(),
};
