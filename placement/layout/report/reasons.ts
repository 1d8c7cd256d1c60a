import {
  hasWorkerLabel,
  isLive,
  isService,
  resourceKey,
  splitShard,
  type MoveRole,
  type PlacementSnapshot,
  type Reason,
  type Why,
} from '../../model/index.ts';
import { isLess } from '../flow/problem.ts';
import { admit } from '../rules/admission.ts';
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { LayoutInput } from '../input/input.ts';
import { partsOf } from '../input/parts.ts';
import { NONE } from '../input/sets.ts';
import { outside, type Shares } from '../input/shares.ts';
import type { LoadRatios } from '../load/ratios.ts';
import { tallyLoads } from '../load/stage.ts';
import { carriesText, loadText } from '../load/texts.ts';
import { memoized, computeTargets, type RoleShares, type Targets } from '../rules/targets.ts';

/** A reason lists this many other brokers, the nearest rivals first. */
const MOST_REJECTED = 5;

/**
 * The explanation of every new shard's placement. It has no counts, because a pass may place a million
 * shards, and nobody reads all their explanations.
 */
export const PLACED: Why = {
  rule: 'resource_share',
  detail: 'new shards are placed by the shares of their resource, and then by the shares of all shards',
  rejected: [],
  runnerUp: null,
};

/** The sentence that explains each rule. */
const RULES = {
  resource_share: PLACED.detail,
  in_sync_copy: 'it has no leader',
  draining_last_choice: 'it has no leader, and only draining brokers have all its records',
  last_choice: 'it has no leader, and only brokers that should get no leadership have all its records',
  constraint: "a broker that breaks the resource's constraints gives it up",
  leads_nothing: 'its leader should lead nothing for now',
  leader_zone: 'a broker in an earlier one of its leaderZones can lead it',
  home: 'its leadership comes home to the broker that gave it away for a while',
  load: "it is one of a chain of hand-overs that brings a broker's load nearer to its bound (policy loadTolerance)",
  drain: 'a draining broker gives everything up',
  restore: 'it lacks a copy',
  surplus: 'it has more copies than its replication factor',
  resource: "the resource's leaders are uneven",
  cluster: 'the totals of leaders are uneven',
  zone: 'too many of its copies are in one zone',
  copies: "the resource's copies are uneven",
  copies_total: 'the totals of copies are uneven, or another move needs the place',
  size: 'it is part of an exchange that relieves a broker with too many bytes (policy sizeTolerance)',
  operator: 'an operator asked for it',
  shutdown: 'its leader is stopping',
};

/** The sentences for a service, where they differ. Its shards have owners, and no copies. */
const RULES_OF_SERVICES: Partial<typeof RULES> = {
  in_sync_copy: 'it has no owner',
  draining_last_choice: 'it has no owner, and only draining workers can take it',
  last_choice: 'it has no owner, and only workers that should get no shard can take it',
  constraint: "a worker that breaks the service's constraints gives it up",
  leads_nothing: 'its owner should own nothing for now',
  leader_zone: 'a worker in an earlier one of its leaderZones can own it',
  home: 'it comes home to the worker that gave it away for a while',
  load: "it is one of a chain of hand-overs that brings a worker's load nearer to its bound (policy loadTolerance)",
  drain: 'a draining worker gives everything up',
  resource: "the service's shards are spread unevenly",
  cluster: "the workers' totals are uneven",
  shutdown: 'its owner is stopping',
};

const STATES = {
  active: 'has confirmed it',
  assigning: 'does not serve it yet (it has not confirmed that it opened the shard)',
  draining: 'accepts no writes (it is fenced for a hand-over and has not drained yet)',
};

/**
 * A move to explain. `from` is `null` if a copy is only added, and `to` is `null` if a copy is only dropped.
 */
interface Asked {
  readonly shard: string;
  readonly role: MoveRole;
  readonly from: string | null;
  readonly to: string | null;
  readonly reason: Reason;
}

