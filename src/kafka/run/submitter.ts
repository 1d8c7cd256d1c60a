import { EvenkeelError } from '../../errors.ts';
import { groupBy, nameOf } from '../model.ts';
import type { Move, Step } from '../steps.ts';
import { listed } from '../words.ts';
import type { Executed } from './tools/admin.ts';
import { MOST_CALLS_PER_POLL, nextChangesBesideOthers, POLLS_TO_CONFIRM } from './throttle/beside-others.ts';
import type { Cluster } from './polls/cluster.ts';
import type { Context, RatesInForce } from './context.ts';
import { warningsOfCancel } from './partition-progress.ts';
import { brokersOf, foreignRateNotes, rateText } from './throttle/rate-text.ts';
import { isList } from './throttle/settings.ts';
import type { Rate } from './throttle/broker-rates.ts';
import type { Change, ThrottlePlan } from './throttle/throttle-plan.ts';

/** The run stops after making the same call this often in a row without effect. */
const MOST_CALLS_WITHOUT_EFFECT = 5;
const STAYS_THROTTLED =
  'without kafka-configs, finished partitions stay throttled while anything is in flight, and their producers take from the rate';

/** One call of `kafka-reassign-partitions --execute`. */
interface Execution {
  readonly pending: readonly Move[];
  /** The moves in flight, and the pending ones. */
  readonly moves: readonly Move[];
  readonly plan: ThrottlePlan;
  /** The throttle that the call sets, or `null` if it only starts moves. */
  readonly throttle: ThrottlePlan['byExecute'];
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
  /** How many polls in a row have shown all entries of the pending moves, and none of another run on their brokers. */
  #confirmations = 0;
  /** The last call that was meant to change the cluster, and how often in a row it was made. */
  #lastCall = { text: '', count: 0 };

  constructor(step: Step, context: Context) {
    this.#step = step;
    this.#context = context;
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
    await this.#call('kafka-reassign-partitions --cancel', moves.map(nameOf), () => admin.cancel(moves));
  }

