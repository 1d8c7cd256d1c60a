import type { CommandOf } from '../command/index.ts';
import type { ClusterState } from '../state/index.ts';
import { done, type Outcome } from './outcome.ts';

/** Raises the cluster's version. It never falls. */
export function raiseVersion(state: ClusterState, { to }: CommandOf<'raiseVersion'>): Outcome {
  if (to > state.clusterVersion) {
    state.setClusterVersion(to);
    // The history of a new cluster does not begin with this.
    if (state.history.size > 0) state.markRevision();
  }
  return done({ version: state.clusterVersion });
}
