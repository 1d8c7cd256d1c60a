import { EvenkeelError } from '../../errors.ts';
import { groupBy, nameOf, without } from '../model.ts';
import type { Move, Step } from '../steps.ts';
import { brokersText, listed } from '../words.ts';
import { isDown, originIn, type Cluster } from './cluster.ts';
import type { Context, Outcome } from './context.ts';
import { causesOf, changeText, standingOf, whyNotCancel, whyNotStart, type Standing } from './standing.ts';
import { StepWatch } from './watch.ts';

/** A broker may learn of a change a moment late, so a surprise counts only once it has been seen this often in a row. */
const LOOKS_TO_BELIEVE = 3;

/** Brings the partitions of one step to their targets. It decides again at each look, so a failed call can be repeated. */
export class StepRun {
  readonly #step: Step;
  readonly #context: Context;
  /** The moves that this run has started, or seen in flight. */
  readonly #started = new Set<Move>();
  #surprises = 0;
  /** The live brokers when the throttle was last set. One that returns needs its rate. */
  #throttledOn: string | null = null;
  readonly #watch: StepWatch;

  constructor(step: Step, context: Context) {
    this.#step = step;
    this.#context = context;
    this.#watch = new StepWatch(step, context);
  }

  /**
   * Acts on one look at the cluster. Returns whether every partition has arrived or is skipped.
   * @throws EvenkeelError `stale`, `conflict` or `deadline_exceeded` if the run must stop
   */
  async advance(cluster: Cluster): Promise<boolean> {
    const context = this.#context;
    const open = this.#step.moves.filter((move) => !context.outcomes.has(move));
    const by = groupBy(open, (move) => this.#standingOf(move, cluster));
    const of = (standing: Standing): Move[] => by.get(standing) ?? [];
    const moving = of('moving');
    for (const move of moving) this.#started.add(move);
    for (const move of of('done')) this.#end(move, this.#started.has(move) ? 'moved' : 'found');
    for (const move of of('gone')) {
      context.noteOnce(`topic ${move.topic} was deleted or created again, so the run skips it`);
      this.#end(move, 'gone');
    }
    const isClear = this.#judgeChanged(of('changed'), cluster);
    const waiting = [...of('opposite'), ...of('pending')];
    if (isClear && waiting.length + moving.length === 0) return true;

    const obstacles = isClear ? this.#obstaclesTo(waiting, cluster) : [];
    const ready =
      isClear && obstacles.length === 0 ? waiting.filter((move) => !context.outcomes.has(move)) : [];
    const opposite = ready.filter((move) => cluster.moving.has(nameOf(move)));
    if (opposite.length > 0) {
      context.noteOnce(`cancelling what moves the other way: ${listed(opposite.map(nameOf))}`);
      await context.admin.cancel(opposite);
    } else await this.#start(ready, moving, cluster);
    if (ready.length === 0) await this.#watch.look(moving, obstacles, cluster);
    return false;
  }

  /** A move that is back at its start was cancelled by somebody, and starting it again would overrule them. */
  #standingOf(move: Move, cluster: Cluster): Standing {
    const standing = standingOf(move, cluster, this.#context.plan);
    return standing === 'pending' && this.#started.has(move) ? 'changed' : standing;
  }

  #end(move: Move, outcome: Outcome): void {
    const { outcomes, meter } = this.#context;
    outcomes.set(move, outcome);
    if (outcome === 'moved' || outcome === 'found') meter.arrived(move);
    else meter.skipped(move);
  }

  /** Returns whether the step may go on. Before it stops the run, it lets its moves in flight end. */
  #judgeChanged(changed: readonly Move[], cluster: Cluster): boolean {
    const { options, noteOnce } = this.#context;
    this.#surprises = changed.length === 0 ? 0 : this.#surprises + 1;
    if (changed.length === 0) return true;
    // An election changes no replica, so the plan has lost nothing.
    const skips = this.#step.kind === 'election';
    if (this.#surprises < LOOKS_TO_BELIEVE && !skips) return false;
    const [first, ...others] = changed;
    const more = others.length === 0 ? '' : `. These differ too: ${listed(others.map(nameOf))}`;
    const text = `somebody has changed or cancelled a partition: ${changeText(first!, cluster)}${more}`;
    if (skips || options.keepGoing === true) {
      for (const move of changed) this.#end(move, 'changed');
      if (!skips) noteOnce(`${text}. The run skips them`);
      return true;
    }
    if (this.#hasMovesInFlight(cluster)) {
      noteOnce(`${text}. The run will stop once its moves in flight have ended`);
      return false;
    }
    throw new EvenkeelError(
      'stale',
      `${text}. Make a new plan from the present state, or add --keep-going to leave such partitions as they are`,
      { partitions: changed.map(nameOf) },
    );
  }

