// Decides when and where a parked shard is tried again. Each step follows from the replicated state alone, so
// a new Raft leader carries on.
import {
  DAMPING_REASONS,
  isLive,
  isServing,
  policyInForce,
  releaseOf,
  splitShard,
  type Parked,
} from '../../../../placement/model/index.ts';
import {
  pickBest,
  isTrusted,
  isSpare,
  resourcesOf,
  TIMES,
  type SparePhase,
} from '../../../../placement/service/index.ts';
import type { CommandOf } from '../../../command/index.ts';
import { rowsWithCopyOn, type AssignmentRow, type BrokerRow, type StateView } from '../../../state/index.ts';
import type { Facts } from '../facts.ts';

type Step = CommandOf<'setMode' | 'unparkShard'>;

/**
 * Returns the next step for each service that has a parked shard to try. A service tries one shard at a time,
 * so that a crash can be blamed on that shard.
 */
export function planRetries(facts: Facts, parked: readonly string[]): Step[] {
  const { state, nowMs } = facts;
  const rows = parked
    .flatMap((shard) => state.assignments.get(shard) ?? [])
    .filter((row) => typeof row.parked?.untilMs === 'number')
    .sort((a, b) => a.parked!.untilMs! - b.parked!.untilMs!);
  const busy = new Set<BrokerRow>();
  return rows.flatMap((row) => {
    const workers = facts.workersOf(splitShard(row.shard).resource);
    const isDue = row.parked!.untilMs! <= nowMs || findNewReleaseWorkers(workers, row.parked!).length > 0;
    if (!isDue || workers.some((worker) => busy.has(worker))) return [];
    for (const worker of workers) busy.add(worker);
    return nextSteps(facts, row, workers);
  });
}

/** Returns the workers whose release has passed its trial, and was not running when the shard was parked. */
export function findNewReleaseWorkers(workers: readonly BrokerRow[], { atMs, on }: Parked): BrokerRow[] {
  const ranThen = (worker: BrokerRow): boolean =>
    worker.registeredAtMs <= atMs
      ? on.includes(worker.id) || (worker.downSinceMs ?? Infinity) > atMs
      : on.includes(worker.id) && worker.redeployed !== true;
  const old = new Set(workers.filter(ranThen).map(releaseOf));
  return workers.filter(
    (worker) => isServing(worker) && worker.untried !== true && !old.has(releaseOf(worker)),
  );
}

function nextSteps(facts: Facts, row: AssignmentRow, workers: readonly BrokerRow[]): Step[] {
  const { state, nowMs } = facts;
  const resume: Step = { type: 'unparkShard', shard: row.shard, expectedGeneration: row.generation };
  const running = workers.filter(isServing);
  if (running.some((worker) => isSpare(worker, 'trying'))) return [];
  const emptying = running.find((worker) => isSpare(worker, 'emptying'));
  const spare = emptying ?? chooseSpare(facts, row.parked!, workers);
  if (spare === undefined) return [resume];
  // A spare of a new release is freed soon, because a deploy needs its new workers. Otherwise the shard has
  // the spare to itself for twice as long as the shard was parked.
  const tryingMs = findNewReleaseWorkers(workers, row.parked!).includes(spare)
    ? TIMES.verdictMs
    : Math.min(Math.max(2 * (nowMs - row.parked!.atMs), TIMES.watchedMs), TIMES.suspectedMs);
  const isOverdue = emptying !== undefined && nowMs >= emptying.damping!.untilMs - TIMES.emptyingMs;
  if (isOverdue || countShards(state, spare) === 0) return [enter(spare, 'trying', tryingMs), resume];
  return emptying === undefined ? [enter(spare, 'emptying', 2 * TIMES.emptyingMs)] : [];
}

/**
 * Chooses the worker on which to try a parked shard. Returns `undefined` unless other workers can take all
 * its shards, and no operator keeps those moves from starting.
 */
function chooseSpare(
  { state, workersOf }: Facts,
  parked: Parked,
  workers: readonly BrokerRow[],
): BrokerRow | undefined {
  const { paused, approval } = policyInForce(state.policy);
  const isHealthy = (worker: BrokerRow): boolean => isLive(worker) && isTrusted(worker);
  const fresh = new Set(findNewReleaseWorkers(workers, parked));
  const best = pickBest(workers.filter(isHealthy), (worker) => [
    Number(!fresh.has(worker)),
    countShards(state, worker),
    Number(worker.id === parked.on.at(-1)),
  ]);
  if (best === undefined) return undefined;
  const hasSuccessors = resourcesOf(best).every((resource) =>
    workersOf(resource).some((other) => other !== best && isHealthy(other)),
  );
  const mayEmpty = countShards(state, best) === 0 || (!paused && approval !== 'rebalance');
  return hasSuccessors && mayEmpty ? best : undefined;
}

function countShards(state: StateView, { id }: BrokerRow): number {
  return rowsWithCopyOn(state, id).filter(({ parked }) => parked === undefined).length;
}

function enter({ id }: BrokerRow, phase: SparePhase, forMs: number): Step {
  return { type: 'setMode', broker: id, mode: 'damping', forMs, reason: DAMPING_REASONS[phase] };
}
