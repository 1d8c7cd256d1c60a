import { EvenkeelError } from '../../errors.ts';
import { nameOf, without } from '../model.ts';
import type { Move, Step } from '../steps.ts';
import { listed } from '../words.ts';
import { originIn, type Cluster } from './polls/cluster.ts';
import type { Context, Outcome } from './context.ts';
import { CallFailure } from './call-failure.ts';
import { QuickPolls, type Waiting } from './polls/quick-poll.ts';
import {
  describeCauses,
  changeText,
  isRepair,
  assessProgress,
  whyNotCancel,
  whyNotEnd,
  whyNotStart,
  type PartitionProgress,
} from './partition-progress.ts';
import { Space } from './space.ts';
import { Streak, type Patience } from './polls/streak.ts';
import { Submitter } from './submitter.ts';
import { StepReport, type StepState } from './progress/step-report.ts';
import { hiddenRateText, takenText, turnsText } from './throttle/rate-text.ts';

/** For how long polls must show an unexpected change before it counts. A broker may learn of a change a moment late. */
const TO_BELIEVE: Patience = { ms: 15_000, polls: 3 };

/**
 * Brings the partitions of one step to their targets. It decides again at each full poll, so a failed call is
 * simply repeated.
 */
export class StepRun {
  readonly #step: Step;
  readonly #context: Context;
  readonly #report: StepReport;
  readonly #quickPolls: QuickPolls;
  readonly #submitter: Submitter;
  readonly #surprises: Streak;
  readonly #space: Space;
  /** What the step waits for. It is set while there is nothing to do until the cluster changes. */
  #waiting: (Waiting & StepState) | null = null;

  constructor(step: Step, context: Context) {
    this.#step = step;
    this.#context = context;
    this.#report = new StepReport(step, context);
    this.#quickPolls = new QuickPolls(context);
    this.#submitter = new Submitter(step, context);
    this.#surprises = new Streak(TO_BELIEVE, context);
    this.#space = new Space(context);
  }

