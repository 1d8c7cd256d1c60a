import { EvenkeelError } from '../../errors.ts';
import { bytesText } from '../../platform/text/byte-sizes.ts';
import { exactDuration } from '../../platform/text/durations.ts';
import type { LogDirs } from '../input/log-dirs.ts';
import { nameOf, without } from '../model.ts';
import { topicsOf, type Move, type Step } from '../steps.ts';
import { brokersText } from '../words.ts';
import type { Cluster } from './cluster.ts';
import type { Context } from './context.ts';
import type { Lag } from './progress.ts';
import { causesOf, whyNotEnd } from './standing.ts';

/** A throttled replica fetches in bursts, so a few looks without a gain are no stall yet. */
const LOOKS_TO_STALL = 4;

/** Shows the progress of a step, names what it waits for, and stops it if it gets no further for too long. */
export class StepWatch {
  readonly #step: Step;
  readonly #context: Context;
  /** The least work that was ever left, and when and how many looks ago that was. */
  #best: { partitions: number; bytes: number; atMs: number; looks: number };
  #told = '';

  constructor(step: Step, context: Context) {
    this.#step = step;
    this.#context = context;
    this.#best = { partitions: Infinity, bytes: Infinity, atMs: context.clock.now(), looks: 0 };
  }

  /**
   * @param obstacles what keeps other moves of the step from starting
   * @throws EvenkeelError `deadline_exceeded`
   */
  async look(moving: readonly Move[], obstacles: readonly string[], cluster: Cluster): Promise<void> {
    const { admin, meter, clock, outcomes, options, tell } = this.#context;
    const step = this.#step;
    const logDirs = moving.length === 0 ? null : await admin.logDirs(topicsOf(moving));
    const lags = logDirs === null ? [] : meter.measure(moving, logDirs);
    const partitions = step.moves.filter((move) => !outcomes.has(move)).length;
    const bytes = logDirs === null ? Infinity : lags.reduce((total, lag) => total + lag.bytes, 0);
    const nowMs = clock.now();
    if (moving.length > 0)
      tell({ type: 'progress', step, arrived: step.moves.length - partitions, ...meter.progress(nowMs) });
    if (partitions < this.#best.partitions || bytes < this.#best.bytes)
      this.#best = { partitions, bytes, atMs: nowMs, looks: 0 };

    const faults = [
      ...obstacles,
      ...causesOf(moving, (move) => whyNotEnd(move, cluster) ?? whyDiskFails(move, logDirs)),
    ];
    const isSlow = ++this.#best.looks > LOOKS_TO_STALL && moving.length > 0;
    const text = faults.length === 0 && isSlow ? slowText(moving, lags) : faults.join('; ');
    if (text !== '' && text !== this.#told) tell({ type: 'note', text: `step ${step.name} waits: ${text}` });
    this.#told = text;

    // Without sizes, a long copy looks like a stall.
    const isStalled = faults.length > 0 || (isSlow && logDirs !== null);
    if (!isStalled || nowMs - this.#best.atMs < options.stallTimeoutMs) return;
    const left = lags.length === 0 ? '' : `, with ${bytesText(bytes)} left to copy`;
    throw new EvenkeelError(
      'deadline_exceeded',
      `step ${step.name} has got no further for ${exactDuration(options.stallTimeoutMs)}${left}: ${text}`,
    );
  }
}

function whyDiskFails({ from, to }: Move, logDirs: LogDirs | null): string | null {
  const broker = without(to, from).find((id) => logDirs?.failed.has(id));
  return broker === undefined ? null : `a log directory of broker ${broker} has failed`;
}

function slowText(moving: readonly Move[], [furthest]: readonly Lag[]): string {
  if (furthest !== undefined)
    return `broker ${furthest.broker} is not catching up with ${nameOf(furthest.move)}. If producers write faster than the throttle allows, run again with a higher --throttle`;
  const why = ({ from, to }: Move): string => {
    const gained = without(to, from);
    return gained.length === 0
      ? 'Kafka has not ended the move'
      : `the copy to ${brokersText(gained)} has not ended`;
  };
  return causesOf(moving, why).join('; ');
}
