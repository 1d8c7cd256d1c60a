import { worksOn } from '../../../placement/model/broker/workers.ts';
import {
  isServing,
  policyInForce,
  releaseOf,
  type Broker,
  type WorkerTraffic,
} from '../../../placement/model/index.ts';
import {
  failingReleases,
  newerReleases,
  TIMES,
  type ServiceRelease,
} from '../../../placement/service/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { StateView } from '../../state/index.ts';

/** The damping is renewed while the halt lasts, and ends with it. Its reason is stored format. */
const DAMPING = {
  mode: 'damping',
  forMs: 3_600_000,
  reason: 'the rollout of its release is halted',
} as const;

/** The rollouts that are halted. Their new workers do not become ready, and other releases are preferred to them. */
export class Halts {
  readonly #state: StateView;
  readonly #hasCountedAtMs: number;
  #halted: readonly ServiceRelease[] = [];
  /** The rollouts that were under way when this term began, until their requests are counted. */
  #uncounted: readonly ServiceRelease[];

  constructor(state: StateView, nowMs: number) {
    this.#state = state;
    this.#hasCountedAtMs = nowMs + TIMES.countingMs;
    this.#uncounted = newerReleases(state.brokers.values());
  }

  has(worker: Broker): boolean {
    return runsAny(worker, this.#halted) || runsAny(worker, this.#uncounted);
  }

  /** Returns the entries that begin and end the damping of halted workers. */
  judge(traffic: readonly WorkerTraffic[], nowMs: number): CommandOf<'setMode'>[] {
    const { brokers, copies, policy } = this.#state;
    if (nowMs >= this.#hasCountedAtMs) this.#uncounted = [];
    this.#halted = failingReleases(brokers.values(), traffic).filter(({ isHalted }) => isHalted);
    return [...brokers.values()].flatMap((worker): CommandOf<'setMode'>[] => {
      const entry = { type: 'setMode', broker: worker.id, ...DAMPING } as const;
      if (worker.damping?.reason === DAMPING.reason)
        return this.has(worker) ? [] : [{ ...entry, forMs: null, reason: '' }];
      if (worker.damping !== undefined || !isServing(worker) || !runsAny(worker, this.#halted)) return [];
      // The requests of a single shard may fail in every release. Further shards will tell.
      return copies.get(worker.id) === 1 || policyInForce(policy).dampForMs === 0 ? [] : [entry];
    });
  }
}

function runsAny(worker: Broker, releases: readonly ServiceRelease[]): boolean {
  return releases.some(
    ({ resource, release }) => release === releaseOf(worker) && worksOn(worker.labels, resource),
  );
}
