import { ascending, groupBy, nameOf, without } from '../model.ts';
import type { Move } from '../steps.ts';
import { unlessToolFailure, type Admin, type Entity } from './admin.ts';
import type { Claim, Claims } from './claims.ts';
import { isDown, originIn, partitionIn, type Cluster } from './cluster.ts';

const LEADER_LIST = 'leader.replication.throttled.replicas';
const FOLLOWER_LIST = 'follower.replication.throttled.replicas';
const RATES = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'];

/** How a throttle comes about. */
export interface Throttling {
  /** Whether `--execute` must set it. Otherwise it is set already. */
  readonly needsExecute: boolean;
  /** The brokers that keep a rate that somebody else has set. */
  readonly foreign: readonly number[];
}

/**
 * Sets and removes the throttle of a run, and no setting of anybody else.
 *
 * Kafka's `--execute --throttle` overwrites the settings of every topic and broker that it involves, and `--verify`
 * deletes those of all brokers. They need only one call, so they are used wherever they touch nothing but our own
 * settings. Otherwise `kafka-configs` changes one entity at a time: a foreign rate stays in force, and our entries
 * join a foreign list and leave it again.
 */
export class Throttles {
  readonly #admin: Admin;
  readonly #claims: Claims;

  constructor(admin: Admin, claims: Claims) {
    this.#admin = admin;
    this.#claims = claims;
  }

