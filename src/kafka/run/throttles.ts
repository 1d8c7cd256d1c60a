import { groupBy } from '../model.ts';
import type { Move } from '../steps.ts';
import type { Admin } from './admin.ts';
import type { Claims } from './claims.ts';
import { isDown, partitionIn, type Cluster } from './cluster.ts';
import { unlessToolFailure } from './failures.ts';
import {
  entriesOf,
  idOf,
  isList,
  LISTS,
  listsFor,
  rateOn,
  ratesFor,
  valueOf,
  type Claim,
  type Entity,
} from './settings.ts';
import { brokersInUse, partitionOf } from './sharing.ts';
import { planThrottles, type Change, type Terms, type ThrottlePlan } from './throttle-plan.ts';

/**
 * Sets and removes the throttle of a run, and leaves the settings of others as it found them.
 *
 * Kafka's `--execute --throttle` overwrites the settings of every topic and broker that it involves, and
 * `--verify` deletes those of all brokers. Each needs only one call, so they are used wherever they destroy
 * no setting of others. Otherwise `kafka-configs` changes one topic or broker at a time.
 */
export class Throttles {
  readonly #admin: Admin;
  readonly #claims: Claims;
  readonly #terms: Terms;
  /** The values that the rates had before `release` last tried to remove them, keyed by `idOf`. */
  #undone = new Map<string, string | null | undefined>();

  constructor(admin: Admin, terms: Terms) {
    this.#admin = admin;
    this.#claims = terms.claims;
    this.#terms = terms;
  }

  /** Whether the cluster may still have throttle settings that this plan made. */
  get hasClaims(): boolean {
    return !this.#claims.isEmpty;
  }

  /** The topics that a poll must show, because their throttle lists may have entries of this plan. */
  get topics(): string[] {
    return this.#claims.topics;
  }

  /** Takes over the throttle of moves that were started by hand, with `--execute --throttle` and a file of this plan. */
  async adopt(moving: readonly Move[], cluster: Cluster): Promise<void> {
    if (moving.length === 0 || this.hasClaims) return;
    const lists = listsFor(moving, cluster);
    const isAsKafkaSets = (list: Claim): boolean => {
      const entries = entriesOf(list, cluster);
      return list.values.every((entry) => entries.includes(entry));
    };
    if (!lists.every(isAsKafkaSets)) return;
    const rates = ratesFor(moving, cluster).map((rate) => ({
      ...rate,
      values: [valueOf(rate, cluster) ?? ''],
    }));
    await this.#claims.add([...lists, ...rates]);
  }

  /**
   * Learns from a poll what other reassignments have set. If one has the same wish as this run, the rate counts as ours
   * too, so that a later `--throttle` can replace it.
   */
  async observe(moves: readonly Move[], cluster: Cluster): Promise<void> {
    const { rates, claims } = this.#terms;
    await rates.observe(cluster, brokersInUse(cluster, moves));
    const fitting = this.compare(moves, cluster).rates.filter(
      (rate) => rate.source === 'run' && !rates.lacks(rate, cluster),
    );
    await claims.add(
      fitting.filter((rate) => claims.isShared(rate, rate.values[0]) && !claims.isInForce(rate, cluster)),
    );
    for (const rate of fitting) rates.noteSet(rate);
  }

