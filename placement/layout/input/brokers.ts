import {
  brokenConstraint,
  constraintsRow,
  hasWorkerLabel,
  isLive,
  isServing,
  whyLeadsNothing,
  whyNoNewCopies,
  whyNoNewLeaders,
  type Broker,
  type Lifecycle,
  type Policy,
  type Ruled,
} from '../../model/index.ts';
import { deployAmong, LAST_PLACE, placeOf, tierOf, type Deploy } from '../../service/index.ts';
import { BrokerColumns } from './broker-columns.ts';
import { shares, type Shares } from './shares.ts';

/** The group of the live brokers that are alone in their zones. */
export const SOLO = 0;
/** The group that contains only `BrokerTable.nowhere`, where the vacant positions are. */
export const VACANT = 1;

/**
 * The ranks by which brokers are chosen to lead; lower is better. A broker without any of these drawbacks has
 * the index of its zone in `leaderZones` as its rank. From `late` on, there is one rank for each value of
 * `BrokerTable.late`. An unreachable broker is the very last choice, since no copy could follow it.
 */
export const RANK = {
  damped: 17,
  cordoned: 18,
  leaving: 19,
  late: 20,
  barred: 20 + LAST_PLACE,
  unreachable: 21 + LAST_PLACE,
} as const;
const UNREACHABLE_PLACE = RANK.unreachable - RANK.late + 1;

const TIER_WORDS = {
  ready: null,
  onTrial: 'of a release that has not served a shard yet',
  damped: 'damping',
  outgoing: 'of the release that a deploy replaces',
} as const;

/** The facts outside the brokers' rows that affect their ranks. */
interface Circumstances {
  /** The brokers that have missed a deadline to confirm. */
  readonly late?: ReadonlySet<string> | undefined;
  /** Cluster time, ms. If it is absent, no deploy counts as under way. */
  readonly nowMs?: number;
  /** Set in the pool of an ephemeral resource, whose shards need no link between brokers. */
  readonly needsNoLinks?: boolean;
}

/**
 * The brokers of a snapshot, sorted by id. The rest of the layout identifies a broker by its index in this
 * table.
 *
 * A *pool* is a table of the same brokers as one resource sees them. In a pool, a broker that breaks the
 * resource's constraints counts as draining. A *narrow* pool leaves such brokers out, and has indexes of its own.
 */
export class BrokerTable {
  readonly rows: readonly Broker[];
  /**
   * The index after the last broker. This pseudo-broker has the positions that no real broker takes, and it
   * has an entry in every array.
   */
  readonly nowhere: number;
  /** The index of each broker in the table of all brokers. Only in a narrow pool is that another index. */
  readonly inWhole: Int32Array;
  readonly weight: Int32Array;
  readonly cap: Int32Array;
  readonly hash: Int32Array;
  /**
   * For each broker, 1 if the broker may lead shards and have copies: it is live, is not asked to drain, and
   * meets the constraints.
   */
  readonly live: Uint8Array;
  /** For each broker, 1 if the broker is live or draining. */
  readonly serving: Uint8Array;
  /**
   * The zone of each broker, as the index of the first broker in that zone. A broker without a zone is a zone
   * of its own.
   */
  readonly zone: Int32Array;
  readonly liveList: readonly number[];
  /** The live brokers, grouped by zone. Zones without a live broker are left out. */
  readonly zones: readonly (readonly number[])[];
  /**
   * The brokers of each group: SOLO, VACANT, and then each zone with several live brokers. Zone rules treat
   * the brokers of a group alike. All pools have the same groups.
   */
  readonly groups: readonly (readonly number[])[];
  readonly groupOf: Int32Array;
  /**
   * For each broker, 1 if the broker is *open*: live, and taking new copies. The other live brokers are
   * *closed*, and only keep their copies.
   */
  readonly takes: Uint8Array;
  /**
   * Each broker's place in the order of preference; 0 is best. A broker above 0 is *late*: a worker that is
   * not ready, or a broker that is unreachable or has missed a deadline to confirm. A late broker keeps what it has, and is
   * among the last to get more.
   */
  readonly late: Uint8Array;
  readonly open: readonly number[];
  /** `groups`, with only the open brokers and nowhere. */
  readonly openGroups: readonly (readonly number[])[];
  readonly closed: readonly number[];
  readonly leaderZones: readonly string[];
  /**
   * The rank of each broker (see `RANK`). A shard is led by a broker of the lowest rank that the shard can
   * reach.
   */
  readonly rank: Int32Array;
  /** The open brokers of the lowest rank. These brokers share the leaderships. */
  readonly leading: readonly number[];
  /** The deploy that is under way, if this is a pool of workers with several releases. Otherwise `null`. */
  readonly deploy: Deploy | null;
  /** Whether this is the pool of a resource for workers, and no such worker is running. */
  readonly lacksWorkers: boolean;
  /** The constraints and leader zones that define this pool. It is `null` in the table of all brokers. */
  readonly #rules: Ruled | null;
  readonly #columns: BrokerColumns;
  /** The rank that each broker has in a pool that it is not in. */
  readonly #outsideRank: Int32Array;
  readonly #hasUnreachable: boolean;
  readonly #circumstances: Circumstances;
  readonly #pools = new Map<string, BrokerTable>();
  #excluded: readonly number[] | undefined;

