import { hasFeature } from '../../placement/model/features.ts';
import type { StateView } from './types.ts';

/** A store that has taken an epoch this high has more than 32 bits for it. */
const WIDE_EPOCH = 2 ** 32;

/** Whether new epochs come from the clock, and so have 15 digits. */
export function hasClockEpochs(state: Pick<StateView, 'clusterVersion' | 'origin'>): boolean {
  return hasFeature(state, 'clockEpochs') && state.origin.countsEpochs !== true;
}

/**
 * Whether users' stores may have only 32 bits for the epochs of this cluster, so that an operator must agree to larger ones.
 * A cluster that is too early for workers does not count: a new one passes through that version.
 */
export function hasNarrowEpochs(
  state: Pick<StateView, 'clusterVersion' | 'origin' | 'maxGeneration'>,
): boolean {
  if (hasFeature(state, 'clockEpochs')) return state.origin.countsEpochs === true;
  return hasFeature(state, 'workers') && state.maxGeneration > 0 && state.maxGeneration < WIDE_EPOCH;
}
