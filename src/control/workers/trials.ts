import { namedResources } from '../../../placement/model/broker/workers.ts';
import { isFailing, isServing, releaseOf, splitShard } from '../../../placement/model/index.ts';
import { suitsTrial, TIMES } from '../../../placement/service/index.ts';
import type { CommandOf } from '../../command/index.ts';
import { rowsWithCopyOn, type BrokerRow, type StateView } from '../../state/index.ts';
import { isHeard, type Heard } from './heard.ts';
import { hasShard } from './service-rows.ts';

/** Why a trial ends without the worker's report, and how long that must have been true, ms. */
const WAIT_MS = {
  /** No shard works in the old release. A short outage must not let a broken release in. */
  nothingToTry: TIMES.nothingToTryMs,
  /** It serves every resource that the old release serves. A failure or a hang would have been reported by now. */
  servesTheRest: TIMES.verdictMs,
  /** It gets no shard, as when its workers are cordoned. */
  stalled: TIMES.stalledTrialMs,
} as const;

/** As a rule, a worker reports that its release has passed. This ends the trials that no worker can end. */
export class Trials {
  readonly #heard: Heard;
  readonly #state: StateView;
  /** By trial and reason to end it: since when that has been true; cluster time in ms. */
  #sinceMs = new Map<string, number>();

  constructor(heard: Heard, state: StateView) {
    this.#heard = heard;
    this.#state = state;
  }

  verdicts(nowMs: number): CommandOf<'judgeWorker'>[] {
    const before = this.#sinceMs;
    this.#sinceMs = new Map();
    return [...this.#trials()].flatMap(([trial, workers]) => {
      const reason = this.#reasonToEnd(workers);
      if (reason === null) return [];
      const sinceMs = before.get(trial + reason) ?? nowMs;
      this.#sinceMs.set(trial + reason, sinceMs);
      const { id: broker, incarnation } = workers[0]!;
      return nowMs - sinceMs < WAIT_MS[reason]
        ? []
        : [{ type: 'judgeWorker', broker, incarnation, verdict: 'works' }];
    });
  }

  /** The workers on trial, by service and release. Two services may give their releases the same name. */
  #trials(): Map<string, BrokerRow[]> {
    const trials = new Map<string, BrokerRow[]>();
    for (const worker of this.#state.brokers.values()) {
      if (worker.untried !== true || !isServing(worker)) continue;
      const trial = JSON.stringify([releaseOf(worker), namedResources(worker.labels)]);
      trials.set(trial, [...(trials.get(trial) ?? []), worker]);
    }
    return trials;
  }

  #reasonToEnd(workers: readonly BrokerRow[]): keyof typeof WAIT_MS | null {
    const resources = namedResources(workers[0]!.labels).map(({ resource }) => resource);
    const toTry = resources.filter((resource) =>
      hasShard(this.#state, resource, (row) => suitsTrial(row, this.#state.brokers)),
    );
    // An outage must not let in a release that has failed its trial.
    const hasFailed = workers.some(({ downsAtMs }) => downsAtMs !== undefined);
    if (toTry.length === 0) return hasFailed ? null : 'nothingToTry';
    const served = new Set(workers.flatMap((worker) => this.#servedBy(worker)));
    if (toTry.length < resources.length && toTry.every((resource) => served.has(resource)))
      return 'servesTheRest';
    return hasFailed || workers.some((worker) => this.#isOnTrial(worker)) ? null : 'stalled';
  }

  /** Returns the resource of each shard that the worker serves. */
  #servedBy(worker: BrokerRow): string[] {
    const hasTrouble = (this.#heard.ownerReports.of(worker)?.unserved.length ?? 0) > 0;
    if (hasTrouble || !isHeard(this.#heard, worker)) return [];
    return rowsWithCopyOn(this.#state, worker.id)
      .filter((row) => row.leader === worker.id && row.state === 'active' && !isFailing(row))
      .map(({ shard }) => splitShard(shard).resource);
  }

  #isOnTrial({ id, damping }: BrokerRow): boolean {
    return (
      damping !== undefined || rowsWithCopyOn(this.#state, id).some(({ parked }) => parked === undefined)
    );
  }
}
