import { isFailing, isServing } from '../../../placement/model/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import { isHeard, outcomeOf, type Heard } from './heard.ts';
import { TIMES } from '../../../placement/service/index.ts';

/** One failing shard that moves, to tell whether the fault is its worker's or its own. */
export interface Experiment {
  readonly shard: string;
  /** On which it has failed. */
  readonly worker: BrokerRow;
  /** How long its activation has taken there, ms. */
  readonly activationMs: number;
}

/** The experiments under way: at most one for each worker. */
export class Experiments {
  readonly #heard: Heard;
  readonly #state: StateView;
  readonly #byWorker = new Map<string, Experiment & { worksSinceMs: number }>();

  constructor(heard: Heard, state: StateView) {
    this.#heard = heard;
    this.#state = state;
  }

  /** Begins an experiment, unless the worker has one. Returns whether this shard is the one to move. */
  begin(experiment: Experiment): boolean {
    const { worker, shard } = experiment;
    if (!this.#byWorker.has(worker.id))
      this.#byWorker.set(worker.id, { ...experiment, worksSinceMs: Infinity });
    return this.#byWorker.get(worker.id)?.shard === shard;
  }

  /** Ends those that have an outcome, or whose shard has not moved. Returns those whose shard works elsewhere. */
  conclude(nowMs: number): Experiment[] {
    const { assignments, brokers } = this.#state;
    const proofs: Experiment[] = [];
    for (const [id, experiment] of this.#byWorker) {
      const [row, worker] = [assignments.get(experiment.shard), brokers.get(id)];
      const owner = row && brokers.get(row.leader);
      const isSameWorker = worker?.incarnation === experiment.worker.incarnation && isServing(worker);
      if (!isSameWorker || row === undefined || owner === undefined || row.parked !== undefined) {
        this.#byWorker.delete(id);
      } else if (owner.id === id || isFailing(row)) {
        if (row.move === null) this.#byWorker.delete(id);
      } else {
        const works = outcomeOf(this.#heard, row, owner) === 'works' && isHeard(this.#heard, owner);
        experiment.worksSinceMs = works ? Math.min(experiment.worksSinceMs, nowMs) : Infinity;
        if (nowMs - experiment.worksSinceMs < TIMES.experimentMs + this.#heard.liveness.heartbeatDelayMs)
          continue;
        this.#byWorker.delete(id);
        proofs.push({ ...experiment, worker });
      }
    }
    return proofs;
  }
}
