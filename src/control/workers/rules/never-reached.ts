// A worker that nobody has ever reached, although other workers have tried, most likely has a wrong address. It backs off
// like a worker whose handlers fail, and its shards leave.
//
// - A worker that was reached once is only reported, because the fault may be that of the network or of the senders.
// - Most workers of the service must be reachable, and one must have proved it. Otherwise the shards would fare no better.
// - Only a hop can show that the fault is gone. So the worker gets shards again after each back-off, and these double.
// - A worker of a halted release is left to the rule for rollouts.
import { hasFailingHandlers, isServing } from '../../../../placement/model/index.ts';
import { resourcesOf, type ServiceRelease } from '../../../../placement/service/index.ts';
import type { BrokerRow } from '../../../state/index.ts';
import type { Facts } from '../facts.ts';
import type { Verdict } from '../incidents.ts';
import type { Reach } from '../traffic.ts';
import { isHalted } from './halted-rollouts.ts';
import { backOff, damps } from './handler-failures.ts';

/** The longest time that callers lose when such a worker is tried again, ms. The first back-off is twice as long. */
const TRY_MS = 15_000;

export interface ReachRuling {
  readonly commands: readonly Verdict[];
  /** The workers that are backing off, and whose shards should therefore leave. */
  readonly neverReached: readonly string[];
}

export function judgeReach(
  facts: Facts,
  all: readonly Reach[],
  halts: readonly ServiceRelease[],
): ReachRuling {
  const { state, nowMs } = facts;
  const byId = new Map(all.map((each) => [each.broker, each]));
  const isSound = (resource: string): boolean => {
    const states = facts
      .workersOf(resource)
      .filter(isServing)
      .map(({ id }) => byId.get(id)?.state);
    const unreachable = states.filter((each) => each === 'missed' || each === 'lost').length;
    return unreachable < states.length / 2 && states.includes('reached');
  };
  const atFault = all
    .flatMap(({ broker, state: reach }) => (reach === 'missed' ? (state.brokers.get(broker) ?? []) : []))
    .filter(
      (worker) =>
        damps(state) && isServing(worker) && !isHalted(worker, halts) && resourcesOf(worker).every(isSound),
    );
  const failsNow = ({ id }: BrokerRow): boolean =>
    state.copies.has(id) && nowMs - byId.get(id)!.failedAtMs < TRY_MS;
  return {
    commands: atFault
      .filter((worker) => !hasFailingHandlers(worker) && failsNow(worker))
      .map((worker) => backOff(facts, { worker, activationMs: TRY_MS })),
    neverReached: atFault.filter(hasFailingHandlers).map(({ id }) => id),
  };
}
