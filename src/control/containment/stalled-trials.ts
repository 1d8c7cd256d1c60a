import { namedResources } from '../../../placement/model/broker/workers.ts';
import { isServing, releaseOf } from '../../../placement/model/index.ts';
import type { CommandOf } from '../../command/index.ts';
import { rowsWithCopyOn, type BrokerRow, type StateView } from '../../state/index.ts';

/** A release that has got no shard for this long counts as tried, ms. */
const STALLED_MS = 30_000;

/** Finds the releases that cannot be tried, as when their workers are cordoned or every shard is parked. No rollout should hang on that. */
export class StalledTrials {
  readonly #state: StateView;
  /** By release of a service: since when none of its untried workers has had a shard, or been damped; cluster time in ms. */
  #sinceMs = new Map<string, number>();

  constructor(state: StateView) {
    this.#state = state;
  }

  verdicts(nowMs: number): CommandOf<'judgeWorker'>[] {
    const untried = [...this.#state.brokers.values()].filter((row) => row.untried === true && isServing(row));
    const onTrial = new Set(untried.filter((row) => this.#isOnTrial(row)).map(trialOf));
    const stalled = new Map(
      untried.filter((row) => !onTrial.has(trialOf(row))).map((row) => [trialOf(row), row]),
    );
    this.#sinceMs = new Map([...stalled.keys()].map((trial) => [trial, this.#sinceMs.get(trial) ?? nowMs]));
    return [...stalled]
      .filter(([trial]) => nowMs - this.#sinceMs.get(trial)! >= STALLED_MS)
      .map(([, { id, incarnation }]) => ({ type: 'judgeWorker', broker: id, incarnation, verdict: 'works' }));
  }

  #isOnTrial({ id, damping }: BrokerRow): boolean {
    return (
      damping !== undefined || rowsWithCopyOn(this.#state, id).some(({ parked }) => parked === undefined)
    );
  }
}

/** Two services may give their releases the same name. */
function trialOf(worker: BrokerRow): string {
  return JSON.stringify([releaseOf(worker), namedResources(worker.labels)]);
}
