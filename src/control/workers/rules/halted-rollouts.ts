// Halts the rollout of a failing release. The release's new workers do not become ready, and all its workers are damped,
// so that they get only the shards which no other worker can take.
import {
  DAMPING_REASONS,
  dampingCause,
  isServing,
  policyInForce,
  releaseOf,
  type Broker,
  type WorkerTraffic,
} from '../../../../placement/model/index.ts';
import {
  failingReleases,
  newerReleases,
  resourcesOf,
  TIMES,
  type ServiceRelease,
} from '../../../../placement/service/index.ts';
import type { StateView } from '../../../state/index.ts';
import type { Facts } from '../facts.ts';
import { ofKind, type Incident, type IncidentOf, type Ruling, type Verdict } from '../incidents.ts';
import type { KeyLoadRuling } from './failing-key-loads.ts';
import { judgeRetrials } from './retrials.ts';

/** The length of the damping of a halted release's workers, ms. It is renewed after half that time, and ends with the halt. */
const DAMPING_MS = 3_600_000;

type Halt = IncidentOf<'halt'>;
type Cause = 'halt' | 'haltByKeys';

/**
 * Returns a temporary halt for each rollout that is under way. A new Raft leader has no counts of requests
 * yet, so it halts the rollouts until it has counted some.
 */
export function haltsAtElection(state: StateView, nowMs: number): Halt[] {
  return newerReleases(state.brokers.values()).map((each) => createHalt(each, nowMs + TIMES.countingMs));
}

export function isHalted(worker: Broker, halts: readonly ServiceRelease[]): boolean {
  return halts.some(
    ({ resource, release }) => release === releaseOf(worker) && resourcesOf(worker).includes(resource),
  );
}

/**
 * Decides which releases are halted, and returns the commands that begin or end the damping of their workers.
 */
export function judgeRollouts(
  facts: Facts,
  earlier: readonly Incident[],
  traffic: readonly WorkerTraffic[],
  { halted: haltedByKeys, retried }: Pick<KeyLoadRuling, 'halted' | 'retried'>,
): Ruling {
  const { state, nowMs } = facts;
  const proven = failingReleases(state.brokers.values(), traffic).filter((each) => each.isHalted);
  const unproven = ofKind(earlier, 'halt').filter(({ countedAtMs }) => nowMs < countedAtMs);
  const wantedFor = (worker: Broker): Cause | null => {
    if (!isHalted(worker, haltedByKeys)) return isHalted(worker, proven) ? 'halt' : null;
    // A retried worker gets no damping for its requests either. The end of that damping would erase its failures, and with them the halt.
    return retried.has(worker.id) ? null : 'haltByKeys';
  };
  const commands: Verdict[] = [];
  for (const worker of state.brokers.values()) {
    const { id: broker, damping } = worker;
    const [cause, wanted] = [dampingCause(worker), wantedFor(worker)];
    const isOwn = cause === 'halt' || cause === 'haltByKeys';
    if (wanted === null) {
      if (isOwn && !isHalted(worker, unproven))
        commands.push({ type: 'setMode', broker, mode: 'damping', forMs: null, reason: '' });
      continue;
    }
    const isDue =
      damping === undefined || (isOwn && (cause !== wanted || damping.untilMs - nowMs < DAMPING_MS / 2));
    if (isDue && isServing(worker) && policyInForce(state.policy).dampForMs > 0)
      commands.push({
        type: 'setMode',
        broker,
        mode: 'damping',
        forMs: DAMPING_MS,
        reason: DAMPING_REASONS[wanted],
      });
  }
  const halts = [...proven, ...haltedByKeys].map((each) => createHalt(each, nowMs));
  const retrials = judgeRetrials(facts, ofKind(earlier, 'retrial'), proven);
  return { commands, incidents: [...halts, ...unproven, ...retrials] };
}

function createHalt({ resource, release }: ServiceRelease, countedAtMs: number): Halt {
  return { kind: 'halt', resource, release, countedAtMs };
}
