import { worksOn } from '../../../placement/model/broker/workers.ts';
import {
  blameFor,
  countDown,
  hasFeature,
  hasFailingHandlers,
  isFailing,
  isLive,
  isServing,
  policyInForce,
  releaseOf,
  splitShard,
  type Blame,
} from '../../../placement/model/index.ts';
import { isSound, backOffMs, FIRST_BACK_OFF_MS } from '../../../placement/service/index.ts';
import type { CommandOf } from '../../command/index.ts';
import { shardIdOf, type AssignmentRow, type BrokerRow, type StateView } from '../../state/index.ts';
import type { Unserved } from '../brokers/unserved-shards.ts';
import type { Liveness } from '../brokers/liveness.ts';
import type { OwnerReports } from '../brokers/owner-reports.ts';

/** A failure is judged only after this time, in which the heartbeats of the other workers tell whether they share it, ms. */
const PATIENCE_MS = 750;
/** How long a worker that has failed does not count as a witness, ms. After an outage, the others wait up to 30 s to try again. */
const RECOVERING_MS = 40_000;

type Verdict = CommandOf<'judgeWorker' | 'setMode'>;

/** What the Raft leader has heard from workers. */
export interface Heard {
  readonly liveness: Liveness;
  readonly ownerReports: OwnerReports;
}

/** How one running worker fares with the shards of one resource. */
interface Standing {
  readonly worker: BrokerRow;
  readonly hasShards: boolean;
  readonly serves: boolean;
  /** Some shard fails on it that has failed nowhere else. */
  readonly fails: boolean;
}

/** The running workers of one resource, by how they fare. */
interface Evidence extends Record<
  'running' | 'owners' | 'serving' | 'witnesses' | 'idle',
  ReadonlySet<string>
> {
  readonly isShared: boolean;
  readonly hasIdleRelease: boolean;
}

/** Judges the shards whose handlers keep failing. */
export class HandlerFailures {
  /** The failing shards that should go to another worker. */
  mayLeave: ReadonlySet<string> = new Set();
  readonly #heard: Heard;
  readonly #state: StateView;
  /** By resource and worker: when a shard last kept failing there, and nowhere else; cluster time in ms. */
  readonly #failedAtMs = new Map<string, number>();
  /** By damped worker: the shards that it was damped for. */
  readonly #dampedFor = new Map<string, Set<string>>();
  /** By shard that is not served: how long its activation has taken, ms. */
  #activationsMs = new Map<string, number>();

  constructor(heard: Heard, state: StateView) {
    this.#heard = heard;
    this.#state = state;
  }

