import { ascending, groupBy, nameOf, without } from '../model.ts';
import type { Move } from '../steps.ts';
import type { Admin, Entity } from './admin.ts';
import type { Claim, Claims } from './claims.ts';
import { isDown, originIn, partitionIn, type Cluster } from './cluster.ts';
import { unlessToolFailure } from './failures.ts';
import { isRepair } from './standing.ts';

const LEADER_LIST = 'leader.replication.throttled.replicas';
const FOLLOWER_LIST = 'follower.replication.throttled.replicas';
const RATES = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'];

/** How the settings of a cluster differ from those that some moves need. */
export interface Throttling {
  /** The rate on brokers without one of somebody else's; `null` if no move is to be throttled. */
  readonly bytes: number | null;
  /** The brokers that keep a rate that somebody else has set on them. */
  readonly foreign: readonly number[];
  /** Whether a default for all brokers applies in place of the run's rate. */
  readonly isDefault: boolean;
  /** The repairs that a list of somebody else's throttles all the same. */
  readonly slowRepairs: readonly Move[];
  readonly changes: readonly Change[];
  /** If `--execute --throttle` makes all changes, and touches nothing of others: the settings that it makes. */
  readonly byExecute: readonly Claim[] | null;
}

/** A setting, the values of ours that it is to get, and its whole new value; `null` deletes it. */
interface Change extends Claim {
  readonly value: string | null;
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
  readonly #rate: string;
  /** Whether this run has set its rate. Until then, a rate of ours whose value cannot be seen may be that of an earlier run. */
  #hasSetRate = false;

  constructor(admin: Admin, claims: Claims, bytes: number) {
    this.#admin = admin;
    this.#claims = claims;
    this.#rate = String(bytes);
  }

  /** Whether the cluster may have settings of ours. */
  get hasClaims(): boolean {
    return !this.#claims.isEmpty;
  }