  /** @param brokers - the rows or their columns, or for a pool the table that it is made from */
  constructor(
    brokers: readonly Broker[] | BrokerColumns | BrokerTable,
    rules: Ruled | null = null,
    circumstances: Circumstances = {},
  ) {
    const base = brokers instanceof BrokerTable ? brokers : null;
    const columns = (this.#columns = BrokerTable.#columnsOf(brokers));
    const rows = (this.rows = columns.rows);
    this.nowhere = rows.length;
    this.inWhole = columns.inWhole;
    this.weight = columns.weight;
    this.cap = columns.cap;
    this.hash = columns.hash;
    this.serving = columns.serving;
    this.zone = columns.zone;
    this.groups = columns.groups;
    const fitting = rules === null ? rows : columns.labels.fitting(rules);
    this.liveList = fitting.filter(isLive).map(({ id }) => this.indexOf(id));
    this.live = new Uint8Array(rows.length + 1);
    this.takes = new Uint8Array(rows.length + 1);
    this.groupOf = this.counts();
    this.groupOf[this.nowhere] = VACANT;
    for (const b of this.liveList) {
      this.live[b] = 1;
      this.takes[b] = Number(whyNoNewCopies(rows[b]) === null);
      this.groupOf[b] = columns.groupOf[b]!;
    }
    this.zones = columns.byZone(this.liveList);
    this.open = this.liveList.filter((b) => this.takes[b] === 1);
    const openGroups = this.groups.map((_, group): number[] => (group === VACANT ? [this.nowhere] : []));
    for (const b of this.zones.flat()) if (this.takes[b] === 1) openGroups[this.groupOf[b]!]!.push(b);
    this.openGroups = openGroups;
    this.closed = this.liveList.filter((b) => this.takes[b] === 0);
    this.#rules = rules;
    this.#hasUnreachable = circumstances.needsNoLinks !== true && columns.hasUnreachable;
    this.#circumstances = circumstances;
    const { nowMs } = circumstances;
    const isOfWorkers = rules !== null && hasWorkerLabel(rules.constraints?.brokers);
    const workers = isOfWorkers ? fitting : [];
    this.lacksWorkers = isOfWorkers && !workers.some(isServing);
    this.deploy = nowMs === undefined ? null : deployAmong(workers, nowMs);
    const place = (row: Broker): number =>
      this.#isUnreachable(row)
        ? UNREACHABLE_PLACE
        : placeOf(row, { deploy: this.deploy, isLate: circumstances.late?.has(row.id) === true });
    // Only the pool's own brokers are visited. The others are as in the table that the pool was made from.
    this.late = base?.late.slice() ?? new Uint8Array(rows.length + 1);
    this.#outsideRank = base
      ? base.#outsideRank
      : columns.column((row) => (whyLeadsNothing(row) === null ? RANK.leaving : RANK.barred), RANK.leaving);
    this.rank = this.#outsideRank.slice();
    this.leaderZones = rules?.leaderZones ?? [];
    for (const row of fitting) {
      const b = this.indexOf(row.id);
      this.late[b] = place(row);
      if (this.live[b] === 0 || this.rank[b] === RANK.barred) continue;
      this.rank[b] = this.takes[b] === 0 ? RANK.cordoned : this.openRank(b);
    }
    this.leading = this.best(this.open);
  }

  static #columnsOf(brokers: readonly Broker[] | BrokerColumns | BrokerTable): BrokerColumns {
    if (brokers instanceof BrokerTable) return brokers.#columns;
    return brokers instanceof BrokerColumns ? brokers : new BrokerColumns(brokers);
  }

