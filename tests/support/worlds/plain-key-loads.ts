import type { KeyLoadsMessage } from '../../../src/protocol/index.ts';

/** Returns the report of a worker that omits the optional fields. */
export function withoutOptional({ failed, ...successes }: KeyLoadsMessage) {
  if (failed === undefined) return successes;
  const { mostKeys: _mostKeys, failsCallers: _failsCallers, ...rest } = failed;
  return { ...successes, failed: rest };
}
