import { loadEvent, withMeasures } from '../../placement/model/index.ts';
import { MAX_PLACED_STATE_BYTES, type CommandOf } from '../command/index.ts';
import type { ClusterState } from '../state/index.ts';
import { done, refuse, type Outcome, type Sliced } from './outcome.ts';

/** Writes loads and sizes. Generations stay as they are, so no step, report or confirmation becomes stale. */
export function* setMeasures(
  state: ClusterState,
  { shards, last }: CommandOf<'setMeasures'>,
): Sliced<Outcome> {
  if (state.bytes > MAX_PLACED_STATE_BYTES) {
    const message = `the state has ${state.bytes} bytes, too many to add loads and sizes: delete resources first`;
    return refuse('limit_exceeded', message);
  }
  for (const measured of shards) {
    const row = state.assignments.get(measured.shard);
    const next = row && withMeasures(row, measured);
    if (next && (next.load !== row.load || next.sizeBytes !== row.sizeBytes)) state.putAssignment(next);
    yield;
  }
  const asksForLayout = last && state.changes.length > 0 && shards.some(({ load }) => load !== undefined);
  if (asksForLayout) state.noteEvent(loadEvent(state.policy));
  return done(null);
}
