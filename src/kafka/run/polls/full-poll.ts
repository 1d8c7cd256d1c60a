import { ascending, nameOf, topicOf } from '../../model.ts';
import { reversed, topicsOf, type Move, type Steps } from '../../steps.ts';
import { brokersText, listed } from '../../words.ts';
import type { Admin } from '../admin.ts';
import type { Cluster } from './cluster.ts';
import { CallFailure, NO_TOPIC } from '../call-failure.ts';
import type { Neighbours } from '../throttle/neighbours.ts';
import { flightOf } from '../partition-progress.ts';

/**
 * How many polls in a row must lack a topic before it counts as missing, since a tool may fail silently. Each
 * is a failure, after which the run pauses. A topic that is known to be deleted counts at once.
 */
const POLLS_TO_MISS = 3;

/** Polls the cluster in full, and tells the operator about brokers that go down or come back. */
export class FullPolls {
  /** Whether a reassignment of this plan was in flight at the last poll, or has been started since. */
  isInFlight = false;
  /** The result of the last full poll. */
  last: Cluster | null = null;
  /** The brokers that a poll waits for if they are listed as live: at first, those of the moves. */
  needed: ReadonlySet<number>;
  readonly #admin: Admin;
  readonly #neighbours: Neighbours;
  readonly #note: (text: string) => void;
  /** The moves of the plan, keyed by the partition's name. */
  readonly #moves: ReadonlyMap<string, Move>;
  /** The topics of the moves, without those that are known to be deleted. */
  readonly #topics: Set<string>;
  /** The brokers of the moves, and all brokers that any poll has shown as live. */
  readonly #brokers: Set<number>;
  #emptyPolls = 0;
  #down: readonly number[] = [];
  /** For each topic, how many polls in a row have lacked it. */
  readonly #misses = new Map<string, number>();

  constructor(admin: Admin, plan: Steps, neighbours: Neighbours, note: (text: string) => void) {
    const moves = plan.steps.flatMap((step) => step.moves);
    this.#admin = admin;
    this.#neighbours = neighbours;
    this.#note = note;
    this.#moves = new Map(moves.map((move) => [nameOf(move), move]));
    this.#topics = new Set(topicsOf(moves));
    this.needed = new Set(moves.flatMap(({ from, to }) => [...from, ...to]));
    this.#brokers = new Set(this.needed);
  }

  /**
   * Polls the cluster. The reassignments are read first, so that a partition that is not in flight is listed
   * with its final replicas. The rates are read last, so that a broker without entries shows the rate that was given back.
   * @param wanted The topics that matter. Default: all.
   * @param justRead The reassignments, if the caller has just read them.
   */
  async poll(wanted?: readonly string[], justRead?: Cluster['moving']): Promise<Cluster> {
    const moving = justRead ?? (await this.#admin.reassignments());
    this.isInFlight = this.inFlight({ moving }).length > 0;
    const topics = await this.#admin.topics(wanted?.filter((name) => this.#topics.has(name)));
    const settings = await this.#admin.brokers(this.needed);
    if (settings.brokers !== null) this.#compareBrokers(settings.brokers);
    this.#emptyPolls = topics.size === 0 ? this.#emptyPolls + 1 : 0;
    if (this.#emptyPolls > 0 && this.#emptyPolls < POLLS_TO_MISS)
      throw new CallFailure(this.#admin.names.topics, NO_TOPIC);
    const missing = (wanted ?? [...this.#topics]).filter(
      (name) => this.#topics.has(name) && !topics.has(name),
    );
    for (const name of this.#misses.keys()) if (topics.has(name)) this.#misses.delete(name);
    this.last = { moving, ...settings, topics, ...(await this.#whereAre(missing)) };
    this.#neighbours.see(this.last, this.inFlight(this.last));
    return this.last;
  }

  /** Returns the moves of the plan that are in flight, each in the direction that it takes. */
  inFlight(cluster: Pick<Cluster, 'moving'>): Move[] {
    return [...cluster.moving.keys()].flatMap((name) => {
      const move = this.#moves.get(name);
      const flight = move && flightOf(move, cluster);
      return flight === 'moving' ? [move!] : flight === 'opposite' ? [reversed(move!)] : [];
    });
  }

  #compareBrokers(live: ReadonlyMap<number, unknown>): void {
    const before = this.#down;
    for (const id of live.keys()) this.#brokers.add(id);
    this.#down = ascending(this.#brokers).filter((id) => !live.has(id));
    const lost = this.#down.filter((id) => !before.includes(id));
    const back = before.filter((id) => live.has(id));
    const are = (ids: readonly number[]): string => `${brokersText(ids)} ${ids.length === 1 ? 'is' : 'are'}`;
    if (lost.length > 0) this.#note(`${are(lost)} down`);
    if (back.length > 0) this.#note(`${are(back)} up again`);
  }

  /**
   * Finds out whether unlisted topics are deleted or only hidden. Kafka omits topics that its user
   * may not see, but the log directories still list them.
   */
  async #whereAre(missing: readonly string[]): Promise<Pick<Cluster, 'hidden' | 'unseen'>> {
    const logDirs = missing.length === 0 ? null : await this.#admin.logDirs({ topics: missing });
    const stored =
      logDirs === null || logDirs instanceof CallFailure
        ? null
        : new Set([...logDirs.sizes.keys()].map(topicOf));
    for (const name of missing) {
      if (stored?.has(name) === false) this.#topics.delete(name);
      else this.#misses.set(name, (this.#misses.get(name) ?? 0) + 1);
    }
    const unseen = missing.filter((name) => this.#topics.has(name));
    const fresh = unseen.filter((name) => this.#misses.get(name)! < POLLS_TO_MISS);
    if (fresh.length > 0)
      throw new CallFailure(this.#admin.names.topics, `it does not list ${listed(fresh)}`);
    return { hidden: new Set(stored === null ? [] : unseen), unseen: new Set(unseen) };
  }
}
