import {
  countDown,
  hasFailingHandlers,
  hasFeature,
  isFailing,
  isLive,
  isServing,
  policyInForce,
  splitShard,
} from '../../../placement/model/index.ts';
import {
  backOffMs,
  blameFor,
  isSound,
  suitsTrial,
  TIMES,
  type Blame,
} from '../../../placement/service/index.ts';
import type { CommandOf } from '../../command/index.ts';
import { rowsWithCopyOn, type AssignmentRow, type BrokerRow, type StateView } from '../../state/index.ts';
import type { Unserved } from '../outages/unserved-shards.ts';
import { Experiments, type Experiment } from './experiments.ts';
import { isHeard, outcomeOf, type Heard } from './heard.ts';
import { workersOf } from './service-rows.ts';

/** The running workers of one resource, by how they fare with its shards. */
type Evidence = Record<'owners' | 'serving' | 'healthy', Set<string>>;

/** Judges the shards whose handlers keep failing. */
export class HandlerFailures {
  /** The failing shards that should go to another worker. */
  mayLeave: ReadonlySet<string> = new Set();
  readonly #heard: Heard;
  readonly #state: StateView;
  readonly #experiments: Experiments;
  /** By resource and worker: when a shard last kept failing there, and nowhere else; cluster time in ms. */
  readonly #failedAtMs = new Map<string, number>();
  /** By shard that is not served: how long its activation has taken, ms. */
  #activationsMs = new Map<string, number>();

  constructor(heard: Heard, state: StateView) {
    this.#heard = heard;
    this.#state = state;
    this.#experiments = new Experiments(heard, state);
  }

  /** Returns the entries that make workers back off. */
  judge(unserved: readonly Unserved[], nowMs: number): CommandOf<'judgeWorker'>[] {
    const { assignments, brokers } = this.#state;
    const failing = unserved
      .flatMap(({ shard, cause }) => (cause === 'handler_fails' ? (assignments.get(shard) ?? []) : []))
      .filter(isFailing);
    this.#timeActivations(unserved, nowMs);
    this.#remember(failing, nowMs);
    const atFault = new Map(this.#experiments.conclude(nowMs).map((proof) => [proof.worker.id, proof]));
    const evidence = new Map<string, Evidence>();
    const mayLeave = new Set<string>();
    for (const row of failing) {
      const [{ shard }, worker] = [row, brokers.get(row.leader)];
      if (worker === undefined) continue;
      const { resource } = splitShard(shard);
      if (!evidence.has(resource)) evidence.set(resource, this.#evidenceOf(resource));
      const blame = this.#blameOf(row, worker, evidence.get(resource)!, atFault.has(worker.id));
      const failure = { shard, worker, activationMs: this.#activationsMs.get(shard) ?? 0 };
      if (blame === 'release') atFault.set(worker.id, failure);
      if (
        blame === 'release' ||
        blame === 'worker' ||
        (blame === 'undecided' && this.#experiments.begin(failure))
      )
        mayLeave.add(shard);
    }
    this.mayLeave = mayLeave;
    return [...atFault.values()]
      .filter(({ worker }) => this.#damps && !hasFailingHandlers(worker))
      .map((failure) => this.#backOff(failure, nowMs));
  }

  get #damps(): boolean {
    return policyInForce(this.#state.policy).dampForMs > 0;
  }

  #blameOf(row: AssignmentRow, owner: BrokerRow, evidence: Evidence, isProven: boolean): Blame {
    const failedOn = (row.failed?.on ?? []).filter((id) => isServing(this.#state.brokers.get(id)));
    const hasOthers = (ids: ReadonlySet<string>, than = [owner.id]): boolean =>
      ids.size > than.filter((id) => ids.has(id)).length;
    return blameFor({
      kind: 'handler',
      isUntried: owner.untried === true && suitsTrial(row, this.#state.brokers),
      // Without damping, nothing would record the outcome of an experiment.
      isOwnerAtFault: isProven || hasFailingHandlers(owner) || !this.#damps,
      failedOn: failedOn.length,
      hasHealthyWorker: hasOthers(evidence.healthy, failedOn),
      othersFail: hasOthers(evidence.owners) && !hasOthers(evidence.serving),
    });
  }

  /** A try that hangs costs much more than one that throws, so the pause after it is at least twice as long as the try. */
  #backOff({ worker, activationMs }: Experiment, nowMs: number): CommandOf<'judgeWorker'> {
    const { id: broker, incarnation } = worker;
    const { downsAtMs = [nowMs] } = countDown(worker, nowMs, this.#state.policy);
    const forMs = backOffMs(Math.max(TIMES.firstBackOffMs, 2 * activationMs), downsAtMs.length - 1);
    return {
      type: 'judgeWorker',
      broker,
      incarnation,
      verdict: 'fails',
      ...(hasFeature(this.#state, 'backOff') && { forMs }),
    };
  }

  #timeActivations(unserved: readonly Unserved[], nowMs: number): void {
    const before = this.#activationsMs;
    this.#activationsMs = new Map();
    for (const { shard, cause, sinceMs } of unserved) {
      const tookMs = cause === 'activating' ? nowMs - sinceMs : before.get(shard);
      if (tookMs !== undefined) this.#activationsMs.set(shard, tookMs);
    }
  }

  #remember(failing: readonly AssignmentRow[], nowMs: number): void {
    for (const [key, atMs] of this.#failedAtMs)
      if (nowMs - atMs > TIMES.recoveringMs) this.#failedAtMs.delete(key);
    for (const row of failing)
      if (!hasFailedElsewhere(row))
        this.#failedAtMs.set(`${splitShard(row.shard).resource} ${row.leader}`, nowMs);
  }

  #evidenceOf(resource: string): Evidence {
    const evidence: Evidence = { owners: new Set(), serving: new Set(), healthy: new Set() };
    for (const worker of workersOf(this.#state, resource).filter(isServing)) {
      const rows = rowsWithCopyOn(this.#state, worker.id).filter(
        ({ shard, leader, parked }) =>
          leader === worker.id && parked === undefined && shard.startsWith(`${resource}/`),
      );
      const serves =
        isHeard(this.#heard, worker) && rows.some((row) => outcomeOf(this.#heard, row, worker) === 'works');
      const isIdle = rows.length === 0 && isLive(worker) && isSound(worker);
      const fails = (): boolean =>
        this.#failedAtMs.has(`${resource} ${worker.id}`) ||
        rows.some((row) => outcomeOf(this.#heard, row, worker) === 'fails' && !hasFailedElsewhere(row));
      if (rows.length > 0) evidence.owners.add(worker.id);
      if (serves) evidence.serving.add(worker.id);
      if (isIdle || (serves && !fails())) evidence.healthy.add(worker.id);
    }
    return evidence;
  }
}

function hasFailedElsewhere({ failed, leader }: AssignmentRow): boolean {
  return failed?.on.some((id) => id !== leader) === true;
}
