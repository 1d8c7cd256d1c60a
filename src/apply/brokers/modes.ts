import {
  afterEndedModes,
  modeRefusal,
  stopsAt,
  withMode,
  withOverride,
} from '../../../placement/model/index.ts';
import { labelsProblem, type CommandOf } from '../../command/index.ts';
import { countBytes, type ClusterState } from '../../state/index.ts';
import { unknownBroker } from './lifecycle.ts';
import { growthProblem } from '../growth.ts';
import { done, refuse, type Outcome, type Sliced } from '../outcome.ts';

/**
 * Begins, prolongs or ends a broker's mode. It skips the size check, since a mode is small and an operator
 * needs it even if the state is full.
 */
export function setMode(state: ClusterState, change: CommandOf<'setMode'>): Outcome {
  const row = state.brokers.get(change.broker);
  if (row === undefined) return unknownBroker(change.broker);
  const refusal = modeRefusal(state.brokers, change);
  if (refusal !== null) return refuse('refused', refusal);
  const next = withMode(row, change, state.timeMs);
  if (next !== row) state.putBroker(next);
  return done({ wasOn: row[change.mode] !== undefined });
}

export function* endModes(state: ClusterState): Sliced<Outcome> {
  state.setStops(stopsAt(state.stops, state.timeMs));
  for (const row of afterEndedModes(state.brokers.values(), state.timeMs)) {
    state.putBroker(row);
    yield;
  }
  return done({});
}

export function overrideBroker(
  state: ClusterState,
  { broker, change }: CommandOf<'overrideBroker'>,
): Outcome {
  const row = state.brokers.get(broker);
  if (row === undefined) return unknownBroker(broker);
  const next = withOverride(row, change);
  const problem = labelsProblem(`broker ${broker}`, next.labels);
  if (problem !== null) return refuse(problem.code, problem.message);
  const full = growthProblem(state, `broker ${broker}`, countBytes(next) - countBytes(row));
  if (full !== null) return full;
  state.putBroker(next);
  return done({ broker });
}
