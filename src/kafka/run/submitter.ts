import { EvenkeelError } from '../../errors.ts';
import { nameOf } from '../model.ts';
import type { Move, Step } from '../steps.ts';
import { listed } from '../words.ts';
import type { Executed } from './admin.ts';
import { hasStaleSettings, needsConfirming, nextActions, type Action, type Sharing } from './next-actions.ts';
import { Streak } from './polls/streak.ts';
import { TO_CONFIRM } from './throttle/beside-others.ts';
import type { Cluster } from './polls/cluster.ts';
import type { Context, RatesInForce } from './context.ts';
import { warningsOfCancel } from './partition-progress.ts';
import { brokersOf, foreignRateNotes, rateText } from './throttle/rate-text.ts';
import type { Rate } from './throttle/broker-rates.ts';
import type { Change, ThrottlePlan } from './throttle/throttle-plan.ts';

/** The run stops after making the same call this often in a row without effect. */
const MOST_CALLS_WITHOUT_EFFECT = 5;
const STAYS_THROTTLED =
  'without kafka-configs, finished partitions stay throttled while anything is in flight, and their producers take from the rate';
const CONFIRMING =
  'before the run copies on further brokers, it watches for a minute or so that no other run takes them too';

/** The moves of a step at one poll. */
interface Batch {
  readonly pending: readonly Move[];
  readonly moving: readonly Move[];
  readonly cluster: Cluster;
  readonly plan: ThrottlePlan;
}

/**
 * Makes the calls that change the cluster for one step. It starts, throttles and cancels moves, and reports
 * that to the operator.
 */
export class Submitter {
  /** The moves that this run has submitted, or seen in flight. */
  readonly submitted = new Set<Move>();
  /** The submitted moves that Kafka is known to have accepted. */
  readonly started = new Set<Move>();
  readonly #step: Step;
  readonly #context: Context;
  #isAnnounced = false;
  #mayVerify = true;
  /** The polls that have shown all entries of the pending moves, and none of another run on their brokers. */
  readonly #confirmations: Streak;
  /** The last call that was meant to change the cluster, and how often in a row it was made. */
  #lastCall = { text: '', count: 0 };

  constructor(step: Step, context: Context) {
    this.#step = step;
    this.#context = context;
    this.#confirmations = new Streak(TO_CONFIRM, context);
  }

  /** How often in a row the same call has been made. */
  get repeats(): number {
    return this.#lastCall.count;
  }

  sawInFlight(moves: readonly Move[]): void {
    for (const move of moves) for (const known of [this.started, this.submitted]) known.add(move);
  }

  /** Cancels what is in flight in the direction opposite to these moves. */
  async cancel(moves: readonly Move[], cluster: Cluster): Promise<void> {
    const { admin, noteOnce } = this.#context;
    noteOnce(`cancelling what moves the other way: ${listed(moves.map(nameOf))}`);
    for (const warning of warningsOfCancel(moves, cluster)) noteOnce(warning);
    await this.#call(admin.names.cancel, moves.map(nameOf), () => admin.cancel(moves));
  }

  /**
   * Takes the next steps towards having the pending moves in flight, and the throttle of all moves up to date.
   * @returns `started` if the step can now wait for its copies, or `unsettled` if a poll must first show what has changed.
   */
  async start(
    pending: readonly Move[],
    moving: readonly Move[],
    cluster: Cluster,
  ): Promise<'started' | 'unsettled'> {
    const { throttles, rate, noteOnce } = this.#context;
    const moves = [...moving, ...pending];
    await rate.save();
    if (!this.#isAnnounced) await throttles.adopt(moving, cluster);
    const plan = throttles.compare(moves, cluster);
    await throttles.forgetRates(cluster, plan.rates);
    if (moves.length > 0) this.#announce(pending, moving, plan);

    const batch = { pending, moving, cluster, plan };
    const mayClear = this.#mayVerify && hasStaleSettings(plan) && throttles.canClearAtOnce(cluster);
    if (cluster.brokers === null && hasStaleSettings(plan) && !mayClear) noteOnce(STAYS_THROTTLED);
    const sharing = this.#sharing(batch);
    const actions = nextActions({ cluster, plan, hasPending: pending.length > 0, mayClear, sharing });
    if (actions.length === 0) this.#lastCall = { text: '', count: 0 };
    let isStarted = actions.length === 0;
    for (const action of actions) {
      // If a call has only set the throttle, the step polls again soon, so that a copy does not run long without one.
      if (action.type === 'execute')
        isStarted = (await this.#execute(batch, action.throttle)) && pending.length > 0;
      else await this.#prepare(action, cluster);
    }
    return isStarted ? 'started' : 'unsettled';
  }

  #sharing({ pending, moving, cluster, plan }: Batch): Sharing | null {
    const { neighbours, throttles } = this.#context;
    if (!neighbours.areExpected || cluster.brokers === null) return null;
    const owned = new Set(throttles.compare(moving, cluster).rates.map(({ name }) => name));
    this.#confirmations.see(needsConfirming(plan, owned));
    return {
      owned,
      isSteady: moving.length > 0 || neighbours.areSteadyAround(pending),
      isConfirmed: this.#confirmations.isLongEnough,
    };
  }

  async #prepare(action: Exclude<Action, { type: 'execute' }>, cluster: Cluster): Promise<void> {
    const { admin, throttles, noteOnce } = this.#context;
    switch (action.type) {
      case 'wait':
        return noteOnce(CONFIRMING);
      case 'clear':
        this.#mayVerify = false;
        return void (await throttles.clearAtOnce(cluster));
      case 'trim':
        return throttles.alter(action.changes, cluster);
      case 'alter': {
        const alter = (): Promise<void> => throttles.alter(action.changes, cluster);
        return this.#call(admin.names.alter, action.changes.map(settingText), alter, action.changes);
      }
    }
  }

