import { NEWEST_CLUSTER_VERSION } from '../../../../placement/model/features.ts';
import type { ClusterFile } from '../../../../placement/model/index.ts';
import { WhatIfCluster } from '../../../../placement/what-if/index.ts';
import { ClusterState, type StateView } from '../../../state/index.ts';

/**
 * Returns a state with the rows of a file, as `plan` and `simulate` see them. Unlike an import, it keeps the file's
 * time, layout and aims.
 */
export function stateOfFile(file: ClusterFile): StateView {
  const {
    nowMs,
    brokers,
    assignments,
    policy,
    firstRegisteredAtMs,
    layout,
    stops = [],
  } = new WhatIfCluster(file).snapshot();
  const state = new ClusterState();
  state.begin(1, nowMs);
  // The brokers are marked as imported, so that the leader does not wait for their heartbeats.
  for (const row of brokers)
    state.putBroker({ labels: {}, storeId: null, starts: null, ...row, addresses: {}, imported: true });
  for (const row of file.resources) state.putResource({ createdRevision: 1, ...row });
  for (const row of assignments) {
    const unknown = { drained: false, stagedIncarnation: null, served: 'leader', decision: null } as const;
    state.putAssignment(Object.assign(unknown, row));
  }
  state.end();
  state.loadHeader({
    ...state.header,
    policy,
    firstRegisteredAtMs,
    layout,
    stops,
    events: [],
    clusterVersion: NEWEST_CLUSTER_VERSION,
  });
  return state;
}
