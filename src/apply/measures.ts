import { loadEvent, sizeEvent, withMeasures } from '../../placement/model/index.ts';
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
  if (!last || state.changes.length === 0) return done(null);
  if (shards.some(({ load }) => load !== undefined)) state.noteEvent(loadEvent(state.policy));
  if (shards.some(({ sizeBytes }) => sizeBytes !== undefined)) state.noteEvent(sizeEvent(state.policy));
  return done(null);
}
