import { hasFeature } from '../../placement/model/features.ts';
import type { StateView } from './types.ts';

/** The first epoch that needs more than 32 bits. A store that has taken such an epoch must be wide enough. */
const WIDE_EPOCH = 2 ** 32;

/** Whether new epochs come from the clock, and so have 15 digits. */
export function hasClockEpochs(state: Pick<StateView, 'clusterVersion' | 'origin'>): boolean {
  return hasFeature(state, 'clockEpochs') && state.origin.countsEpochs !== true;
}

/**
 * Whether users' stores may have only 32 bits for this cluster's epochs, so that an operator must agree to
 * larger ones. Cluster versions before workers do not count, since every new cluster passes through them.
 */
export function hasNarrowEpochs(
  state: Pick<StateView, 'clusterVersion' | 'origin' | 'maxGeneration'>,
): boolean {
  if (hasFeature(state, 'clockEpochs')) return state.origin.countsEpochs === true;
  return hasFeature(state, 'workers') && state.maxGeneration > 0 && state.maxGeneration < WIDE_EPOCH;
}
