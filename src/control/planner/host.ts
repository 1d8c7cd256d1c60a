import type { AimRow, Step } from '../../../placement/model/index.ts';
import { Cluster } from '../../../placement/walk/index.ts';
import type { StateView } from '../../state/index.ts';
import {
  CALLS,
  newPlanning,
  type CallName,
  type Calls,
  type InputOf,
  type ResultOf,
  type Writes,
} from './calls.ts';
import { takeSnapshot, type PlanInput } from './input.ts';
import { STEPS_PER_MESSAGE } from './messages.ts';
import type { PlanSummary } from './plan-summary.ts';

/** A plan whose steps are read in slices, because there may be a million steps. */
export interface OpenPlan {
  readonly summary: PlanSummary;
  /**
   * The steps in order, at most 250 in a slice. They can be read once. Rejects if the host stops or makes another
   * plan before all are read.
   */
  readonly slices: AsyncIterable<readonly Step[]>;
  /** The aims of `summary.decided`, in slices like the steps. */
  readonly aims: AsyncIterable<readonly AimRow[]>;
  /** Call it once nothing more is read. The host may keep other work waiting until then. */
  readonly close?: () => void;
}

export type AnswerOf<Name extends CallName> = Name extends 'plan' | 'layOut' ? OpenPlan : ResultOf<Name>;

/**
 * Makes plans: on this thread (`InlinePlanner`), in one worker thread (`WorkerPlanner`), or in several worker
 * threads (`SplitPlanner`).
 */
export interface PlannerHost {
  /** Makes the host follow the state. Call it when a leader term starts. */
  start(): void;
  /** Answers from the state and the input, both read at the same moment after the call. Rejects if the host stops first. */
  call<Name extends CallName>(name: Name, input: () => InputOf<Name>): Promise<AnswerOf<Name>>;
  /** Stops following the state, and rejects the open calls. Call it when the leader term ends. */
  stop(): void;
  /** Stops the host, and waits for its threads to end. Call it when the node stops. */
  close(): Promise<void>;
}

/** Makes plans on the calling thread: for the simulator, for tests, and if no worker thread survives. */
export class InlinePlanner implements PlannerHost {
  readonly #state: StateView;
  readonly #calls: Calls;
  #planning = newPlanning(new Cluster());

  constructor(state: StateView, calls: Calls = CALLS) {
    this.#state = state;
    this.#calls = calls;
  }

  start(): void {
    this.#planning = newPlanning(this.#planning.cluster);
  }

  async call<Name extends CallName>(name: Name, input: () => InputOf<Name>): Promise<AnswerOf<Name>> {
    const given = input();
    if (name === 'findings') return this.#calls[name](this.#planning, given) as AnswerOf<Name>;
    const snapshot = takeSnapshot(this.#state, (given as PlanInput).nowMs);
    const isWrite = name === 'plan' || name === 'layOut';
    if (isWrite) this.#planning.cluster.follow(snapshot);
    const planning = isWrite ? this.#planning : newPlanning(new Cluster(snapshot));
    const result = this.#calls[name](planning, given);
    return (isWrite ? openPlan(result as Writes) : result) as AnswerOf<Name>;
  }

  stop(): void {}

  async close(): Promise<void> {}
}

function openPlan({ summary, steps, aims }: Writes): OpenPlan {
  return { summary, slices: sliceRows(steps), aims: sliceRows(aims) };
}

async function* sliceRows<Row>(rows: readonly Row[]): AsyncGenerator<readonly Row[], void> {
  for (let at = 0; at < rows.length; at += STEPS_PER_MESSAGE) yield rows.slice(at, at + STEPS_PER_MESSAGE);
}
