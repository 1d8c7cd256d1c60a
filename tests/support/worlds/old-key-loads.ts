import type { KeyLoadsMessage } from '../../../src/protocol/index.ts';

/** Returns the fields of a report that the workers and nodes of 0.6.0 know. */
export function asOld({ resource, loaded, failed }: KeyLoadsMessage) {
  const {
    recent: _recent,
    certain: _certain,
    unanswered: _unanswered,
    failsCallers: _failsCallers,
    emptyShard: _empty,
    ...rest
  } = failed ?? {};
  return {
    resource,
    ...(loaded && { loaded: { agoMs: loaded.agoMs, tookMs: loaded.tookMs } }),
    ...(failed && { failed: rest }),
  };
}
