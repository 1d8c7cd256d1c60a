import { expect, it } from 'vitest';
import { DEFAULT_POLICY, policyInForce } from '../../../placement/model/index.ts';
import { TIMES as T } from '../../../placement/service/index.ts';
import { BACKOFF, CONNECT_TIMEOUT } from '../../../src/client/session/reconnecting-connection.ts';
import { timesOf } from '../../../src/client/worker/handler-times.ts';
import { longestSilenceUntilFreeMs } from '../../../src/control/leases/long-leases.ts';
import {
  DEFAULT_BROKER_TIMINGS as TIMINGS,
  silenceUntilFreeMs,
} from '../../../src/control/leases/timings.ts';
import { deadlineFor, DEFAULT_FAILOVER_MS } from '../../../src/protocol/index.ts';

const worker = timesOf({ id: 'w', resources: {}, onDeactivate() {} });
const { ephemeralSettleMs, dampForMs } = policyInForce(DEFAULT_POLICY);
const [failoverMs, longFailoverMs] = [silenceUntilFreeMs(TIMINGS), longestSilenceUntilFreeMs(TIMINGS)];
/** From a handler's first failure to its third. */
const failsMs = 3 * T.firstRetryMs;

it.each([
  ['a shared outage is heard of before any shard counts as failing', TIMINGS.heartbeatMs, failsMs],
  ['an experiment outlasts the silence about an activation', T.slowActivationMs, T.experimentMs],
  ['a caller outlasts a sick worker', failsMs + T.experimentMs, deadlineFor(failoverMs)],
  ['a caller outlasts a failover that begins twice', 2 * failoverMs, deadlineFor(failoverMs)],
  ['it does so under long leases too', 2 * longFailoverMs, deadlineFor(longFailoverMs)],
  [
    'after an outage, all have tried again before any is healthy',
    T.lastRetryMs + T.worksAfterMs,
    T.recoveringMs,
  ],
  ['a trial fails before its verdict is due', failsMs + TIMINGS.heartbeatMs, T.verdictMs],
  ['a closing worker outlasts a verdict and its hand-over', T.verdictMs + worker.releaseMs, worker.closeMs],
  ['a trial and a layout come before relief', T.worksAfterMs + ephemeralSettleMs, T.graceMs],
  ['a spare can hand its shards over in time', worker.releaseMs, T.emptyingMs],
  ['a suspect is watched beyond its failover', longFailoverMs, T.watchedMs],
  ['it is remembered through its slowest next crash', longFailoverMs + worker.activateMs, T.suspectedMs],
  ['the default policy leaves the first back-off whole', T.firstBackOffMs, dampForMs],
  ["Kubernetes' slowest restart counts as one", 300_000 + failoverMs, T.restartMs],
  ['a returning worker has time for a second dial', CONNECT_TIMEOUT.firstMs + BACKOFF.maxMs, T.returnMs],
  [
    'a new Raft leader can find an unreachable owner',
    T.unreachableMs + 2 * TIMINGS.heartbeatMs,
    T.countingMs,
  ],
])('%s', (_, shorterMs, longerMs) => {
  expect(shorterMs).toBeLessThan(longerMs);
});

it('callers assume the default timings', () => {
  expect(DEFAULT_FAILOVER_MS).toBe(failoverMs);
});
