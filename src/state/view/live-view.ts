import type { StateView } from '../types.ts';

const FIELDS = [
  'appliedIndex',
  'revision',
  'timeMs',
  'brokers',
  'resources',
  'keysById',
  'assignments',
  'copies',
  'shardsOn',
  'moving',
  'policy',
  'policyRevision',
  'layout',
  'origin',
  'clusterVersion',
  'longLeasesUntilMs',
  'longestLeaseMs',
  'stops',
  'events',
  'firstRegisteredAtMs',
  'maxGeneration',
  'bytes',
  'stagedImports',
  'tokens',
  'history',
  'stateHash',
  'hashAt',
] as const;

/** Returns a view of whatever `current` returns, so that readers can keep one object while snapshots replace the state. */
export function liveView(current: () => StateView): StateView {
  const view = {};
  for (const field of FIELDS) {
    Object.defineProperty(view, field, { enumerable: true, configurable: true, get: () => current()[field] });
  }
  // The cast fails to compile if `FIELDS` lacks a field of `StateView`.
  return view as Pick<StateView, (typeof FIELDS)[number]>;
}