  /** Returns the entries that damp workers, and that clear those whose shards have turned out to be at fault. */
  judge(unserved: readonly Unserved[], nowMs: number): Verdict[] {
    const failing = unserved.filter(({ cause }) => cause === 'handler_fails');
    this.#timeActivations(unserved, nowMs);
    const { assignments, brokers, policy } = this.#state;
    this.#remember(failing, nowMs);
    const evidence = new Map<string, Evidence>();
    const verdicts = new Map<string, Verdict>();
    const mayLeave = new Set<string>();
    const patienceMs = PATIENCE_MS + this.#heard.liveness.heartbeatDelayMs;
    for (const { shard, sinceMs } of failing) {
      const row = assignments.get(shard);
      const owner = row && brokers.get(row.leader);
      if (row === undefined || owner === undefined || nowMs - sinceMs < patienceMs) continue;
      const { resource } = splitShard(shard);
      if (!evidence.has(resource)) evidence.set(resource, this.#evidenceOf(resource));
      const blame = blameOf(row, owner, evidence.get(resource)!, nowMs - sinceMs);
      if (blame === 'shard') for (const verdict of this.#clear(row)) verdicts.set(verdict.broker, verdict);
      if (blame === 'shard' || blame === 'nobody') continue;
      mayLeave.add(shard);
      if (blame === 'undecided' || policyInForce(policy).dampForMs === 0) continue;
      const { id: broker, incarnation } = owner;
      if (!hasFailingHandlers(owner)) {
        if (!verdicts.has(broker)) this.#dampedFor.set(broker, new Set());
        verdicts.set(broker, {
          type: 'judgeWorker',
          broker,
          incarnation,
          verdict: 'fails',
          ...this.#backOff(owner, shard, nowMs),
        });
      }
      this.#dampedFor.get(broker)?.add(shard);
    }
    this.mayLeave = mayLeave;
    return [...verdicts.values()];
  }

  /** A try that hangs costs much more than one that throws, so the pause after it is at least twice as long as the try. */
  #backOff(worker: BrokerRow, shard: string, nowMs: number): { forMs?: number } {
    if (!hasFeature(this.#state, 'backOff')) return {};
    const { downsAtMs = [nowMs] } = countDown(worker, nowMs, this.#state.policy);
    const firstMs = Math.max(FIRST_BACK_OFF_MS, 2 * (this.#activationsMs.get(shard) ?? 0));
    return { forMs: backOffMs(firstMs, downsAtMs.length - 1) };
  }

  #timeActivations(unserved: readonly Unserved[], nowMs: number): void {
    const before = this.#activationsMs;
    this.#activationsMs = new Map();
    for (const { shard, cause, sinceMs } of unserved) {
      const tookMs = cause === 'activating' ? nowMs - sinceMs : before.get(shard);
      if (tookMs !== undefined) this.#activationsMs.set(shard, tookMs);
    }
  }

  #remember(failing: readonly Unserved[], nowMs: number): void {
    const { assignments, brokers } = this.#state;
    for (const [key, atMs] of this.#failedAtMs)
      if (nowMs - atMs > RECOVERING_MS) this.#failedAtMs.delete(key);
    for (const id of this.#dampedFor.keys()) if (!isServing(brokers.get(id))) this.#dampedFor.delete(id);
    for (const { shard, leader } of failing)
      if (assignments.get(shard)?.failed?.on.length === 1)
        this.#failedAtMs.set(`${splitShard(shard).resource} ${leader}`, nowMs);
  }

  #evidenceOf(resource: string): Evidence {
    const all = this.#standingsIn(resource);
    const idsOf = (fits: (each: Standing) => boolean): Set<string> =>
      new Set(all.filter(fits).map(({ worker }) => worker.id));
    /** By release: its failing owners less its other owners. */
    const margins = new Map<string, number>();
    for (const { worker, hasShards, fails } of all)
      if (hasShards) margins.set(releaseOf(worker), (margins.get(releaseOf(worker)) ?? 0) + (fails ? 1 : -1));
    return {
      running: idsOf(() => true),
      owners: idsOf(({ hasShards }) => hasShards),
      serving: idsOf(({ serves }) => serves),
      witnesses: idsOf(
        ({ worker, serves, fails }) => serves && !fails && !this.#failedAtMs.has(`${resource} ${worker.id}`),
      ),
      idle: idsOf(({ worker, hasShards }) => !hasShards && isLive(worker) && isSound(worker)),
      hasIdleRelease: all.some(
        ({ worker }) => isLive(worker) && isSound(worker) && !margins.has(releaseOf(worker)),
      ),
      isShared: [...margins.values()].every((margin) => margin > 0),
    };
  }

  #standingsIn(resource: string): Standing[] {
    const { liveness, ownerReports } = this.#heard;
    const { assignments, brokers, shardsOn } = this.#state;
    const running = [...brokers.values()].filter((row) => isServing(row) && worksOn(row.labels, resource));
    const unheard = new Set(liveness.unheard(running));
    return running.map((worker) => {
      const reported = ownerReports.of(worker)?.unserved ?? [];
      const standing = { worker, hasShards: false, serves: false, fails: false };
      for (const shard of shardsOn(worker.id)) {
        const row = shard.startsWith(`${resource}/`) ? assignments.get(shard) : undefined;
        if (row?.leader !== worker.id || row.parked !== undefined) continue;
        const cause = reported.find(({ shards }) => shardIdOf(row) in shards)?.cause;
        const hasFailedElsewhere = row.failed?.on.some((id) => id !== worker.id) === true;
        standing.hasShards = true;
        standing.fails ||= (isFailing(row) || cause === 'handler_fails') && !hasFailedElsewhere;
        standing.serves ||= row.state === 'active' && row.failed === undefined && cause === undefined;
        // Nothing further on can change the standing of a worker that reports nothing.
        if (standing.serves && reported.length === 0 && !this.#failedAtMs.has(`${resource} ${worker.id}`))
          break;
      }
      return { ...standing, serves: standing.serves && !unheard.has(worker.id) };
    });
  }

  *#clear({ shard, failed }: AssignmentRow): Iterable<CommandOf<'setMode'>> {
    for (const broker of failed?.on ?? []) {
      const shards = this.#dampedFor.get(broker);
      const row = this.#state.brokers.get(broker);
      if (shards?.delete(shard) === true && shards.size === 0 && row && hasFailingHandlers(row))
        yield { type: 'setMode', broker, mode: 'damping', forMs: null, reason: '' };
    }
  }
}

function blameOf({ failed }: AssignmentRow, owner: BrokerRow, evidence: Evidence, forMs: number): Blame {
  const { running, owners, serving, witnesses, idle, isShared } = evidence;
  const failedOn = (failed?.on ?? []).filter((id) => running.has(id));
  const hasOthers = (ids: ReadonlySet<string>, than = [owner.id]): boolean =>
    ids.size > than.filter((id) => ids.has(id)).length;
  return blameFor({
    kind: 'handler',
    isUntried: owner.untried === true,
    forMs,
    failedOn: failedOn.length,
    notFailedOn: running.size - failedOn.length,
    isOnlyOwner: !hasOthers(owners),
    isShared,
    hasWitness: hasOthers(witnesses),
    othersServe: hasOthers(serving),
    hasIdleWorker: hasOthers(idle, failedOn),
    hasIdleRelease: evidence.hasIdleRelease,
  });
}