  /**
   * Compares the cluster's throttle settings with those that these moves need. The moves are in flight or
   * about to start.
   */
  compare(moves: readonly Move[], cluster: Cluster): ThrottlePlan {
    return planThrottles(moves, cluster, this.#terms);
  }

  /**
   * Whether the throttle settings of the given type, brokers or topics, differ from what these moves need.
   */
  differs(type: Entity['type'], moves: readonly Move[], cluster: Cluster): boolean {
    const { changes, leftovers } = this.compare(moves, cluster);
    return [...changes, ...(cluster.brokers === null ? [] : leftovers)].some(
      (change) => change.type === type,
    );
  }

  /**
   * Records the settings as claims, and then calls `set` to make them. Only a later poll shows whether that
   * has worked.
   */
  async make<T>(settings: readonly Claim[], set: () => Promise<T>): Promise<T> {
    await this.#claims.add(settings);
    const result = await set();
    for (const rate of settings) if (!isList(rate)) this.#terms.rates.noteSet(rate);
    return result;
  }

  /** Makes changes with `kafka-configs`, one entity at a time. */
  alter(changes: readonly Change[]): Promise<void> {
    return this.make(
      changes.filter(({ values }) => values.length > 0),
      async () => {
        for (const own of groupBy(changes, ({ type, name }) => `${type}/${name}`).values())
          await this.#admin.alter(own[0]!, new Map(own.map(({ key, value }) => [key, value])));
      },
    );
  }

  /**
   * Forgets the claims on topic lists that the poll shows without our entries, so that later polls need not
   * describe those topics.
   */
  forgetCleared(cluster: Cluster, except: readonly string[]): Promise<void> {
    const isSeen = ({ name }: Claim): boolean => cluster.topics.has(name) && !except.includes(name);
    const lists = this.#claims.all.filter(isList).filter(isSeen);
    return this.#claims.remove(lists.filter((list) => !this.#claims.isInForce(list, cluster)));
  }

  /**
   * Removes this plan's throttle settings, and forgets those that are already gone. It skips brokers that are
   * down, topics that it cannot see, and settings that another reassignment needs. None of the plan's moves
   * may be in flight.
   *
   * @param cluster A poll of all topics.
   * @param mayVerify Whether to try `--verify`, which removes all settings in one call.
   * @returns Whether it has called a tool. If so, call it again after another poll.
   */
  async release(cluster: Cluster, mayVerify: boolean): Promise<boolean> {
    const claims = this.#claims;
    const due = claims.all.filter((each) =>
      isList(each) ? !cluster.unseen.has(each.name) : !isDown(cluster, Number(each.name)),
    );
    if (due.length === 0) return false;
    const left = new Set(due.filter((each) => claims.needsUndoing(each, cluster)));
    if (cluster.brokers === null) {
      if ((mayVerify || left.size > 0) && (await this.clearAtOnce(cluster))) return true;
      // Without `kafka-configs` only the lists are visible. `--verify` removes lists and rates together, so
      // empty lists mean that the rates are gone.
      if (left.size === 0 && cluster.moving.size === 0) await claims.remove(due);
      return false;
    }
    if (await this.#mendUndone(due, cluster)) return true;
    await claims.remove(due.filter((each) => !left.has(each) && !claims.mayReturn(each, cluster)));
    const inUse = brokersInUse(cluster);
    // A reassignment that goes on gets back the rate that it had. If that is not known, it keeps ours.
    const hasLowered = (rate: Claim): boolean =>
      claims.isShared(rate, rate.before) && Number(rate.before) > Number(valueOf(rate, cluster));
    const changes = [...left]
      .filter((claim) => isList(claim) || !inUse.has(claim.name) || hasLowered(claim))
      .map((claim) => ({ ...claim, values: [], value: this.#restOf(claim, cluster) }))
      .filter((change) => change.value === null || change.value !== valueOf(change, cluster));
    this.#undone = new Map(changes.map((change) => [idOf(change), valueOf(change, cluster)]));
    if (changes.length === 0) return false;
    if (!(mayVerify && (await this.clearAtOnce(cluster)))) await this.alter(changes);
    return true;
  }

  /**
   * Returns the value that a setting should have once our part is removed. List entries of partitions in
   * flight stay.
   */
  #restOf(claim: Claim, cluster: Cluster): string | null {
    if (!isList(claim)) return this.#claims.foreignRate(claim, cluster) ?? null;
    const foreign = new Set(this.#claims.foreignEntries(claim, cluster));
    const stays = (entry: string): boolean =>
      foreign.has(entry) || cluster.moving.has(partitionOf(claim.name, entry));
    return entriesOf(claim, cluster).filter(stays).join() || null;
  }

  /**
   * Restores the rates that were deleted just as another reassignment began to use them. Returns whether
   * there were any.
   */
  async #mendUndone(claims: readonly Claim[], cluster: Cluster): Promise<boolean> {
    const inUse = brokersInUse(cluster);
    const changes = claims.flatMap((claim) => {
      const value = this.#undone.get(idOf(claim));
      const isMissed = !isList(claim) && inUse.has(claim.name) && valueOf(claim, cluster) === undefined;
      return isMissed && value ? [{ ...claim, values: [], value }] : [];
    });
    await this.alter(changes);
    return changes.length > 0;
  }

  /** Runs `--verify` if it would delete nothing but our settings. Returns whether it has run. */
  async clearAtOnce(cluster: Cluster): Promise<boolean> {
    const claims = this.#claims;
    const hasForeignRate = [...(cluster.brokers ?? [])].some(([id, rates]) =>
      [...rates.keys()].some((key) => claims.foreignRate(rateOn(id, key), cluster) !== undefined),
    );
    if (hasForeignRate || cluster.moving.size > 0) return false;
    const isOurs = (name: string): boolean =>
      cluster.topics.has(name) &&
      LISTS.every((key) => claims.foreignEntries({ type: 'topics', name, key }, cluster).length === 0);
    const claimed = claims.topics.filter(isOurs);
    // The tool needs a topic in its file, even if only broker rates are left to remove.
    const topics = claimed.length > 0 ? claimed : [...cluster.topics.keys()].filter(isOurs).slice(0, 1);
    const rows = topics.map((topic) => {
      const { replicas } = partitionIn(cluster, { topic, partition: 0 })!;
      // The tool would time out if its file named a broker that is down.
      return { topic, partition: 0, to: replicas.filter((id) => !isDown(cluster, id)) };
    });
    if (rows.length === 0) return false;
    this.#terms.rates.noteAllRemoved();
    await this.#admin.clearThrottles(rows).catch(unlessToolFailure);
    return true;
  }
}