type Rule = keyof typeof RULES;

/** The role of a move, and the indexes of the brokers at its ends. An end that the move lacks is NONE. */
interface MoveEnds {
  readonly role: MoveRole;
  readonly from: number;
  readonly to: number;
}

/** How much of its explanations a plan shows. */
export interface Shown {
  /** Leaves out what speaks against other brokers, which is most of the work and the bytes of a large plan. */
  readonly omitRivals?: boolean;
}

type Counts = Readonly<Record<MoveRole, Int32Array>>;

/** Explains rows and moves with the counts of one snapshot, on demand, so that the log need not carry texts. */
export type Reasons = Pick<PartReasons, 'why' | 'place'>;

/** Returns an explainer for the rows and moves of a snapshot. The first question about a part reads all its rows. */
export function reasons(snapshot: PlacementSnapshot, late: ReadonlySet<string> = new Set()): Reasons {
  const parts = partsOf(snapshot);
  const reports = { unheard: new Set<string>(), unconfirmed: new Map(), late };
  const reasonsOf = memoized((i: number): Reasons => {
    const { admitted } = admit(new LayoutInput(parts[i]!, reports));
    return new PartReasons(admitted, computeTargets(admitted));
  });
  return reasonsByPart(parts, reasonsOf);
}

/** Returns an explainer that passes each question on to that of the shard's part. */
export function reasonsByPart(
  parts: readonly PlacementSnapshot[],
  reasonsOf: (part: number) => Reasons,
): Reasons {
  const partOf = new Map(
    parts.slice(1).flatMap(({ resources }, i) => resources.map((row) => [resourceKey(row), i + 1])),
  );
  const about = (shard: string): Reasons => reasonsOf(partOf.get(splitShard(shard).resource) ?? 0);
  return {
    why: (move, shown) => about(move.shard).why(move, shown),
    place: (shard) => about(shard).place(shard),
  };
}

/** The `Reasons` of one part of a cluster. */
export class PartReasons {
  readonly #cluster: LayoutInput;
  readonly #targets: Targets;
  #counted: Counts | undefined;
  readonly #byResource = new Map<number, Counts>();
  /**
   * Caches the text about each broker's counts, for each resource and role. The moves of a resource name the
   * same few brokers again and again.
   */
  readonly #textsOf = memoized((_r: number, _role: MoveRole): Record<number, string> => ({}));
  readonly #rivalsIn = memoized(rivalsIn);
  #loads: LoadRatios | null | undefined;

  constructor(cluster: LayoutInput, targets: Targets) {
    this.#cluster = cluster;
    this.#targets = targets;
  }

  get #totals(): Counts {
    return (this.#counted ??= this.#count(0, this.#cluster.shards.count));
  }

