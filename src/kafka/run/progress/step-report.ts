import { EvenkeelError } from '../../../errors.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { exactDuration } from '../../../platform/text/durations.ts';
import type { LogDirs } from '../../input/log-dirs.ts';
import { nameOf, without } from '../../model.ts';
import type { Move, Step } from '../../steps.ts';
import { brokersText } from '../../words.ts';
import type { Context } from '../context.ts';
import type { Lag } from './byte-meter.ts';
import { describeCauses } from '../partition-progress.ts';
import type { Cluster } from '../polls/cluster.ts';
import { timeOf, type Patience } from '../polls/streak.ts';

/** For how long measurements must show no gain before a copy counts as slow. A throttled replica fetches in bursts. */
const TO_STALL: Patience = { ms: 120_000, polls: 3 };

const IF_DOWN = '. Start the broker. If it is lost, use --cancel, and make a new plan that removes it';

/** What one full or quick poll knows about a waiting step. */
export interface StepState {
  readonly cluster: Cluster;
  /** The moves that were in flight at the last full poll, or were started after it. */
  readonly moving: readonly Move[];
  /** The moves among `moving` that the last quick poll has seen in flight. Default: all. */
  readonly inFlight?: readonly Move[];
  /** How many of the step's partitions have not arrived. */
  readonly open: number;
  /** Whether some moves wait for another reassignment. */
  readonly isBehindOthers: boolean;
  /** What blocks moves, with one line for each cause. */
  readonly faults: readonly string[];
  /**
   * The sizes on the brokers' disks. The field is absent if this poll has not asked for them, and `null` if
   * Kafka gave none.
   */
  readonly logDirs?: LogDirs | null | undefined;
}

/**
 * Shows the progress of a step, names what the step waits for, and stops the run if the step stalls for too
 * long.
 */
export class StepReport {
  readonly #step: Step;
  readonly #context: Context;
  /** A fingerprint of the open partitions and the faults, and since when it has been the same. */
  #situation = { text: '', sinceMs: 0 };
  /** The recent measurements of the bytes left to copy, since `#situation` last changed. */
  #samples: { readonly atMs: number; readonly left: number }[] = [];
  #logDirs: LogDirs | null = null;
  #lags: readonly Lag[] = [];
  /**
   * The message about a rate that producers use up, while they do. It keeps its first figures, so that it is
   * shown only once.
   */
  #shortage: string | null = null;
  /** The bytes that the new replicas of other reassignments had at the last measurement, or `null` before the first. */
  #copiedByOthers: number | null = null;
  #told = { progress: '', waits: '' };

  constructor(step: Step, context: Context) {
    this.#step = step;
    this.#context = context;
  }

