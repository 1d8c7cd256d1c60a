// The rule for a broker's rate: it is the lowest that a reassignment in flight on that broker has asked for.
//
// Kafka stores one rate and no wishes, so each run keeps the rule by itself. It lowers any rate above its own wish.
// It keeps to a lower one while another reassignment copies on that broker, and raises it once none does.
//
// An operator's standing limit looks like the rate of a reassignment. A rate that the run has first met under
// another reassignment may be either, so only an explicit `--throttle` raises it. Any other lower rate stays.
//
// A run raises a rate only once for each cause. So if another run still wants less, that run has the last word.
import type { Claims } from './claims.ts';
import type { Cluster } from './cluster.ts';
import { idOf, rateOn, RATES, valueOf, type Claim, type Setting } from './settings.ts';

/** The rate that is to be in force on a broker. */
export interface Rate extends Claim {
  readonly bytes: number;
  /** The standing limit that somebody else has set on the broker or as a default, or `Infinity` if none is known. */
  readonly theirs: number;
  /**
   * Where the rate comes from.
   *
   * - `run`: the run's wish. `broker`, `default`: a lower standing limit.
   * - `hidden`: somebody else's rate, whose value Kafka does not show. It could not be restored, so it stays.
   * - `shared`: a lower rate under which another reassignment copies on this broker.
   * - `unclear`: a lower rate that is a standing limit, or is left from another reassignment.
   */
  readonly source: 'run' | 'broker' | 'default' | 'hidden' | 'shared' | 'unclear';
  /** The lower rate that this one replaces, although it may be somebody else's. */
  readonly overrules?: number;
}

export interface Wish {
  readonly bytes: number;
  /** Whether an operator has chosen the rate, for the run or for its plan. */
  readonly isExplicit: boolean;
  /** Whether this very process has got a `--throttle`. */
  readonly isNew: boolean;
}

/** Chooses the rates of brokers for one process. `inUse` always names the brokers of other throttled reassignments. */
export class BrokerRates {
  readonly #wish: Wish;
  readonly #claims: Claims;
  readonly #isAdditional: boolean;
  /** The rates that this process has set or found in force, by `idOf`. If Kafka hides a value, only this tells it. */
  readonly #set = new Map<string, string>();
  /** The rates under which another reassignment has copied since this process set them. */
  readonly #yielded = new Set<string>();

  constructor(wish: Wish, claims: Claims, isAdditional: boolean) {
    this.#isAdditional = isAdditional;
    this.#wish = wish;
    this.#claims = claims;
  }

  /** Learns from a poll under which rates the other reassignments copy. */
  async observe(cluster: Cluster, inUse: ReadonlySet<string>): Promise<void> {
    const ofOthers = (ids: ReadonlySet<string>): Setting[] =>
      [...ids]
        .flatMap((id) => RATES.map((key) => rateOn(Number(id), key)))
        .filter((rate) => !this.#isOurs(rate, cluster));
    const used = ofOthers(inUse);
    for (const rate of used) this.#yielded.add(idOf(rate));
    // A run between two batches has nothing in flight, and only its lists show it. They count for a rate that has
    // replaced ours, or if the operator has said that there is another run.
    const listed = this.#listedByOthers(cluster);
    const replaced = (listed.size === 0 ? [] : this.#claims.all).filter(
      (rate) =>
        rate.values.length > 0 &&
        !this.#claims.isInForce(rate, cluster) &&
        Number(valueOf(rate, cluster)) > this.#wish.bytes,
    );
    await this.#claims.noteShared(
      [...used, ...replaced, ...(this.#isAdditional ? ofOthers(listed) : [])],
      cluster,
    );
  }

  noteSet(rate: Claim): void {
    if (rate.values.length === 0) return;
    this.#set.set(idOf(rate), rate.values.join());
    this.#yielded.delete(idOf(rate));
  }

  noteAllRemoved(): void {
    this.#set.clear();
  }

  choose(rate: Setting, cluster: Cluster, inUse: ReadonlySet<string>): Rate {
    const wanted = this.#chooseAlone(rate, cluster);
    const value = valueOf(rate, cluster);
    if (typeof value !== 'string' || Number(value) >= wanted.bytes) return wanted;

    const kept = { ...wanted, bytes: Number(value), values: [] };
    const raised = { ...wanted, overrules: Number(value) };
    const hasSet = this.#set.has(idOf(rate));
    const isEarlierWish = this.#wish.isNew && !hasSet && this.#claims.isInForce(rate, cluster);
    if (inUse.has(rate.name)) return isEarlierWish ? raised : { ...kept, source: 'shared' };
    if (!this.#claims.isShared(rate, value)) return wanted;
    // A rate that has come back without a reassignment was set by hand, or for a batch that is about to start.
    const isLeftOver = !hasSet || this.#yielded.has(idOf(rate));
    return isLeftOver && this.#wish.isExplicit ? raised : { ...kept, source: 'unclear' };
  }

  /** Whether the broker has another rate than the chosen one. */
  lacks(rate: Rate, cluster: Cluster): boolean {
    const value = cluster.brokers === null ? null : valueOf(rate, cluster);
    return (
      rate.source !== 'hidden' && Number(value === null ? this.#set.get(idOf(rate)) : value) !== rate.bytes
    );
  }

  /** An earlier wish of ours that has come back since this process replaced it is another run's wish. */
  #isOurs(rate: Setting, cluster: Cluster): boolean {
    const value = valueOf(rate, cluster);
    return this.#claims.isInForce(rate, cluster) && (this.#set.get(idOf(rate)) ?? value) === value;
  }

  /** Returns the ids of the brokers that others have put on lists of throttled replicas. */
  #listedByOthers(cluster: Cluster): Set<string> {
    const entries = [...cluster.topics.values()].flatMap(({ name, throttled }) =>
      [...throttled.keys()].flatMap((key) =>
        this.#claims.foreignEntries({ type: 'topics', name, key }, cluster),
      ),
    );
    return new Set(entries.flatMap((entry) => entry.split(':')[1] ?? []));
  }

  /**
   * Returns the run's wish, or a lower standing limit. Brokers up to Kafka 3.8 ignore a default rate (KAFKA-10190), so
   * even a default is set on each broker.
   */
  #chooseAlone(rate: Setting, cluster: Cluster): Rate {
    const before = this.#claims.rateToRestore(rate, cluster);
    const standing = this.#claims.isShared(rate, before) ? undefined : before;
    const theirs = Number(standing ?? cluster.defaults.get(rate.key) ?? Infinity);
    const bytes = Math.min(theirs, this.#wish.bytes);
    const limit = standing === undefined ? 'default' : 'broker';
    const source = before === null ? 'hidden' : bytes < this.#wish.bytes ? limit : 'run';
    return { ...rate, bytes, theirs, source, values: [String(bytes)], before: before ?? undefined };
  }
}
