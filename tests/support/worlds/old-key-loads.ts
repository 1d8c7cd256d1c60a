import type { KeyLoadsMessage } from '../../../src/protocol/index.ts';

/** Returns the report that a worker of 0.6.0 would send. */
export function asOld({ failed, ...successes }: KeyLoadsMessage) {
  if (failed === undefined) return successes;
  const { inARow = 0, mostKeys: _mostKeys, failsCallers: _failsCallers, ...rest } = failed;
  return { ...successes, failed: { ...rest, keys: inARow } };
}
