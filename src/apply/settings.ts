import { hasFeature, hasReached } from '../../placement/model/features.ts';
import { changedPolicy, type CommandOf } from '../command/index.ts';
import { hasNarrowEpochs, type ClusterState } from '../state/index.ts';
import { done, refuse, type Outcome } from './outcome.ts';
import {
  policyRow,
  tooManyStops,
  isCancelled,
  withCancellation,
  withPause,
  type Policy,
  type Scope,
  type Stop,
} from '../../placement/model/index.ts';
import { noneNamed, noResource } from '../errors.ts';

export function setPolicy(state: ClusterState, command: CommandOf<'setPolicy'>): Outcome {
  const policy = changedPolicy(state, command);
  if ('code' in policy) return refuse(policy.code, policy.message);
  state.setPolicy(policy);
  return done({ policy });
}

/** Raises the cluster's version. It never falls. */
export function raiseVersion(state: ClusterState, { to }: CommandOf<'raiseVersion'>): Outcome {
  if (!hasReached(state, to)) {
    if (hasNarrowEpochs(state) && hasFeature({ clusterVersion: to }, 'epochControl'))
      state.noteOrigin({ countsEpochs: true });
    const policy = policyAfterRise(state, to);
    state.setClusterVersion(to);
    if (policy !== state.policy) state.setPolicy(policy, { keepsLayout: true });
    // The rise is left out of the history of a new cluster, which has no event yet.
    if (state.history.size > 0) state.markRevision();
  }
  return done({ version: state.clusterVersion });
}

/**
 * Returns the policy after the cluster's version rises. A cluster that has zones and shards keeps
 * `balanceTotals` off, since an upgrade alone must not give up any zone.
 */
export function policyAfterRise(state: ClusterState, to: number): Policy {
  const brings = hasFeature({ clusterVersion: to }, 'balancedTotals') && !hasFeature(state, 'balancedTotals');
  const isInUse = state.assignments.size > 0 && state.brokers.values().some(({ zone }) => zone !== null);
  return brings && isInUse ? policyRow({ ...state.policy, balanceTotals: false }) : state.policy;
}

export function allowLongLeases(state: ClusterState, { untilMs }: CommandOf<'allowLongLeases'>): Outcome {
  state.allowLongLeases(untilMs);
  return done({});
}

export function setLongestLease(state: ClusterState, { ms }: CommandOf<'setLongestLease'>): Outcome {
  state.setLongestLease(ms);
  return done({});
}

/** Begins, prolongs or ends the pause of a broker or resource. */
export function setPause(state: ClusterState, command: CommandOf<'setPause'>): Outcome {
  return setStops(state, command, withPause(state.stops, command, state.timeMs));
}

/** Keeps the moves of a scope from starting. The Raft leader then ends those in flight. */
export function cancelMoves(state: ClusterState, command: CommandOf<'cancelMoves'>): Outcome {
  return setStops(state, command, stopsAfterCancelling(state, command));
}

export function stopsAfterCancelling(state: ClusterState, scope: Scope): readonly Stop[] {
  const addsNothing = isCancelled(state.stops, scope) && !hasFeature(state, 'laterCancellations');
  return addsNothing ? state.stops : withCancellation(state.stops, scope);
}

/**
 * Writes the list of pauses and cancellations. It works even while the state is full, since an operator must
 * always be able to stop moves.
 */
function setStops(state: ClusterState, { scope, name }: Scope, stops: readonly Stop[]): Outcome {
  if (scope === 'broker' && !state.brokers.has(name)) return refuse('not_found', noneNamed('broker', name));
  if (scope === 'resource' && !state.resources.has(name))
    return refuse('not_found', noResource(name).message);
  const tooMany = tooManyStops(stops);
  if (tooMany !== null) return refuse('limit_exceeded', tooMany);
  state.setStops(stops);
  return done({});
}