  /**
   * Reports the progress and the obstacles that a poll shows.
   * @throws EvenkeelError `deadline_exceeded` if the step has stalled
   */
  update({
    cluster,
    moving,
    inFlight = moving,
    open,
    isBehindOthers,
    faults: known,
    logDirs,
  }: StepState): void {
    const { clock, options, tell } = this.#context;
    const nowMs = clock.now();
    if (logDirs !== undefined) this.#logDirs = logDirs;
    const faults = [...known, ...describeCauses(moving, (move) => whyDiskFails(move, this.#logDirs))];
    const situation = [open, ...faults].join();
    const waitsForCopies = isBehindOthers && moving.length === 0 && cluster.moving.size > 0;
    if (
      situation !== this.#situation.text ||
      (waitsForCopies && logDirs && this.#haveOthersCopied(cluster, logDirs))
    ) {
      this.#situation = { text: situation, sinceMs: nowMs };
      this.#samples = [];
    }
    if (logDirs && moving.length > 0) {
      this.#measure(moving, inFlight, logDirs, nowMs);
      this.#checkTraffic(moving, cluster);
    }
    if (moving.length > 0) this.#showProgress(this.#step.moves.length - open);

    const slow =
      moving.length === 0 ? '' : (this.#shortage ?? (this.#isSlow() ? slowText(moving, this.#lags) : ''));
    const text = faults.join('; ') || slow;
    const advice = / down \(/.test(text) ? IF_DOWN : '';
    if (text !== '' && text !== this.#told.waits)
      tell({ type: 'note', text: `step ${this.#step.name} waits: ${text}${advice}` });
    this.#told.waits = text;

    // A step stalls only with a named cause. Without sizes, a long copy could not be told from a stall.
    const isStalled =
      text !== '' && nowMs - this.#situation.sinceMs >= options.stallTimeoutMs && !this.#hasGained(nowMs);
    // Only a fresh measurement can show that the other reassignment has stalled too.
    const awaitsSizes = waitsForCopies && logDirs === undefined;
    if (!isStalled || awaitsSizes) return;
    const left = this.#samples.at(-1)?.left ?? 0;
    throw new EvenkeelError(
      'deadline_exceeded',
      `step ${this.#step.name} has got no further for ${exactDuration(options.stallTimeoutMs)}${left === 0 ? '' : `, with ${bytesText(left)} left to copy`}: ${text}${advice}`,
    );
  }

  /** Whether the reassignments in flight have copied anything since the last measurement. */
  #haveOthersCopied({ moving }: Cluster, logDirs: LogDirs): boolean {
    const before = this.#copiedByOthers;
    this.#copiedByOthers = 0;
    for (const [name, { origin, target }] of moving)
      for (const id of without(target, origin))
        this.#copiedByOthers += logDirs.replicas.get(id)?.get(name) ?? 0;
    return this.#copiedByOthers !== before;
  }

  /**
   * Records the bytes left to copy. Finished moves are left out, since their new records are not part of the
   * copy.
   */
  #measure(moving: readonly Move[], inFlight: readonly Move[], logDirs: LogDirs, nowMs: number): void {
    const { meter, options } = this.#context;
    const open = new Set(inFlight);
    for (const move of moving) if (!open.has(move)) meter.arrived(move);
    this.#lags = meter.measure(inFlight, logDirs);
    meter.sample(nowMs);
    this.#samples.push({ atMs: nowMs, left: this.#lags.reduce((total, lag) => total + lag.bytes, 0) });
    while (this.#samples.length > TO_STALL.polls && this.#samples[1]!.atMs <= nowMs - options.stallTimeoutMs)
      this.#samples.shift();
  }

  #checkTraffic(moving: readonly Move[], cluster: Cluster): void {
    const { traffic, throttles } = this.#context;
    const { limits, repairs } = throttles.compare(moving, cluster);
    const shortage = traffic.shortage(
      moving.filter((move) => !repairs.includes(move)),
      limits,
      cluster,
    );
    this.#shortage = shortage && (this.#shortage ?? shortage);
  }

  #showProgress(arrived: number): void {
    const { progress } = this.#context.meter;
    const text = JSON.stringify([arrived, progress]);
    if (text !== this.#told.progress)
      this.#context.tell({ type: 'progress', step: this.#step, arrived, ...progress });
    this.#told.progress = text;
  }

  /** Whether none of the latest measurements has shown a gain. */
  #isSlow(): boolean {
    const { admin, options } = this.#context;
    const samples = this.#samples;
    const fromMs =
      (samples.at(-1)?.atMs ?? 0) - Math.min(timeOf(TO_STALL, admin), options.stallTimeoutMs / 2);
    const first = samples.findLastIndex(
      ({ atMs }, at) => atMs <= fromMs && at <= samples.length - TO_STALL.polls,
    );
    const latest = samples.slice(first);
    return (
      this.#logDirs !== null &&
      first >= 0 &&
      latest.every(({ left }, at) => left >= (latest[at - 1]?.left ?? 0))
    );
  }

  /**
   * Whether fewer bytes are left than at one of a few earlier measurements. The lowest figure ever is not
   * used, since a copy may fall behind or restart, and then catch up.
   */
  #hasGained(nowMs: number): boolean {
    const { stallTimeoutMs } = this.#context.options;
    const samples = this.#samples;
    const halfway = samples.findLast(({ atMs }) => atMs <= nowMs - stallTimeoutMs / 2);
    return [samples[0], halfway, samples.at(-2)].some(
      (earlier) => earlier !== undefined && earlier.left > samples.at(-1)!.left,
    );
  }
}

function whyDiskFails({ from, to }: Move, logDirs: LogDirs | null): string | null {
  const broker = without(to, from).find((id) => logDirs?.failed.has(id));
  return broker === undefined ? null : `a log directory of broker ${broker} has failed`;
}

function slowText(moving: readonly Move[], [furthest]: readonly Lag[]): string {
  if (furthest !== undefined)
    return `broker ${furthest.broker} is not catching up with ${nameOf(furthest.move)}. If producers write faster than the throttle allows, raise --throttle, and any lower rate that others have set`;
  const why = ({ from, to }: Move): string => {
    const gained = without(to, from);
    return gained.length === 0
      ? 'Kafka has not ended the move'
      : `the copy to ${brokersText(gained)} has not ended`;
  };
  return describeCauses(moving, why).join('; ');
}
