// Halts the rollout of a failing release. The release's new workers do not become ready, and workers of other
// releases are preferred.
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
import type { IncidentOf, Ruling, Verdict } from '../incidents.ts';
import type { KeyLoadRuling } from './failing-key-loads.ts';

/**
 * The damping that the workers of a halted release get. It is renewed while the halt lasts, and ends with the
 * halt.
 */
const DAMPING = {
  mode: 'damping',
  forMs: 3_600_000,
  reason: DAMPING_REASONS.halt,
} as const;

type Halt = IncidentOf<'halt'>;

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
  { state, nowMs }: Facts,
  earlier: readonly Halt[],
  traffic: readonly WorkerTraffic[],
  { halted: haltedByKeys, retried }: Pick<KeyLoadRuling, 'halted' | 'retried'>,
): Ruling {
  const { brokers, copies, policy } = state;
  const proven = failingReleases(brokers.values(), traffic)
    .filter((each) => each.isHalted)
    .map((each) => createHalt(each, nowMs));
  const unproven = earlier.filter(({ countedAtMs }) => nowMs < countedAtMs);
  const commands: Verdict[] = [];
  for (const worker of brokers.values()) {
    const { id: broker, damping } = worker;
    // A retried worker gets no damping for its requests either. The end of that damping would erase its failures, and with them the halt.
    const isHeld = isHalted(worker, haltedByKeys) ? !retried.has(broker) : isHalted(worker, proven);
    if (dampingCause(worker) === 'halt' && !isHeld && !isHalted(worker, unproven))
      commands.push({ type: 'setMode', broker, mode: 'damping', forMs: null, reason: '' });
    if (damping !== undefined || !isServing(worker) || !isHeld) continue;
    // A worker with a single shard is not damped yet. That shard's requests may fail in every release, and
    // further shards will tell.
    if (copies.get(broker) !== 1 && policyInForce(policy).dampForMs > 0)
      commands.push({ type: 'setMode', broker, ...DAMPING });
  }
  const incidents = [...proven, ...haltedByKeys.map((each) => createHalt(each, nowMs)), ...unproven];
  return { commands, incidents };
}

function createHalt({ resource, release }: ServiceRelease, countedAtMs: number): Halt {
  return { kind: 'halt', resource, release, countedAtMs };
}