  /** Takes over the throttle of moves that were started by hand, with `--execute --throttle` and a file of this plan. */
  async adopt(moving: readonly Move[], cluster: Cluster): Promise<void> {
    if (moving.length === 0 || this.hasClaims) return;
    const settings = settingsFor(moving, cluster, () => '');
    const isAsKafkaSets = (list: Claim): boolean => {
      const entries = entriesOf(valueOf(list, cluster));
      return list.values.every((entry) => entries.includes(entry));
    };
    if (!settings.filter(isList).every(isAsKafkaSets)) return;
    await this.#claims.add(
      settings.map((each) => (isList(each) ? each : { ...each, values: [valueOf(each, cluster) ?? ''] })),
    );
  }

  /** Compares the cluster with what moves need that are in flight or about to start: a throttle, except for repairs. */
  compare(moves: readonly Move[], cluster: Cluster): Throttling {
    const copies = (move: Move): boolean => without(move.to, originIn(cluster, move)).length > 0;
    const repairs = new Set(moves.filter((move) => isRepair(move, cluster)));
    const others = moves.filter((move) => !repairs.has(move));
    const throttled = others.some(copies) ? others : [];
    // A default whose value Kafka hides needs no rate of ours.
    const rateOf = (key: string): string | null =>
      cluster.defaults.has(key) ? (cluster.defaults.get(key) ?? null) : this.#rate;
    const all = settingsFor(throttled, cluster, rateOf);
    const wanted = all.filter((each) => isList(each) || !isDown(cluster, Number(each.name)));
    const foreign = wanted.filter((each) => this.#isForeign(each, cluster));
    const rates = wanted.filter((each) => !isList(each) && !foreign.includes(each));
    const changes = [
      ...this.#listChanges(wanted.filter(isList), [...repairs], cluster),
      ...rates
        .filter((rate) => this.#lacks(rate, cluster))
        .map((rate) => ({ ...rate, value: rate.values.join() })),
    ];
    const names = new Set(throttled.map(nameOf));
    // Kafka's tool throttles every reassignment in flight with one rate, and times out on a broker that is down.
    const isAlone = repairs.size === 0 && [...cluster.moving.keys()].every((name) => names.has(name));
    const [leaders, followers] = RATES.map(rateOf);
    const fitsExecute =
      isAlone &&
      foreign.length === 0 &&
      wanted.length === all.length &&
      leaders !== null &&
      leaders === followers;
    const useExecute = throttled.length > 0 && (fitsExecute || cluster.brokers === null);
    return {
      bytes: throttled.length === 0 ? null : Number(followers ?? this.#rate),
      foreign: ascending(new Set(foreign.filter((each) => !isList(each)).map(({ name }) => Number(name)))),
      isDefault: throttled.length > 0 && RATES.some((key) => cluster.defaults.has(key)),
      slowRepairs: [...repairs].filter((move) => this.#isListedByOthers(move, cluster)),
      // Without `kafka-configs`, nothing else can change a setting.
      changes:
        cluster.brokers !== null ? changes : changes.filter(({ values }) => useExecute && values.length > 0),
      byExecute: useExecute ? [...settingsFor(moves, cluster, rateOf), ...moves.map(sendersAfter)] : null,
    };
  }

  /** Whether the settings of brokers, or those of topics, are not what these moves in flight need. */
  differs(type: Entity['type'], moves: readonly Move[], cluster: Cluster): boolean {
    return this.compare(moves, cluster).changes.some((change) => change.type === type);
  }

  /** Records settings, and then lets `set` make them. Only a later look shows whether that has worked. */
  async make<T>(settings: readonly Claim[], set: () => Promise<T>): Promise<T> {
    await this.#claims.add(settings);
    const result = await set();
    this.#hasSetRate ||= !settings.every(isList);
    return result;
  }

  /** Makes changes with `kafka-configs`, one entity at a time. */
  alter(changes: readonly Change[]): Promise<void> {
    const claims = changes
      .filter(({ values }) => values.length > 0)
      .map(({ value: _value, ...claim }) => claim);
    return this.make(claims, async () => {
      for (const own of byEntity(changes))
        await this.#admin.alter(own[0]!, new Map(own.map(({ key, value }) => [key, value])));
    });
  }

  /**
   * Forgets our settings that are gone, and removes the others, except those of brokers that are down and of topics that it cannot see.
   * None of our moves may be in flight.
   *
   * @param cluster a look at all topics
   * @param mayVerify whether to try `--verify`, which takes one call for all settings
   * @returns whether it has called a tool. Then call it again after another look
   */
  async release(cluster: Cluster, mayVerify: boolean): Promise<boolean> {
    const due = this.#claims.all.filter((each) =>
      isList(each) ? !cluster.unseen.has(each.name) : !isDown(cluster, Number(each.name)),
    );
    if (due.length === 0) return false;
    const left = new Set(due.filter((each) => this.#isInForce(each, cluster)));
    if (cluster.brokers === null) {
      if ((mayVerify || left.size > 0) && (await this.#clearAtOnce(cluster))) return true;
      // Only the lists can be seen, and `--verify` removes the rates together with them.
      if (left.size === 0 && cluster.moving.size === 0) await this.#claims.remove(due);
      return false;
    }
    await this.#claims.remove(due.filter((each) => !left.has(each)));
    if (left.size === 0) return false;
    if (mayVerify && (await this.#clearAtOnce(cluster))) return true;
    const rest = (claim: Claim): string | null =>
      (isList(claim) && this.#foreignEntries(claim, cluster).join()) || null;
    await this.alter([...left].map((claim) => ({ ...claim, values: [], value: rest(claim) })));
    return true;
  }

  /** Returns the lists that lack an entry of `wanted`, or have an entry of ours for a repair. */
  #listChanges(wanted: readonly Claim[], repairs: readonly Move[], cluster: Cluster): Change[] {
    const needed = new Map(wanted.map(({ name, key, values }) => [`${name} ${key}`, values]));
    const repaired = new Set(repairs.map(nameOf));
    const names = new Set([...wanted.map(({ name }) => name), ...repairs.map(({ topic }) => topic)]);
    return [...names].flatMap((name) =>
      [LEADER_LIST, FOLLOWER_LIST].flatMap((key): Change[] => {
        const list = { type: 'topics', name, key } as const;
        const before = entriesOf(valueOf(list, cluster));
        const own = this.#claims.valuesOf(list) ?? new Set();
        const kept = new Set(
          before.filter((entry) => !own.has(entry) || !repaired.has(`${name}-${entry.split(':')[0]}`)),
        );
        const values = kept.has('*')
          ? []
          : (needed.get(`${name} ${key}`) ?? []).filter((entry) => !kept.has(entry));
        const isSame = values.length === 0 && before.every((entry) => kept.has(entry));
        return isSame ? [] : [{ ...list, values, value: [...kept, ...values].join() || null }];
      }),
    );
  }

  #isListedByOthers({ topic: name, partition }: Move, cluster: Cluster): boolean {
    const entries = [LEADER_LIST, FOLLOWER_LIST].flatMap((key) =>
      this.#foreignEntries({ type: 'topics', name, key }, cluster),
    );
    return entries.some((entry) => entry === '*' || entry.startsWith(`${partition}:`));
  }

  /** Whether a broker needs a rate of ours that it does not have. */
  #lacks(rate: Claim, cluster: Cluster): boolean {
    const value = cluster.brokers === null ? null : valueOf(rate, cluster);
    if (value === null) return !this.#hasSetRate;
    return value === undefined ? !cluster.defaults.has(rate.key) : value !== rate.values[0];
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
    const claimed = [...new Set(this.#claims.all.filter(isList).map(({ name }) => name))].filter(isOurs);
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
    if (!isList(setting)) return value === null || own.has(value);
    return value === '' || entriesOf(value).some((entry) => own.has(entry));
  }

  #foreignEntries(list: Omit<Claim, 'values'>, cluster: Cluster): string[] {
    const own = this.#claims.valuesOf(list) ?? new Set();
    return entriesOf(valueOf(list, cluster)).filter((entry) => !own.has(entry));
  }
}

/** The settings that `--execute --throttle` makes: old replicas send slowly, and new ones receive slowly. */
function settingsFor(
  moves: readonly Move[],
  cluster: Cluster,
  rateOf: (key: string) => string | null,
): Claim[] {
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
    RATES.flatMap((key): Claim[] => {
      const rate = rateOf(key);
      return rate === null ? [] : [{ type: 'brokers', name: String(id), key, values: [rate] }];
    }),
  );
  return [...lists, ...rates];
}

/** If a move ends just before `--execute`, Kafka's tool lists its new replicas as the senders. */
function sendersAfter({ topic, partition, to }: Move): Claim {
  return { type: 'topics', name: topic, key: LEADER_LIST, values: to.map((id) => `${partition}:${id}`) };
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

function byEntity(changes: readonly Change[]): Change[][] {
  return [...groupBy(changes, ({ type, name }) => `${type}/${name}`).values()];
}
