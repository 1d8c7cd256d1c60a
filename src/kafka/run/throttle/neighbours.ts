// Finds the brokers that other reassignments own. Kafka does not record who has set a rate, so the lists of throttled replicas
// stand in for that: a run adds its entries for a broker before it sets the rate, and removes them after it has given the rate back.
import type { Clock } from '../../../platform/clock.ts';
import { nameOf, topicOf } from '../../model.ts';
import type { Move } from '../../steps.ts';
import type { Admin } from '../admin.ts';
import { timeOf, type Patience } from '../polls/streak.ts';
import type { Claims } from './claims.ts';
import type { Cluster } from '../polls/cluster.ts';
import { entriesOf, LISTS, rateOn, RATES, readEntry, valueOf, type ThrottleEntry } from './settings.ts';

/** A live run starts its next batch within this time, ms. */
const ACTS_WITHIN_MS = 120_000;

/** A run that is between two batches changes its entries or starts a copy within this time. */
const BETWEEN_BATCHES: Patience = { ms: 30_000, polls: 3 };

/**
 * How other reassignments use a broker. If both fields are empty, a topic whose list of throttled replicas is
 * `*` was moved a moment ago.
 */
export interface Use {
  /** Their partitions that are in flight under a throttle. */
  readonly partitions: string[];
  /** The topics whose lists have their entries. */
  readonly topics: string[];
  /** Whether they have copied nothing there for longer than a live run needs between two batches. */
  seemsAbandoned: boolean;
}