  /** The entities that may have settings of ours. */
  claimed(type: Entity['type']): string[] {
    return [...new Set(this.#claims.all.filter((claim) => claim.type === type).map(({ name }) => name))];
  }

  /** Takes over the throttle of moves that were started by hand, with `--execute --throttle` and a file of this plan. */
  async adopt(moving: readonly Move[], cluster: Cluster): Promise<void> {
    if (moving.length === 0 || this.#claims.all.length > 0) return;
    const settings = settingsFor(moving, cluster, '');
    const isAsKafkaSets = (list: Claim): boolean => {
      const entries = entriesOf(valueOf(list, cluster));
      return list.values.every((entry) => entries.includes(entry));
    };
    if (!settings.filter(isList).every(isAsKafkaSets)) return;
    await this.#claims.add(
      settings.map((each) => (isList(each) ? each : { ...each, values: [valueOf(each, cluster) ?? ''] })),
    );
  }

  /** Throttles moves that are in flight or about to start. */
  async apply(moves: readonly Move[], cluster: Cluster, throttleBytes: number): Promise<Throttling> {
    const all = settingsFor(moves, cluster, String(throttleBytes));
    const wanted = all.filter((each) => isList(each) || !isDown(cluster, Number(each.name)));
    const foreign = wanted.filter((each) => this.#isForeign(each, cluster));
    const names = new Set(moves.map(nameOf));
    // Kafka's tool also throttles the reassignments of others, and times out on a broker that is down.
    const isAlone = [...cluster.moving.keys()].every((name) => names.has(name));
    if (cluster.brokers === null || (isAlone && foreign.length === 0 && wanted.length === all.length)) {
      // If a move ends just before the call, Kafka's tool lists its new replicas as the senders.
      const senders = moves.map(({ topic, partition, to }): Claim => {
        return {
          type: 'topics',
          name: topic,
          key: LEADER_LIST,
          values: to.map((id) => `${partition}:${id}`),
        };
      });
      await this.#claims.add([...wanted, ...senders]);
      return { needsExecute: true, foreign: [] };
    }
    const own = wanted.flatMap((each): Claim[] => {
      const value = valueOf(each, cluster);
      if (!isList(each)) return foreign.includes(each) || value === each.values[0] ? [] : [each];
      const entries = entriesOf(value);
      const values = each.values.filter((entry) => !entries.includes(entry));
      return value === '*' || values.length === 0 ? [] : [{ ...each, values }];
    });
    await this.#claims.add(own);
    for (const claims of byEntity(own)) {
      const settings = claims.map((claim): [string, string] => {
        const before = isList(claim) ? entriesOf(valueOf(claim, cluster)) : [];
        return [claim.key, [...before, ...claim.values].join()];
      });
      await this.#admin.alter(claims[0]!, new Map(settings));
    }
    const brokers = foreign.filter((each) => !isList(each)).map(({ name }) => Number(name));
    return { needsExecute: false, foreign: ascending(new Set(brokers)) };
  }

  /**
   * Removes our settings, except those of brokers that are down. None of our moves may be in flight.
   * @param seen a look that includes the claimed topics
   * @param keepsRates whether the rates may stay for the next batch, if that saves calls
   */
  async release(seen: Cluster, { keepsRates }: { readonly keepsRates: boolean }): Promise<void> {
    if (this.#claims.all.length === 0) return;
    const cluster = (await this.#clearAtOnce(seen)) ? await this.#admin.look(this.claimed('topics')) : seen;
    const due = this.#claims.all.filter((each) => isList(each) || !isDown(cluster, Number(each.name)));
    const left = new Set(due.filter((each) => this.#isInForce(each, cluster)));
    if (cluster.brokers === null) {
      // Only the lists can be seen, and `--verify` removes the rates together with them.
      if (left.size === 0 && seen.moving.size === 0) await this.#claims.remove(due);
      return;
    }
    await this.#claims.remove(due.filter((each) => !left.has(each)));
    for (const claims of byEntity([...left].filter((each) => isList(each) || !keepsRates))) {
      const settings = claims.map((claim): [string, string | null] => {
        const others = isList(claim) ? this.#foreignEntries(claim, cluster) : [];
        return [claim.key, others.length === 0 ? null : others.join()];
      });
      await this.#admin.alter(claims[0]!, new Map(settings));
      await this.#claims.remove(claims);
    }
  }

  /** Runs `--verify` if it would delete nothing but our settings. Returns whether it has run. */
  async #clearAtOnce(cluster: Cluster): Promise<boolean> {
    const hasForeignRate = [...(cluster.brokers ?? [])].some(([id, rates]) =>
      [...rates.keys()].some((key) => this.#isForeign({ type: 'brokers', name: String(id), key }, cluster)),
    );
    if (hasForeignRate || cluster.moving.size > 0) return false;
    const isOurs = (name: string): boolean =>
      cluster.topics.has(name) &&
      [LEADER_LIST, FOLLOWER_LIST].every((key) => !this.#isForeign({ type: 'topics', name, key }, cluster));
    const claimed = this.claimed('topics').filter(isOurs);
    // The tool needs a topic even if only rates are left.
    const topics = claimed.length > 0 ? claimed : [...cluster.topics.keys()].filter(isOurs).slice(0, 1);
    const rows = topics.map((topic) => {
      const { replicas } = partitionIn(cluster, { topic, partition: 0 })!;
      // The tool would time out on a broker in its file that is down.
      return { topic, partition: 0, to: replicas.filter((id) => !isDown(cluster, id)) };
    });
    if (rows.length === 0) return false;
    await this.#admin.clearThrottles(rows).catch(unlessToolFailure);
    return true;
  }

  /** Whether the setting is, or includes, somebody else's. A rate that an operator has changed becomes theirs. */
  #isForeign(setting: Omit<Claim, 'values'>, cluster: Cluster): boolean {
    if (isList(setting)) return this.#foreignEntries(setting, cluster).length > 0;
    return valueOf(setting, cluster) !== undefined && !this.#isInForce(setting, cluster);
  }

  /** Whether the setting is, or includes, ours. */
  #isInForce(setting: Omit<Claim, 'values'>, cluster: Cluster): boolean {
    const value = valueOf(setting, cluster);
    const own = this.#claims.valuesOf(setting);
    if (value === undefined || own === undefined) return false;
    if (!isList(setting)) return value === null || own.includes(value);
    return value === '' || entriesOf(value).some((entry) => own.includes(entry));
  }

  #foreignEntries(list: Omit<Claim, 'values'>, cluster: Cluster): string[] {
    const own = new Set(this.#claims.valuesOf(list));
    return entriesOf(valueOf(list, cluster)).filter((entry) => !own.has(entry));
  }
}

/** The settings that `--execute --throttle` makes: old replicas send slowly, and new ones receive slowly. */
function settingsFor(moves: readonly Move[], cluster: Cluster, rate: string): Claim[] {
  const sourcesOf = (move: Move): readonly number[] => originIn(cluster, move);
  const lists = [...groupBy(moves, ({ topic }) => topic)].flatMap(([name, own]): Claim[] => {
    const entries = (brokersOf: (move: Move) => readonly number[]): string[] =>
      own.flatMap((move) => brokersOf(move).map((id) => `${move.partition}:${id}`));
    const receivers = entries((move) => without(move.to, sourcesOf(move)));
    return [
      { type: 'topics', name, key: LEADER_LIST, values: entries(sourcesOf) },
      { type: 'topics', name, key: FOLLOWER_LIST, values: receivers },
    ];
  });
  const ids = ascending(new Set(moves.flatMap((move) => [...sourcesOf(move), ...move.to])));
  const rates = ids.flatMap((id) =>
    RATES.map((key): Claim => ({ type: 'brokers', name: String(id), key, values: [rate] })),
  );
  return [...lists, ...rates];
}

/** `undefined` if the setting is not there or cannot be seen, and `null` if Kafka hides its value. */
function valueOf({ type, name, key }: Omit<Claim, 'values'>, cluster: Cluster): string | null | undefined {
  const settings =
    type === 'topics' ? cluster.topics.get(name)?.throttled : cluster.brokers?.get(Number(name));
  return settings?.get(key);
}

function isList({ type }: Entity): boolean {
  return type === 'topics';
}

function entriesOf(list: string | null | undefined): string[] {
  return (list ?? '').split(',').filter((entry) => entry !== '');
}

function byEntity(claims: readonly Claim[]): Claim[][] {
  return [...groupBy(claims, ({ type, name }) => `${type}/${name}`).values()];
}
