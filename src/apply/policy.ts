import { changedPolicy, type Command } from '../command/index.ts';
import type { ClusterState } from '../state/index.ts';
import { done, refuse, type Outcome } from './outcome.ts';

export function setPolicy(state: ClusterState, command: Extract<Command, { type: 'setPolicy' }>): Outcome {
  const policy = changedPolicy(state, command);
  if ('code' in policy) return refuse(policy.code, policy.message);
  state.setPolicy(policy);
  return done({ policy });
}