  /** Starts the pending moves, and with a throttle also sets that for all moves. Returns whether Kafka has refused none. */
  async #execute(
    { pending, moving, cluster, plan }: Batch,
    throttle: ThrottlePlan['byExecute'],
  ): Promise<boolean> {
    const { admin, fullPolls, throttles, neighbours, cordons } = this.#context;
    for (const move of pending) this.submitted.add(move);
    fullPolls.isInFlight = true;
    // `--execute --throttle` would overwrite the rates of a reassignment that has begun since the poll.
    // Unless it is additional, the call is refused in that case.
    const isAdditional = cluster.moving.size > 0 || (neighbours.areExpected && throttle === null);
    // Existing rates that already fit are recorded too. Otherwise a later run would think that the batch was
    // started by hand.
    const settings = throttle?.settings ?? plan.rates.filter(({ before }) => before !== undefined);
    const execute = (): Promise<Executed> =>
      throttle === null
        ? admin.execute(pending, isAdditional)
        : admin.shortcuts!.executeThrottled([...moving, ...pending], isAdditional, throttle.bytes);
    const { isTaken, cordoned } = await this.#call(
      admin.names.execute,
      pending.length > 0 ? pending.map(nameOf) : plan.changes.map(settingText),
      () => throttles.make(settings, execute),
    );
    cordons.noteRefusals(pending, cordoned);
    if (isTaken) for (const move of pending) this.started.add(move);
    return cordoned.size === 0;
  }

  #announce(pending: readonly Move[], moving: readonly Move[], throttling: ThrottlePlan): void {
    const context = this.#context;
    const { limits, repairs, changes, slowRepairs } = throttling;
    const moves = [...moving, ...pending];
    if (!this.#isAnnounced) {
      const counts = { partitions: moves.length, repairs: repairs.length };
      context.tell({
        type: 'step',
        step: this.#step,
        isRejoined: pending.length === 0,
        ...counts,
        rates: ratesInForce(limits),
        isUnthrottled: context.options.isUnthrottled,
      });
    } else if (pending.length === 0) {
      const lacking = changes
        .filter(({ values }) => values.length > 0)
        .map(({ type, name }) => `${type.slice(0, -1)} ${name}`);
      const rates = changes
        .filter(({ type }) => type === 'brokers')
        .map(({ value }) => rateText(Number(value)));
      const prefix = `step ${this.#step.name}:`;
      if (lacking.length > 0)
        context.noteOnce(
          `${prefix} the throttle is missing or has changed on ${listed([...new Set(lacking)])}, so the run sets it${rates.length === 0 ? '' : ` to ${listed([...new Set(rates)])}`}`,
        );
      if (changes.length > 0 && repairs.length > 0)
        context.noteOnce(
          `${prefix} these partitions lack a replica now, so they are copied without a throttle: ${listed(repairs.map(nameOf))}`,
        );
    }
    this.#isAnnounced = true;
    context.hasBegun = true;
    for (const text of foreignRateNotes(limits, context.rate.bytes)) context.noteOnce(text);
    if (slowRepairs.length > 0)
      context.noteOnce(
        `somebody else's list of throttled replicas still slows these repairs down: ${listed(slowRepairs.map(nameOf))}`,
      );
  }

  /**
   * Makes a call that should change `things`. An answer does not prove an effect, so repeats of the same
   * call are counted, and too many stop the run.
   */
  async #call<T>(
    name: string,
    things: readonly string[],
    call: () => Promise<T>,
    changes: readonly Change[] = [],
  ): Promise<T> {
    const text = [name, ...things, ...changes.map(({ value }) => value)].join();
    const count = text === this.#lastCall.text ? this.#lastCall.count : 0;
    const problem = `${name} reports no error, but has had no effect on ${listed(things)}`;
    if (count === MOST_CALLS_WITHOUT_EFFECT)
      throw new EvenkeelError('unavailable', `${problem}, in ${count} tries`);
    if (count > 0) this.#context.noteOnce(`${problem}. The run tries again`);
    const result = await call();
    this.#lastCall = { text, count: count + 1 };
    return result;
  }
}

function settingText({ type, name, key }: Change): string {
  return `${key} of ${type.slice(0, -1)} ${name}`;
}

function ratesInForce(limits: readonly Rate[]): RatesInForce {
  const bytesOf = ({ bytes }: Rate): number | null => (bytes === Infinity ? null : bytes);
  return [...Map.groupBy(limits, bytesOf)]
    .sort(([a], [b]) => (a ?? 0) - (b ?? 0))
    .map(([bytes, rates]) => ({ bytes, brokers: brokersOf(rates) }));
}
