import type { BrokerItem } from '../../console/src/brokers/state.ts';
import type { ClusterFile } from '../../placement/model/index.ts';
import { parseClusterFile } from '../../src/cluster-file/index.ts';

export const JOBS_LABEL = { 'evenkeel/worker/cache:jobs': '4' };
export const JOBS = {
  kind: 'cache',
  name: 'jobs',
  shards: 4,
  durable: false,
  constraints: { brokers: JOBS_LABEL },
};

export function fileOf(parts: object): ClusterFile {
  return parseClusterFile(JSON.stringify({ version: 1, brokers: [], resources: [], ...parts }));
}

/** Returns a connected broker without shards, as `broker.list` has it. */
export function brokerItem(id: string, more: Partial<BrokerItem> = {}): BrokerItem {
  const counts = { leaders: 0, copies: 0, outOfSync: 0, ledAlone: { count: 0, shards: [] } };
  const contact = { addresses: {}, connected: true, heardAgoMs: 0, restoreAtMs: null };
  return {
    ...fileOf({ brokers: [{ id }] }).brokers[0],
    labels: {},
    ...counts,
    ...contact,
    ...more,
  } as BrokerItem;
}