  /** The brokers that are live, but break the constraints of this pool. */
  get excluded(): readonly number[] {
    return (this.#excluded ??= this.#columns.liveByZone.filter((b) => this.live[b] === 0));
  }

  /** Returns the brokers that meet the constraints of a resource. */
  fitting(resource: Ruled): Broker[] {
    return this.#columns.labels.fitting(resource);
  }

  /** Returns a table of only these brokers, whose pools are narrow. */
  narrowedTo(brokers: readonly Broker[]): BrokerTable {
    return new BrokerTable(new BrokerColumns(brokers, this.#columns), null, this.#circumstances);
  }

  /**
   * Returns the pool of a resource. Resources with the same rules share one pool. A resource without rules
   * gets this table itself, unless the cluster has workers, which that resource must not use.
   */
  poolOf(resource: Ruled & { readonly durable?: boolean }, policy: Policy): BrokerTable {
    const { constraints = null, leaderZones: own } = resource;
    const needsNoLinks = resource.durable === false && this.#hasUnreachable;
    const leaderZones = own ?? policy.leaderZones ?? [];
    if (constraints === null && leaderZones.length === 0 && !this.#columns.hasWorkers && !needsNoLinks)
      return this;
    const key = JSON.stringify([constraints && constraintsRow(constraints), leaderZones, needsNoLinks]);
    if (!this.#pools.has(key))
      this.#pools.set(
        key,
        new BrokerTable(this, { constraints, leaderZones }, { ...this.#circumstances, needsNoLinks }),
      );
    return this.#pools.get(key)!;
  }

  /**
   * Returns the index of the broker's zone in `leaderZones`, or the length of that list if the zone is not in
   * it.
   */
  zoneRank(b: number): number {
    const at = this.leaderZones.indexOf(this.rows[b]!.zone ?? '');
    return at < 0 ? this.leaderZones.length : at;
  }

  /**
   * Returns the rank that the broker has while it is open, which is also the rank that it would have without
   * a cordon.
   */
  openRank(b: number): number {
    if (this.late[b]! > 0) return RANK.late + this.late[b]! - 1;
    return this.rows[b]!.damping === undefined ? this.zoneRank(b) : RANK.damped;
  }

  isLateToConfirm(b: number): boolean {
    return this.#circumstances.late?.has(this.id(b)) === true;
  }

  isLeading(b: number): boolean {
    return this.takes[b] === 1 && this.rank[b] === this.rank[this.leading[0]!];
  }

  /** Whether the broker is open, but ranks behind the others because it is late. */
  ranksLate(b: number): boolean {
    return this.rank[b]! >= RANK.late && this.rank[b] !== RANK.barred;
  }

  /** Returns the brokers in `among` that have the lowest rank. */
  best(among: readonly number[], rankOf = (b: number) => this.rank[b]!): number[] {
    const lowest = among.reduce((low, b) => Math.min(low, rankOf(b)), Infinity);
    return among.filter((b) => rankOf(b) === lowest);
  }

  /**
   * Whether the broker has no share of the leaderships for a reason other than its zone, such as damping, a
   * cordon or a drain.
   */
  isLastChoice(b: number): boolean {
    return this.rank[b]! >= RANK.damped && !this.isLeading(b);
  }

  /**
   * Whether a leadership may move from one broker to another. A cordoned or late broker keeps its
   * leaderships. A damped broker takes a leadership only from a broker of a worse rank. During a deploy, no
   * leadership moves merely for balance.
   */
  mayHandOver(from: number, to: number): boolean {
    const { rank, takes } = this;
    return (
      takes[to] === 1 &&
      rank[from] !== RANK.cordoned &&
      !this.ranksLate(from) &&
      (this.deploy === null || rank[from]! > RANK.cordoned) &&
      (rank[to]! < RANK.damped || rank[from]! > RANK.damped)
    );
  }

  /** Divides `count` leaderships among the given brokers, by weight and within their caps. */
  sharesAmong(among: readonly number[], count: number): Shares {
    const live = new Uint8Array(this.live.length);
    for (const b of among) live[b] = 1;
    return shares(count, { live, weight: this.weight, cap: this.cap });
  }

  /** Returns a new array of counters, with a zero for every broker and for `nowhere`. */
  counts(): Int32Array {
    return new Int32Array(this.nowhere + 1);
  }

  find(id: string): number | undefined {
    return this.#columns.index.get(id);
  }

  /** The reverse of `inWhole`. A broker that is left out of this pool is `nowhere`. */
  fromWhole(b: number): number {
    return this.#columns.fromWhole === null ? b : (this.#columns.fromWhole.get(b) ?? this.nowhere);
  }

  /** @throws {Error} If the snapshot has no such broker; assignments never name one. */
  indexOf(id: string): number {
    const b = this.#columns.index.get(id);
    if (b === undefined) throw new Error(`the snapshot has no broker ${id}`);
    return b;
  }

  id(b: number): string {
    return this.rows[b]!.id;
  }

  zoneName(b: number): string {
    return this.rows[b]!.zone ?? this.id(b);
  }

  isDraining(b: number): boolean {
    return this.serving[b] === 1 && this.live[b] === 0;
  }

  /** The lifecycle to show people: a live broker that is asked to drain is draining. */
  lifecycle(b: number): Lifecycle {
    return this.serving[b] === 1 && !isLive(this.rows[b]) ? 'draining' : this.rows[b]!.lifecycle;
  }

  /**
   * Describes the broker's state for people: its lifecycle, or for a live broker the constraint or mode that
   * limits it.
   */
  stateText(b: number): string {
    const row = this.rows[b]!;
    return isLive(row)
      ? ((this.#rules && brokenConstraint(row, this.#rules)) ??
          whyNoNewLeaders(row) ??
          this.#whyLate(row) ??
          'live')
      : this.lifecycle(b);
  }

  #isUnreachable(row: Broker): boolean {
    return this.#hasUnreachable && row.unreachable === true;
  }

  #whyLate(row: Broker): string | null {
    if (this.#isUnreachable(row)) return 'unreachable';
    if (this.#circumstances.late?.has(row.id) === true) return 'late to confirm';
    return TIER_WORDS[tierOf(row, this.deploy)];
  }
}