export class Neighbours {
  readonly #claims: Claims;
  readonly #clock: Clock;
  readonly #isAdditional: boolean;
  /**
   * The throttle entries that an earlier reassignment has left behind. Without `--additional`, these are the
   * entries of the first poll whose partitions are not in flight.
   */
  #leftOver: Set<string> | null = null;
  #uses = new Map<string, Use>();
  /** The brokers that have entries of others, also if those count as left over. */
  #listed = new Set<string>();
  /** When another reassignment was last in flight. With `--additional`, one may have been just before the first poll. */
  #metAtMs: number | null = null;
  /** When another reassignment last moved a topic whose list of throttled replicas is `*`. */
  #starAtMs = -Infinity;
  #hasMet = false;
  /** The entries of others in the latest polls, oldest first. */
  readonly #history: {
    readonly atMs: number;
    readonly entries: (ThrottleEntry & { readonly isMoving: boolean })[];
  }[] = [];
  /** The time that `#history` must span. */
  readonly #historyMs: number;
  /** For each broker that has entries of others but none of their copies, since when that is so. */
  #idleSinceMs = new Map<string, number>();

  constructor(claims: Claims, clock: Clock, admin: Pick<Admin, 'isFast'>, isAdditional: boolean) {
    this.#historyMs = timeOf(BETWEEN_BATCHES, admin);
    this.#claims = claims;
    this.#clock = clock;
    this.#isAdditional = isAdditional;
  }

  /** Whether the operator has announced another reassignment, or the run has met one. */
  get areExpected(): boolean {
    return this.#isAdditional || this.#hasMet;
  }

  /** Whether another reassignment uses any broker. */
  get arePresent(): boolean {
    return this.#uses.size > 0;
  }

  useOf(broker: string): Use | undefined {
    return this.#uses.get(broker);
  }

  /** Whether another run may still put an old rate back on this broker. One that was abandoned does so at its `--cancel`. */
  mayRestore(broker: string): boolean {
    return this.#uses.has(broker) || this.#listed.has(broker);
  }

  /**
   * Whether these copies must wait until no other reassignment has been in flight for a while. A list that is `*` takes no
   * entries, so runs take turns if either moves such a topic.
   */
  mustTakeTurns(copies: readonly Move[], cluster: Cluster): boolean {
    const hasStar = copies.some(({ topic }) => listsEverything(topic, cluster));
    return copies.length > 0 && this.#isRecent(hasStar ? (this.#metAtMs ?? -Infinity) : this.#starAtMs);
  }

  /**
   * Whether the entries of others have stayed the same for a while, in the topics and on the brokers of these moves. If not,
   * another run may be between two batches. One that knows of no other then starts the next without looking again.
   */
  areSteadyAround(moves: readonly Move[]): boolean {
    const topics = new Set(moves.map(({ topic }) => topic));
    const brokers = new Set(moves.flatMap(({ from, to }) => [...from, ...to].map(String)));
    const polls = this.#history.map(({ entries }) =>
      JSON.stringify(entries.filter(({ topic, broker }) => topics.has(topic) || brokers.has(broker))),
    );
    return this.#isLongEnoughFrom(0) && new Set(polls).size === 1;
  }

  /**
   * Learns from a full poll.
   * @param own The moves of this plan that are in flight.
   */
  see(cluster: Cluster, own: readonly Move[]): void {
    const nowMs = this.#clock.now();
    const uses = new Map<string, Use>();
    const useOf = (broker: string): Use =>
      uses.get(broker) ??
      uses.set(broker, { partitions: [], topics: [], seemsAbandoned: false }).get(broker)!;
    const ownNames = new Set(own.map(nameOf));
    const others = new Map([...cluster.moving].filter(([partition]) => !ownNames.has(partition)));
    const entries = this.#foreignEntries(cluster);
    this.#history.push({
      atMs: nowMs,
      entries: entries.map((entry) => ({ ...entry, isMoving: others.has(entry.partition) })),
    });
    while (this.#isLongEnoughFrom(1)) this.#history.shift();
    this.#listed = new Set(entries.map(({ broker }) => broker));
    for (const { broker, topic } of this.#withoutLeftOver(entries, others)) useOf(broker).topics.push(topic);

    const listedPartitions = new Set(entries.map(({ partition }) => partition));
    this.#metAtMs ??= this.#isAdditional && own.length === 0 ? nowMs : -Infinity;
    for (const [partition, { origin, target }] of others) {
      const topic = topicOf(partition);
      const hasStar = listsEverything(topic, cluster);
      this.#metAtMs = nowMs;
      if (hasStar) this.#starAtMs = nowMs;
      // A reassignment without a throttle, such as a repair, owns no rate. One whose brokers all have a rate may only have lost
      // its entries, as it does to a topic operator.
      const brokers = [...new Set([...origin, ...target])];
      if (
        hasStar ||
        listedPartitions.has(partition) ||
        brokers.every((id) => this.#hasRateOfOthers(id, cluster))
      )
        for (const broker of brokers) useOf(String(broker)).partitions.push(partition);
    }
    if (this.#isRecent(this.#starAtMs)) for (const id of cluster.brokers?.keys() ?? []) useOf(String(id));
    this.#uses = uses;
    this.#markAbandoned(nowMs);
    this.#hasMet ||= uses.size + others.size > 0;
  }

  #markAbandoned(nowMs: number): void {
    const idle = [...this.#uses].filter(([, { partitions }]) => partitions.length === 0);
    this.#idleSinceMs = new Map(idle.map(([broker]) => [broker, this.#idleSinceMs.get(broker) ?? nowMs]));
    for (const [broker, use] of idle) use.seemsAbandoned = !this.#isRecent(this.#idleSinceMs.get(broker)!);
  }

  /** Whether the history from this poll on spans the time between two batches. */
  #isLongEnoughFrom(first: number): boolean {
    const history = this.#history;
    return (
      history.length - first >= BETWEEN_BATCHES.polls &&
      history.at(-1)!.atMs - history[first]!.atMs >= this.#historyMs
    );
  }

  #hasRateOfOthers(broker: number, cluster: Cluster): boolean {
    return RATES.map((key) => rateOn(broker, key)).every(
      (rate) => valueOf(rate, cluster) !== undefined && !this.#claims.isInForce(rate, cluster),
    );
  }

  #isRecent(atMs: number): boolean {
    return this.#clock.now() - atMs < ACTS_WITHIN_MS;
  }

  #foreignEntries(cluster: Cluster): ThrottleEntry[] {
    return [...cluster.topics.values()].flatMap(({ name, throttled }) =>
      [...throttled.keys()]
        .flatMap((key) => this.#claims.foreignEntries({ type: 'topics', name, key }, cluster))
        .flatMap((entry) => readEntry(name, entry) ?? []),
    );
  }

  #withoutLeftOver(entries: readonly ThrottleEntry[], others: Cluster['moving']): ThrottleEntry[] {
    const leftOver = (this.#leftOver ??= new Set(this.#isAdditional ? [] : entries.map(textOf)));
    for (const entry of entries) if (others.has(entry.partition)) leftOver.delete(textOf(entry));
    return entries.filter((entry) => !leftOver.has(textOf(entry)));
  }
}

function listsEverything(name: string, cluster: Cluster): boolean {
  return LISTS.some((key) => entriesOf({ type: 'topics', name, key }, cluster).includes('*'));
}

function textOf({ partition, broker }: ThrottleEntry): string {
  return `${partition}:${broker}`;
}