  #hasMovesInFlight(cluster: Cluster): boolean {
    return this.#step.moves.some((move) => standingOf(move, cluster, this.#context.plan) === 'moving');
  }

  /** Returns what keeps the moves from starting. */
  #obstaclesTo(waiting: readonly Move[], cluster: Cluster): string[] {
    const { options, hasBegun, noteOnce } = this.#context;
    const why = (move: Move): string | null =>
      (cluster.moving.has(nameOf(move)) ? whyNotCancel(move, cluster) : null) ?? whyNotStart(move, cluster);
    const causes = causesOf(waiting, why);
    if (options.keepGoing === true) {
      for (const cause of causes.splice(0)) noteOnce(`skipping partitions, because ${cause}`);
      for (const move of waiting) if (why(move) !== null) this.#end(move, 'blocked');
    }
    const own = new Set(this.#step.moves.map(nameOf));
    const others = [...cluster.moving.keys()].filter((name) => !own.has(name));
    const isBehindOthers = waiting.length > 0 && others.length > 0 && options.additional !== true;
    const advice =
      causes.length > 0 ? 'add --keep-going to skip these partitions' : 'add --additional to run beside it';
    if (isBehindOthers) causes.push(`another reassignment is in flight (${listed(others)})`);
    if (causes.length === 0 || hasBegun || this.#hasMovesInFlight(cluster)) return causes;
    throw new EvenkeelError(
      'conflict',
      `step ${this.#step.name} cannot start: ${causes.join('; ')}. Run it again once that is over, or ${advice}`,
    );
  }

  /** Starts the pending moves, and brings the throttle of those in flight up to date. */
  async #start(pending: readonly Move[], moving: readonly Move[], cluster: Cluster): Promise<void> {
    const context = this.#context;
    const { admin, throttles, options, plan } = context;
    const live = [...(cluster.brokers?.keys() ?? [])].sort((a, b) => a - b).join();
    if (pending.length === 0 && (moving.length === 0 || this.#throttledOn === live)) return;
    const moves = [...moving, ...pending];
    const throttleBytes = this.#needsThrottle(moves, cluster)
      ? (options.throttleBytes ?? plan.throttleBytes)
      : null;
    if (pending.length > 0 || this.#throttledOn === null) {
      const isRejoined = pending.length === 0;
      context.tell({ type: 'step', step: this.#step, isRejoined, partitions: moves.length, throttleBytes });
    }
    context.hasBegun = true;
    await throttles.adopt(moving, cluster);
    const throttling = throttleBytes === null ? null : await throttles.apply(moves, cluster, throttleBytes);
    if (throttling !== null && throttling.foreign.length > 0) {
      context.noteOnce(
        `somebody else has set a replication throttle on ${brokersText(throttling.foreign)}. That rate stays in force there`,
      );
    }
    const withThrottle = throttling?.needsExecute === true;
    if (withThrottle || pending.length > 0) {
      context.isInFlight = true;
      await admin.execute(withThrottle ? moves : pending, {
        isAdditional: cluster.moving.size > 0,
        throttleBytes: withThrottle ? throttleBytes : null,
      });
    }
    for (const move of pending) this.#started.add(move);
    this.#throttledOn = live;
  }

  /** Partitions that lack a replica are repaired at full speed, unless the broker has come back. */
  #needsThrottle(moves: readonly Move[], cluster: Cluster): boolean {
    const lacksReplica = ({ from }: Move): boolean =>
      cluster.brokers === null || from.some((id) => isDown(cluster, id));
    if (this.#step.kind === 'restore' && moves.some(lacksReplica)) return false;
    return moves.some((move) => without(move.to, originIn(cluster, move)).length > 0);
  }
}