  /**
   * Starts the pending moves, and brings the throttle of all moves up to date.
   * @returns `false` if it has only changed settings. The copies start only after a poll has confirmed those
   * settings.
   */
  async start(pending: readonly Move[], moving: readonly Move[], cluster: Cluster): Promise<boolean> {
    const { throttles, rate, neighbours } = this.#context;
    const moves = [...moving, ...pending];
    await rate.save();
    if (!this.#isAnnounced) await throttles.adopt(moving, cluster);
    const plan = throttles.compare(moves, cluster);
    await throttles.forgetRates(cluster, plan.rates);
    if (moves.length > 0) this.#announce(pending, moving, plan);
    const { changes, returns, byExecute } = plan;

    const isShared = neighbours.areExpected && cluster.brokers !== null;
    if (isShared && !(await this.#throttleBesideOthers(plan, { moving, pending }, cluster))) return false;

    // The settings of finished moves go all at once by `--verify` if that is safe, or else one by one.
    const isCleared = returns.length + plan.leftovers.length > 0 && (await this.#clearAtOnce(cluster));
    // After `--verify`, another poll is needed unless `--execute` follows, which sets everything that the
    // batch needs.
    if (isCleared && byExecute === null) return false;
    const leftovers = isCleared || cluster.brokers === null ? [] : plan.leftovers;
    const altered = isCleared ? [] : byExecute === null ? nextChanges({ ...plan, leftovers }) : returns;
    if (altered.length > 0) await this.#alter(altered);
    // If the run has only given a few brokers their old rates back, the last poll is still fresh enough for
    // `--execute`.
    const isBrief = new Set(altered.map(({ name }) => name)).size <= MOST_CALLS_PER_POLL;
    if (altered.length > 0 && !(byExecute !== null && pending.length > 0 && isBrief)) return false;

    const throttle = isCleared || changes.length > 0 ? byExecute : null;
    if (throttle === null && pending.length === 0) {
      if (leftovers.length > 0) return this.#alter(leftovers);
      this.#lastCall = { text: '', count: 0 };
      return true;
    }
    const isAccepted = await this.#execute({ pending, moves, plan, throttle }, cluster);
    // The entries of the last batch are removed only after the new ones are set. Otherwise another run could
    // take a broker in between.
    if (leftovers.length > 0) await throttles.alter(leftovers);
    // If only the throttle was set, the caller polls again soon, so that a copy does not run long without a
    // throttle.
    return pending.length > 0 && isAccepted;
  }

  /** Takes one step towards the throttle of the plan, as `beside-others.ts` describes. Returns whether it is in place. */
  async #throttleBesideOthers(
    plan: ThrottlePlan,
    { moving, pending }: Record<'moving' | 'pending', readonly Move[]>,
    cluster: Cluster,
  ): Promise<boolean> {
    const owned = new Set(this.#context.throttles.compare(moving, cluster).rates.map(({ name }) => name));
    const lists = [...plan.changes.filter(isList), ...plan.leftovers];
    const rates = plan.changes.filter((change) => !isList(change));
    const takesBrokers = plan.rates.some(({ name }) => !owned.has(name));
    const isAdding = lists.some(({ values }) => values.length > 0);
    this.#confirmations = isAdding || !takesBrokers ? 0 : this.#confirmations + 1;
    // A copy in flight gets its rate at once.
    const urgent = rates.filter(({ name }) => owned.has(name));
    const isEntering = isAdding && moving.length === 0 && plan.leftovers.length === 0;
    if (isEntering && !this.#context.neighbours.areSteadyAround(pending)) return false;
    const changes =
      urgent.length > 0 ? urgent : nextChangesBesideOthers([...plan.returns, ...lists], cluster);
    if (changes.length > 0) return this.#alter(changes);
    if (takesBrokers && this.#confirmations < POLLS_TO_CONFIRM) return false;
    return rates.length === 0 || this.#alter(rates);
  }

  /** Returns `false`, because only a poll can confirm the changes. */
  async #alter(changes: readonly Change[]): Promise<false> {
    const alter = (): Promise<void> => this.#context.throttles.alter(changes);
    await this.#call('kafka-configs --alter', changes.map(settingText), alter, changes);
    return false;
  }

  /** Tries to remove all throttle settings with one call of `--verify`. Returns whether it has. */
  async #clearAtOnce(cluster: Cluster): Promise<boolean> {
    const isCleared = this.#mayVerify && (await this.#context.throttles.clearAtOnce(cluster));
    if (isCleared) this.#mayVerify = false;
    else if (cluster.brokers === null) this.#context.noteOnce(STAYS_THROTTLED);
    return isCleared;
  }

  /** Calls `--execute`, which starts the pending moves, and with a throttle also sets it for all moves. Returns whether Kafka has refused none. */
  async #execute({ pending, moves, plan, throttle }: Execution, cluster: Cluster): Promise<boolean> {
    const { admin, fullPolls, throttles, neighbours, cordons } = this.#context;
    for (const move of pending) this.submitted.add(move);
    fullPolls.isInFlight = true;
    // `--execute --throttle` would overwrite the rates of a reassignment that has begun since the poll.
    // Without `--additional`, Kafka's tool refuses in that case.
    const isAdditional = cluster.moving.size > 0 || (neighbours.areExpected && throttle === null);
    const how = { isAdditional, throttleBytes: throttle?.bytes ?? null };
    // Existing rates that already fit are recorded too. Otherwise a later run would think that the batch was
    // started by hand.
    const settings = throttle?.settings ?? plan.rates.filter(({ before }) => before !== undefined);
    const execute = (): Promise<Executed> =>
      throttles.make(settings, () => admin.execute(throttle === null ? pending : moves, how));
    const { isTaken, cordoned } = await this.#call(
      'kafka-reassign-partitions --execute',
      pending.length > 0 ? pending.map(nameOf) : plan.changes.map(settingText),
      execute,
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
   * Makes a call that should change `things`. An exit code does not prove an effect, so repeats of the same
   * call are counted, and too many stop the run.
   */
  async #call<T>(
    tool: string,
    things: readonly string[],
    call: () => Promise<T>,
    changes: readonly Change[] = [],
  ): Promise<T> {
    const text = [tool, ...things, ...changes.map(({ value }) => value)].join();
    const count = text === this.#lastCall.text ? this.#lastCall.count : 0;
    const problem = `${tool} reports no error, but has had no effect on ${listed(things)}`;
    if (count === MOST_CALLS_WITHOUT_EFFECT)
      throw new EvenkeelError('unavailable', `${problem}, in ${count} tries`);
    if (count > 0) this.#context.noteOnce(`${problem}. The run tries again`);
    const result = await call();
    this.#lastCall = { text, count: count + 1 };
    return result;
  }
}

/**
 * Returns the changes that a run on its own makes before the next poll. Rates go back before their entries go. A rate that is
 * already there may belong to a run whose entries the last poll has not shown, so a poll of all topics comes before it is replaced.
 */
function nextChanges({ changes, returns, leftovers }: ThrottlePlan): Change[] {
  const lists = changes.filter(isList);
  const rates = changes.filter((change) => !isList(change));
  const mustLook =
    lists.some(({ values }) => values.length > 0) && rates.some(({ before }) => before !== undefined);
  return [...returns, ...lists, ...leftovers, ...(mustLook ? [] : rates)];
}

function settingText({ type, name, key }: Change): string {
  return `${key} of ${type.slice(0, -1)} ${name}`;
}

function ratesInForce(limits: readonly Rate[]): RatesInForce {
  const bytesOf = ({ bytes }: Rate): number | null => (bytes === Infinity ? null : bytes);
  return [...groupBy(limits, bytesOf)]
    .sort(([a], [b]) => (a ?? 0) - (b ?? 0))
    .map(([bytes, rates]) => ({ bytes, brokers: brokersOf(rates) }));
}