  /**
   * Explains a move: the rule behind it, the counts at both of its ends, and what speaks against other
   * brokers.
   */
  why({ shard, role, reason, from: fromId, to: toId }: Asked, { omitRivals = false }: Shown = {}): Why {
    const { shards, copies } = this.#cluster;
    const s = shards.findShardIndex(shard);
    if (s === NONE) return PLACED;
    const brokers = this.#cluster.pool(s);
    const [from = NONE, to = NONE] = [fromId, toId].map((id) => brokers.find(id ?? ''));
    const { counts, shares, totals, text: countsText } = this.#sharesOf(s, role);
    const text = reason === 'load' ? (b: number) => this.#carries(b) : countsText;
    const ends = [from, to].filter((b) => b !== NONE);
    const isResourceUneven = ends.some((b) => outside(shares, b, counts[b]!) > 0);
    const rule = this.#chooseRule(s, { role, from, to }, reason, isResourceUneven);
    const ofService = isService(shards.resource(s));
    const sentence = (ofService ? RULES_OF_SERVICES[rule] : undefined) ?? RULES[rule];
    const ephemeral = shards.resource(s).durable || ofService ? [] : ['there is no log to copy'];
    const own = reason === 'load' ? [`its load is ${loadText(shards.rows[s]?.load ?? 0)}`] : [];
    const detail = [sentence, ...own, ...ends.map((b) => `${brokers.id(b)} ${text(b)}`), ...ephemeral].join(
      '; ',
    );
    if (omitRivals) return { rule, detail, rejected: [], runnerUp: null };
    // A failover, a hand-over for load and a drop can only choose among the shard's copies.
    const choosesAmongCopies = reason === 'failover' || reason === 'load' || to === NONE;
    const nearest = findNearestRivals(
      choosesAmongCopies ? copies.of(s) : this.#rivalsIn(brokers),
      ends,
      { counts, shares, total: this.#totals[role], totals },
      (b) => (to === NONE ? null : this.#bar(s, b, { role, from })),
    );
    return {
      rule,
      detail,
      rejected: nearest.map(({ b, bar }) => ({ broker: brokers.id(b), by: bar ?? text(b) })),
      runnerUp: to !== NONE && nearest[0]?.bar === null ? brokers.id(nearest[0].b) : null,
    };
  }

  /**
   * Returns the rule that explains a move. A reason such as `restore` is a rule by itself. The general
   * reasons `balance`, `level` and `failover` are narrowed down by the brokers at the ends of the move.
   */
  #chooseRule(s: number, move: MoveEnds, reason: Reason, isResourceUneven: boolean): Rule {
    const { role, from, to } = move;
    const { rank, live } = this.#cluster.pool(s);
    const isPlannedHandOver =
      role === 'leader' && (reason === 'balance' || reason === 'drain') && live[from] === 1;
    if (isPlannedHandOver && this.#cluster.preferredLeaders.get(s) === to) return 'home';
    // A lower rank is a better one.
    if (isPlannedHandOver && rank[to]! < rank[from]!)
      return rank[from]! < RANK.damped ? 'leader_zone' : 'leads_nothing';
    if (reason === 'new') return 'resource_share';
    if (reason === 'failover') return promotionRule(this.#cluster.pool(s), to);
    if (reason !== 'balance' && reason !== 'level') return reason;
    if (isResourceUneven) return role === 'leader' ? 'resource' : 'copies';
    if (this.#relieves(s, move)) return 'size';
    return role === 'leader' ? 'cluster' : 'copies_total';
  }

  /**
   * Describes where a shard is: a line about the leader, a line for each copy, and a line about the load.
   * Returns `null` if there is no such shard.
   */
  place(shard: string): readonly string[] | null {
    const { shards } = this.#cluster;
    const s = shards.findShardIndex(shard);
    const row = shards.rows[s];
    if (row === undefined) return s === NONE ? null : ['it is not placed yet'];
    const brokers = this.#cluster.pool(s);
    const leader = brokers.indexOf(row.leader);
    const serves = brokers.serving[leader] === 1;
    const isWorker = hasWorkerLabel(brokers.rows[leader]!.labels);
    const fault = !serves
      ? brokers.lifecycle(leader)
      : isWorker
        ? 'it has restarted'
        : 'its copy is not in sync';
    const service =
      serves && row.inSync.includes(row.leader)
        ? STATES[row.state]
        : `does not serve it (${row.parked ? 'it is parked' : fault})`;
    const lines = row.replicas.map((id) => {
      const b = brokers.indexOf(id);
      const { zone } = brokers.rows[b]!;
      const who = `${id} (${brokers.stateText(b)}${zone === null ? '' : `, zone ${zone}`})`;
      if (isWorker) return `${who} has ${this.#totals.follower[b]} shards in all`;
      const sync = row.inSync.includes(id) ? 'in sync' : 'out of sync';
      const limit = brokers.rows[b]!.maxShards === null ? '' : ` of ${brokers.cap[b]}`;
      return `${who} has a copy ${sync}, ${this.#totals.follower[b]}${limit} copies in all${id === row.home ? ', and is to get the leadership back' : ''}`;
    });
    const load =
      row.load === undefined
        ? []
        : [`its load is ${loadText(row.load)}, and ${row.leader} ${this.#carries(leader)}`];
    return [
      `${row.leader} ${isWorker ? 'owns it' : 'leads'} and ${service}: it ${this.#sharesOf(s, 'leader').text(leader)}`,
      ...lines,
      ...load,
    ];
  }

  /**
   * Whether the move copies data although the totals of both brokers are within their shares. Only
   * `sizeTolerance` can explain such a move.
   */
  #relieves(s: number, { role, from, to }: MoveEnds): boolean {
    const { snapshot, shards, copies } = this.#cluster;
    if ((snapshot.policy.sizeTolerance ?? null) === null || !shards.hasSizes) return false;
    const isBalanced = (own: MoveRole, { totals }: RoleShares): boolean =>
      [from, to].every((b) => b !== NONE && outside(totals, b, this.#totals[own][b]!) === 0);
    const isCopy = role === 'follower' || (!copies.has(s, to) && isBalanced('leader', this.#targets.leaders));
    return isCopy && isBalanced('follower', this.#targets.copies);
  }

  #carries(b: number): string {
    if (this.#loads === undefined) this.#loads = tallyLoads(this.#cluster, this.#cluster.leader).ratios(0);
    return this.#loads === null ? 'carries no load' : carriesText(this.#loads.brokers[b]!);
  }

  /** Returns why the broker cannot be the destination of the move, or `null` if it could be. */
  #bar(s: number, b: number, { role, from }: { role: MoveRole; from: number }): string | null {
    const { copies, behind, failures, free, shards } = this.#cluster;
    const brokers = this.#cluster.pool(s);
    if (brokers.takes[b] === 0 || brokers.late[b]! > 0) return brokers.stateText(b);
    if (role === 'leader' && brokers.rank[b] !== brokers.rank[brokers.leading[0]!])
      return brokers.rank[b] === RANK.damped
        ? brokers.stateText(b)
        : `not in leader zone ${brokers.zoneName(brokers.leading[0]!)}`;
    if (copies.has(s, b) && role === 'follower') return 'has a copy';
    if (failures.bars(s, b) || failures.shuns(b)) return 'moves to it failed';
    if (copies.has(s, b)) return behind[copies.positionOf(s, b)] === 1 ? 'out_of_sync' : null;
    if (free[b] === 0) return `at maxShards ${brokers.cap[b]}`;
    const limit = this.#targets.zones[shards.resourceOf[s]!]!.limit[brokers.groupOf[b]!]!;
    let inZone = 0;
    for (let position = copies.first[s]!; position < copies.end[s]!; position++)
      if (copies.broker[position] !== from && brokers.zone[copies.broker[position]!] === brokers.zone[b])
        inZone++;
    return role === 'follower' && inZone >= limit
      ? `zone ${brokers.zoneName(b)} is at its limit of ${limit}`
      : null;
  }

  /**
   * Returns the counts and shares of the shard's resource, and a function that describes them for one broker.
   */
  #sharesOf(
    s: number,
    role: MoveRole,
  ): { counts: Int32Array; shares: Shares; totals: Shares; text: (b: number) => string } {
    const { first, resourceOf, resourceKeys } = this.#cluster.shards;
    const r = resourceOf[s]!;
    if (!this.#byResource.has(r)) this.#byResource.set(r, this.#count(first[r]!, first[r + 1]!));
    const counts = this.#byResource.get(r)![role];
    const target = role === 'leader' ? this.#targets.leaders : this.#targets.copies;
    const shares = target.shares[r]!;
    const totals = target.totals;
    const pool = this.#cluster.pool(s);
    const texts = this.#textsOf(r, role);
    const leads = isService(this.#cluster.shards.resource(s)) ? 'owns' : 'leads';
    const text = (b: number): string => (texts[b] ??= textOf(b));
    const textOf = (b: number): string => {
      const has = `${role === 'leader' ? leads : 'has'} ${counts[b]} of ${resourceKeys[r]}`;
      if (pool.stateText(b) !== pool.lifecycle(b)) return `${has} (${pool.stateText(b)})`;
      return `${has} (floor ${shares.floor[b]}, ceiling ${shares.ceiling[b]}) and ${this.#totals[role][b]} in all (${totals.floor[b]} to ${totals.ceiling[b]})`;
    };
    return { counts, shares, totals, text };
  }

  #count(from: number, to: number): Counts {
    const { brokers, copies } = this.#cluster;
    const leader = brokers.counts();
    for (const b of this.#cluster.leader.subarray(from, to)) if (b !== NONE) leader[b]!++;
    return { leader, follower: copies.tally(brokers.counts(), from, to) };
  }
}

/**
 * Returns the brokers that a reason may name: those of the pool, and a few that its constraints keep out. A worker
 * of another resource is no alternative, and neither is any broker for a service.
 */
function rivalsIn(pool: BrokerTable): readonly number[] {
  const isWorker = (b: number): boolean => hasWorkerLabel(pool.rows[b]!.labels);
  if (pool.liveList.some(isWorker)) return pool.liveList;
  const outsiders = pool.excluded.filter((b) => !isWorker(b)).slice(0, MOST_REJECTED);
  return [...pool.liveList, ...outsiders].sort((a, b) => a - b);
}

interface Rival {
  readonly b: number;
  readonly bar: string | null;
  /** How far the broker is above its ceiling of the resource; `Infinity` if the broker is ruled out. */
  readonly rank: number;
  /** How far the broker is above its share of the totals. */
  readonly over: number;
}

/**
 * Returns the brokers that came nearest to being chosen, the nearest first. `barOf` is slow, so it is called
 * only for a broker that could enter the list.
 */
function findNearestRivals(
  brokers: readonly number[],
  ends: readonly number[],
  {
    counts,
    shares,
    total,
    totals,
  }: { counts: Int32Array; shares: Shares; total: Int32Array; totals: Shares },
  barOf: (b: number) => string | null,
): Rival[] {
  const nearest: Rival[] = [];
  let worstRank = Infinity;
  let worstOver = Infinity;
  for (const b of brokers) {
    const above = counts[b]! - shares.ceiling[b]!;
    const over = total[b]! - totals.exact[b]!;
    if (!isLess(above, over, worstRank, worstOver) || ends.includes(b)) continue;
    const bar = barOf(b);
    const rank = bar === null ? above : Infinity;
    if (!isLess(rank, over, worstRank, worstOver)) continue;
    let at = Math.min(nearest.length, MOST_REJECTED - 1);
    for (; at > 0 && isLess(rank, over, nearest[at - 1]!.rank, nearest[at - 1]!.over); at--)
      nearest[at] = nearest[at - 1]!;
    nearest[at] = { b, bar, rank, over };
    if (nearest.length === MOST_REJECTED) ({ rank: worstRank, over: worstOver } = nearest.at(-1)!);
  }
  return nearest;
}

/** Explains a promotion by its rule alone, which needs no counts of the cluster. */
export function explainPromotion(pool: BrokerTable, to: number): Why {
  const rule = promotionRule(pool, to);
  const detail = hasWorkerLabel(pool.rows[to]!.labels)
    ? `${RULES_OF_SERVICES[rule]}; ${pool.id(to)} spreads the shards best`
    : `${RULES[rule]}; ${pool.id(to)} spreads the leaders best`;
  return { rule, detail, rejected: [], runnerUp: null };
}

function promotionRule({ rows, rank }: BrokerTable, to: number): Rule {
  if (!isLive(rows[to])) return 'draining_last_choice';
  return rank[to]! < RANK.damped ? 'in_sync_copy' : 'last_choice';
}