  /**
   * Runs the step, and returns the poll in which every partition has arrived or is skipped. It acts only on
   * full polls, and takes one only after it has acted or a quick poll has found news.
   *
   * @param seen A fresh poll, if there is one.
   * @param topics The topics that a full poll must show. Default: all.
   * @throws EvenkeelError `stale`, `conflict`, `unavailable` or `deadline_exceeded` if the run must stop
   */
  async run(seen: Cluster | null, topics: readonly string[] | undefined): Promise<Cluster> {
    const { pace } = this.#context;
    for (let polls = 0; ; polls++) {
      const ended = await pace.retried(async (isFirstTry) => {
        const cluster =
          (polls === 0 && isFirstTry ? seen : null) ?? (await pace.timed(() => this.#poll(topics)));
        return cluster !== null && (await this.#advance(cluster)) ? cluster : null;
      });
      if (ended !== null) return ended;
      if (this.#waiting !== null) await pace.pauseWhileWaiting(polls);
      else await pace.pauseAfterPoll(this.#submitter.repeats + this.#surprises.polls - 1);
    }
  }

  /**
   * Takes a full poll. While the step waits it takes a quick poll first, and returns `null` if the quick poll finds no news.
   */
  async #poll(topics: readonly string[] | undefined): Promise<Cluster | null> {
    const waiting = this.#waiting;
    this.#waiting = null;
    const finding = waiting && (await this.#quickPolls.next(waiting));
    if (waiting === null || finding?.isNews !== false) {
      const { fullPolls, throttles } = this.#context;
      const wanted = throttles.needsAllTopics(fullPolls.last) ? undefined : topics;
      return fullPolls.poll(wanted, finding?.isNews ? finding.moving : undefined);
    }
    const { inFlight, logDirs } = finding;
    this.#submitter.sawInFlight(inFlight ?? []);
    this.#waiting = {
      ...waiting,
      ...(inFlight && { inFlight, open: inFlight.length + waiting.blocked.length }),
    };
    this.#report.update({ ...this.#waiting, logDirs });
    return null;
  }

  /** Acts on one poll of the cluster. Returns whether every partition has arrived or is skipped. */
  async #advance(cluster: Cluster): Promise<boolean> {
    const context = this.#context;
    const isOpen = (move: Move): boolean => !context.outcomes.has(move);
    const by = Map.groupBy(this.#step.moves.filter(isOpen), (move) => this.#progressOf(move, cluster));
    const of = (progress: PartitionProgress): Move[] => by.get(progress) ?? [];
    const moving = of('moving');
    this.#submitter.sawInFlight(moving);
    for (const move of of('done')) this.#end(move, this.#submitter.submitted.has(move) ? 'moved' : 'found');
    // The progress must count the bytes of the partitions that it calls arrived.
    if (of('done').length > 0 && moving.length > 0) context.meter.sample(context.clock.now());
    this.#judgeGone(of('gone'), cluster);
    const isClear = this.#judgeChanged(of('changed'), cluster);
    this.#judgeCordons(of('pending'), cluster);
    const unstarted = [...of('opposite'), ...of('pending')].filter(isOpen);
    if (isClear && unstarted.length + moving.length === 0) return true;

    const obstacles = isClear ? this.#obstaclesTo(unstarted, cluster) : [];
    // A cancellation comes first, and frees space.
    const mayCopy = isClear && obstacles.length === 0 && !of('opposite').some(isOpen);
    obstacles.push(...(await this.#fullBrokers(mayCopy ? unstarted.filter(isOpen) : [], cluster)));
    let ready = isClear && obstacles.length === 0 ? startable(unstarted.filter(isOpen), moving, cluster) : [];
    const copies = ready.filter((move) => !isRepair(move, cluster) && !cluster.moving.has(nameOf(move)));
    const taken = this.#whyTaken(copies, cluster);
    if (taken !== null) {
      // A waiting move gives up all its brokers, so two runs cannot block each other for ever. Repairs do
      // not wait.
      obstacles.push(taken);
      ready = ready.filter((move) => !copies.includes(move));
    }
    const opposite = ready.filter((move) => cluster.moving.has(nameOf(move)));
    if (opposite.length > 0) {
      await this.#submitter.cancel(opposite, cluster);
    } else if ((await this.#submitter.start(ready, moving, cluster)) === 'started') {
      this.#wait({
        cluster,
        moving,
        ready,
        obstacles,
        isBehindOthers: taken !== null || this.#othersInTheWay(unstarted, cluster).length > 0,
        isSure: isClear || this.#surprises.isLongEnough,
      });
    }
    return false;
  }

  /**
   * Reports what the step waits for. It switches from full polls to quick polls unless the cluster is expected to
   * change at once.
   */
  #wait(
    now: Pick<Waiting, 'cluster' | 'moving' | 'isBehindOthers'> & {
      ready: Move[];
      obstacles: string[];
      isSure: boolean;
    },
  ): void {
    const copying = now.ready.filter((move) => without(move.to, originIn(now.cluster, move)).length > 0);
    const flights = copying.map(
      (move) => [nameOf(move), { origin: originIn(now.cluster, move), target: move.to }] as const,
    );
    const cluster = { ...now.cluster, moving: new Map([...now.cluster.moving, ...flights]) };
    const moving = [...now.moving, ...copying];
    const active = new Set([...now.moving, ...now.ready]);
    const blocked = this.#step.moves.filter((move) => !this.#context.outcomes.has(move) && !active.has(move));
    const faults = [...now.obstacles, ...describeCauses(now.moving, (move) => whyNotEnd(move, cluster))];
    const waiting = {
      cluster,
      moving,
      blocked,
      faults,
      isBehindOthers: now.isBehindOthers,
      lacksSpace: this.#space.causes.length > 0,
      open: moving.length + blocked.length,
    };
    if (now.ready.length === 0) this.#report.update(waiting);
    if (now.isSure && (moving.length > 0 || now.obstacles.length > 0)) this.#waiting = waiting;
  }

  /**
   * Skips the moves whose topics are gone. A hidden topic raises a `CallFailure`, which is retried, because a
   * topic that is being deleted seems hidden for a moment.
   */
  #judgeGone(gone: readonly Move[], { hidden, unseen, moving }: Cluster): void {
    const { admin, options, noteOnce } = this.#context;
    for (const move of gone) {
      const { topic } = move;
      // A deleted topic has no move in flight, so an unlisted topic with such a move must be hidden.
      const isHidden = hidden.has(topic) || (unseen.has(topic) && moving.has(nameOf(move)));
      const why = `the brokers have topic ${topic}, but it is not listed. The user of --command-config must be allowed to describe it`;
      if (isHidden && (options.keepGoing !== true || moving.has(nameOf(move))))
        throw new CallFailure(admin.names.topics, why);
      const how = unseen.has(topic)
        ? 'was deleted, or may not be described by this user'
        : 'was deleted or created again';
      noteOnce(`${isHidden ? why : `topic ${topic} ${how}`}, so the run skips it`);
      this.#end(move, isHidden ? 'blocked' : 'gone');
    }
  }

  /**
   * Like `assessProgress`, but a started move that is back at its start counts as `changed`. Somebody has
   * cancelled it, and starting it again would overrule them.
   */
  #progressOf(move: Move, cluster: Cluster): PartitionProgress {
    const progress = assessProgress(move, cluster, this.#context.plan);
    return progress === 'pending' && this.#submitter.started.has(move) ? 'changed' : progress;
  }

  #end(move: Move, outcome: Outcome): void {
    const { outcomes, meter } = this.#context;
    outcomes.set(move, outcome);
    if (outcome === 'moved' || outcome === 'found') meter.arrived(move);
    else meter.skipped(move);
  }

  /**
   * Handles the partitions that somebody else has changed, and returns whether the step may go on. It stops
   * the run only after the step's moves in flight have ended.
   */
  #judgeChanged(changed: readonly Move[], cluster: Cluster): boolean {
    const { options, noteOnce } = this.#context;
    this.#surprises.see(changed.length > 0);
    if (changed.length === 0) return true;
    // An election step skips changed partitions. It moves no replica, so the rest of the plan does not depend
    // on it.
    const skips = this.#step.kind === 'election';
    if (!this.#surprises.isLongEnough && !skips) return false;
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

  /** Skips the moves that a cordon rules out. */
  #judgeCordons(pending: readonly Move[], cluster: Cluster): void {
    const { cordons, noteOnce } = this.#context;
    for (const move of pending) {
      const text = cordons.leaveOut(move, cluster, { isRepair: this.#step.kind === 'restore' });
      if (text === null) continue;
      noteOnce(text);
      this.#end(move, 'blocked');
    }
  }

  /** Returns why another reassignment keeps these moves from their brokers, or `null`. */
  #whyTaken(moves: readonly Move[], cluster: Cluster): string | null {
    const { throttles, neighbours } = this.#context;
    const { rates } = throttles.compare(moves, cluster);
    if (rates.length > 0 && neighbours.mustTakeTurns(moves, cluster))
      return turnsText([...cluster.moving.keys()]);
    const taken = rates.filter(({ use }) => use !== undefined);
    return taken.length > 0 ? takenText(taken) : null;
  }

  /**
   * Returns the partitions of others that are in flight on the brokers of these moves. Without `kafka-configs` it returns all
   * of them, because Kafka's tool would then overwrite their throttles.
   */
  #othersInTheWay(moves: readonly Move[], { moving, brokers }: Cluster): string[] {
    const own = new Set(this.#step.moves.map(nameOf));
    const needed = new Set(moves.flatMap(({ from, to }) => [...from, ...to]));
    const isInTheWay = (id: number): boolean => (brokers === null ? moves.length > 0 : needed.has(id));
    return [...moving].flatMap(([name, { origin, target }]) =>
      !own.has(name) && [...origin, ...target].some(isInTheWay) ? name : [],
    );
  }

  #hasMovesInFlight(cluster: Cluster): boolean {
    return this.#step.moves.some((move) => assessProgress(move, cluster, this.#context.plan) === 'moving');
  }

  /** Returns which brokers cannot take the copies of these moves. That is an obstacle like any other, once it has lasted. */
  async #fullBrokers(pending: readonly Move[], cluster: Cluster): Promise<string[]> {
    const { options, hasBegun, noteOnce } = this.#context;
    await this.#space.check(pending, cluster);
    const { causes, isLasting } = this.#space;
    if (isLasting && options.keepGoing === true) {
      for (const cause of causes) noteOnce(`skipping partitions, because ${cause}`);
      for (const move of pending) if (this.#space.blocks(move, cluster)) this.#end(move, 'blocked');
      return [];
    }
    if (!isLasting || hasBegun || this.#hasMovesInFlight(cluster)) return causes;
    throw new EvenkeelError('conflict', `step ${this.#step.name} cannot start: ${causes.join('; ')}`);
  }

  /** Returns what keeps the moves from starting. */
  #obstaclesTo(waiting: readonly Move[], cluster: Cluster): string[] {
    const { options, hasBegun, noteOnce, throttles } = this.#context;
    const why = (move: Move): string | null =>
      (cluster.moving.has(nameOf(move)) ? whyNotCancel(move, cluster, options) : null) ??
      whyNotStart(move, cluster);
    const causes = describeCauses(waiting, why);
    if (options.keepGoing === true) {
      for (const cause of causes.splice(0)) noteOnce(`skipping partitions, because ${cause}`);
      for (const move of waiting) if (why(move) !== null) this.#end(move, 'blocked');
    }
    const copies = waiting.filter((move) => cluster.brokers === null || !isRepair(move, cluster));
    // Repairs never wait. The other copies of their step wait only if another reassignment owns a rate that they need.
    const mayShare = options.additional === true || copies.length < waiting.length;
    const others = mayShare ? [] : this.#othersInTheWay(copies, cluster);
    const flag =
      causes.length > 0 ? '--keep-going to skip these partitions' : '--additional to take turns with it';
    if (others.length > 0) causes.push(`another reassignment is in flight (${listed(others)})`);
    const advice = causes.length === 0 ? '' : `. Run it again once that is over, or add ${flag}`;
    const hidden = throttles.compare(waiting, cluster).limits.filter(({ owner }) => owner === 'hidden');
    if (hidden.length > 0) causes.push(hiddenRateText(hidden));
    if (causes.length === 0 || hasBegun || this.#hasMovesInFlight(cluster)) return causes;
    throw new EvenkeelError(
      'conflict',
      `step ${this.#step.name} cannot start: ${causes.join('; ')}${advice}`,
    );
  }
}

/**
 * Returns the moves that may start now. Without `kafka-configs`, a throttle covers all moves in flight or
 * none, so the unthrottled repairs go first and alone.
 */
function startable(unstarted: Move[], moving: readonly Move[], cluster: Cluster): Move[] {
  const repairs = (moves: readonly Move[]): Move[] => moves.filter((move) => isRepair(move, cluster));
  return cluster.brokers === null && repairs([...unstarted, ...moving]).length > 0
    ? repairs(unstarted)
    : unstarted;
}
