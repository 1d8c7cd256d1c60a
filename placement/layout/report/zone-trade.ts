// Estimates from counts alone what the zone policy costs, and what another policy would cost.
// Example: 120 shards in zones of 2, 2 and 1 brokers. The policy `zone` keeps the lone broker at 120 copies,
// above its share of 72. The policy `broker` would give each broker 72, and put 48 shards on only two zones.
import {
  addTo,
  balancesTotals,
  compareStrings,
  raisedLosses,
  resourceKey,
  worstLoss,
  type PlacementSnapshot,
  type ZoneAlternative,
  type ZoneLoss,
  type ZonePolicy,
  type ZoneTrade,
} from '../../model/index.ts';
import type { BrokerTable } from '../input/brokers.ts';
import { memoized } from '../rules/targets.ts';
import { copyParts, zoneRule, type ZoneRule } from '../rules/zones.ts';
import { finish, type Steps } from '../steps.ts';
import { Pools } from './pools.ts';

/** A tolerance for comparing sums of shares, larger than their rounding error. */
const SLACK = 1e-4;

const ceiling = (exact: number): number => Math.max(0, Math.ceil(exact - SLACK));

type Rows = Pick<PlacementSnapshot, 'resources' | 'policy' | 'clusterVersion'>;

type Stopped = Pick<ZoneLoss, 'zone' | 'withoutAppends'>;

/** The figures of the current placement. */
interface Today {
  readonly copiesOn: (broker: string) => number;
  readonly onFewerZones: number;
  readonly losses: readonly Stopped[];
  /** Whether moves are still to come, which will change these figures. */
  readonly isMoving?: boolean;
}

/** The resources that share their brokers, zone policy and number of copies. */
interface Kind {
  readonly pool: BrokerTable;
  readonly rule: ZoneRule;
  shards: number;
  /** The number of durable shards, for each value of `minInSync`. */
  readonly durable: Map<number, number>;
}

/** The placement that a set of zone rules leads to, estimated from the shares before rounding. */
interface Outcome {
  /** The copies on each broker. */
  readonly copies: Map<number, number>;
  readonly onFewerZones: number;
  readonly crowded: number;
  readonly losses: readonly Stopped[];
}

/**
 * Returns what the zone policy costs, with the best alternative. Returns `null` if the zones cost nothing, or
 * if the cause of an imbalance may be a broker that takes no copies.
 *
 * @param evenZones - as for `zoneRule`
 */
export function estimateZoneTrade(
  rows: Rows & Pick<PlacementSnapshot, 'brokers'>,
  today: Today,
  evenZones = false,
): ZoneTrade | null {
  return finish(zoneTradeIn(new Pools(rows.brokers, rows.policy), rows, today, evenZones));
}

/** Does the work of `estimateZoneTrade` in steps. */
export function* zoneTradeIn(
  pools: Pools,
  rows: Rows,
  today: Today,
  evenZones = false,
): Steps<ZoneTrade | null> {
  const { brokers } = pools;
  if (brokers.zones.length < 2 || brokers.zones.every((zone) => zone.length === 1)) return null;
  if (brokers.open.length < brokers.liveList.length) return null;
  const comparison = yield* comparePolicies(pools, rows, today, evenZones);
  const advice = yield* chooseAdvice(comparison, rows, today, evenZones);
  if (advice === null) return null;
  const { zonePolicy, other } = advice;
  const crowded = ceiling(comparison.own.crowded);
  return {
    zonePolicy,
    aboveShare: comparison.above.map(({ b, copies, share }) => ({ broker: brokers.id(b), copies, share })),
    onFewerZones: today.onFewerZones,
    ...(crowded > 0 && { crowded }),
    ...(other?.withoutAppends !== undefined && { withoutAppends: stoppedBy(today.losses, other.zone) }),
    other,
  };
}

/** The estimates for the policies in force, beside those for other policies. */
interface Comparison {
  /** The outcome of the policies in force. */
  readonly own: Outcome;
  /** Returns the outcome if every resource had this policy. */
  readonly under: (policy: ZonePolicy) => Steps<Outcome>;
  /** The brokers that the zones keep above their share of copies, the furthest above first. */
  readonly above: readonly { readonly b: number; readonly copies: number; readonly share: number }[];
  /** A policy in force that gives up zones for balance, if there is one. */
  readonly trading: ZonePolicy | undefined;
  /** A policy in force that puts more copies into a zone than an even spread needs, if there is one. */
  readonly crowding: ZonePolicy | undefined;
  /** A policy in force that never gives up a zone for balance, if there is one. */
  readonly strict: ZonePolicy | undefined;
  /** Whether the totals of copies may be uneven only because `balanceTotals` is off. */
  readonly ignoresTotals: boolean;
}

function* comparePolicies(pools: Pools, rows: Rows, today: Today, evenZones: boolean): Steps<Comparison> {
  const { brokers } = pools;
  const kinds = yield* groupIntoKinds(pools, rows, evenZones);
  const own = yield* estimateOutcome(kinds);
  const under = (policy: ZonePolicy): Steps<Outcome> =>
    estimateOutcome(kinds, ({ pool, rule }) => zoneRule(pool, policy, rule.factor, evenZones));
  function* findPolicyThat(figure: 'onFewerZones' | 'crowded'): Steps<ZonePolicy | undefined> {
    for (const kind of kinds) if ((yield* estimateOutcome([kind]))[figure] > SLACK) return kind.rule.policy;
    return undefined;
  }
  const trading = yield* findPolicyThat('onFewerZones');
  const ignoresTotals = !balancesTotals(rows) && trading === 'broker' && today.isMoving !== true;

  // A broker's share is what it would have if zones did not matter at all.
  const withoutZones = yield* estimateOutcome(kinds, ({ rule }) => ({
    ...rule,
    policy: 'broker',
    most: rule.factor,
  }));
  // Without `balanceTotals`, a broker may keep as many copies as the policy `zone` would give it.
  const explained = ignoresTotals ? yield* under('zone') : own;
  const above = brokers.open
    .map((b) => ({ b, copies: today.copiesOn(brokers.id(b)), share: copiesOn(withoutZones, b) }))
    .filter(({ b, copies, share }) => Math.min(copies, copiesOn(explained, b)) > share)
    .sort((x, y) => y.copies - y.share - (x.copies - x.share));
  return {
    own,
    under,
    above,
    trading,
    crowding: yield* findPolicyThat('crowded'),
    strict: kinds.find(({ rule }) => rule.policy !== 'broker' && rule.factor > 1)?.rule.policy,
    ignoresTotals,
  };
}

/**
 * Returns the policy whose cost is worth a note, with the change that would help. The first case that applies
 * counts, and safety comes before balance. Returns `null` if no policy costs anything.
 */
function* chooseAdvice(
  { own, under, above, trading, crowding, strict, ignoresTotals }: Comparison,
  rows: Rows,
  today: Today,
  evenZones: boolean,
): Steps<Pick<ZoneTrade, 'zonePolicy' | 'other'> | null> {
  const totals = balancesTotals(rows) ? {} : ({ balanceTotals: true } as const);

  // 1. A safer policy would crowd the zones less. Even `majority` may allow more copies in a zone than an even
  // spread needs, such as three of seven copies in one of four zones, so it does not always help.
  if (crowding !== undefined) {
    const safest = evenZones ? 'zone' : 'majority';
    const safer = yield* under(safest);
    if (safer.crowded < own.crowded - SLACK)
      return { zonePolicy: crowding, other: { ...changeTo(safest, rows), ...figuresBeside(today, safer) } };
  }

  // 2. The policy `broker` would do better with `balanceTotals`.
  const isBelowItsBest =
    today.onFewerZones > ceiling(own.onFewerZones) ||
    above.some(({ b, copies }) => copies > copiesOn(own, b));
  if (ignoresTotals && isBelowItsBest)
    return { zonePolicy: 'broker', other: { ...totals, ...figuresBeside(today, own) } };

  // 3. A strict policy keeps brokers above their share, and the policy `broker` would relieve them.
  if (strict !== undefined) {
    const balanced = yield* under('broker');
    if (above.some(({ b }) => copiesOn(own, b) > copiesOn(balanced, b))) {
      const other = { ...changeTo('broker', rows), ...totals, ...figuresBeside(today, balanced) };
      return { zonePolicy: strict, other };
    }
  }

  // 4. Shards have given up zones for balance, and the policy `zone` would bring the zones back.
  if (trading !== undefined && today.onFewerZones > 0) {
    const other = { ...changeTo('zone', rows), ...figuresBeside(today, yield* under('zone')) };
    return { zonePolicy: trading, other };
  }

  // 5. The zones cost balance, and no other policy would help.
  return above.length > 0 ? { zonePolicy: rows.policy.zonePolicy, other: null } : null;
}

function changeTo(
  zonePolicy: ZonePolicy,
  { resources }: Rows,
): Pick<ZoneAlternative, 'zonePolicy' | 'alter'> {
  const keys = resources
    .filter((row) => row.replicationFactor > 1 && (row.zonePolicy ?? zonePolicy) !== zonePolicy)
    .map(resourceKey);
  const [first] = keys.sort(compareStrings);
  return { zonePolicy, ...(first !== undefined && { alter: { resources: keys.length, first } }) };
}

/** Groups the resources into kinds, the kind with the most shards first. */
function* groupIntoKinds(pools: Pools, { resources, policy }: Rows, evenZones: boolean): Steps<Kind[]> {
  const kindOf = memoized((pool: BrokerTable, zonePolicy: ZonePolicy, factor: number): Kind => ({
    pool,
    rule: zoneRule(pool, zonePolicy, Math.min(factor, pool.liveList.length), evenZones),
    shards: 0,
    durable: new Map(),
  }));
  const kinds = new Set<Kind>();
  for (const row of resources) {
    const kind = kindOf(pools.of(row), row.zonePolicy ?? policy.zonePolicy, row.replicationFactor);
    kind.shards += row.shards;
    const { minInSync = 1 } = row;
    if (row.durable) addTo(kind.durable, minInSync, row.shards);
    kinds.add(kind);
    yield;
  }
  return [...kinds].sort((a, b) => b.shards - a.shards || compareStrings(a.rule.policy, b.rule.policy));
}

/** Returns the copies that a broker has in an outcome, rounded up. */
function copiesOn({ copies }: Outcome, b: number): number {
  return ceiling(copies.get(b) ?? 0);
}

function* estimateOutcome(
  kinds: readonly Kind[],
  ruleOf = ({ rule }: Kind): ZoneRule => rule,
): Steps<Outcome> {
  const copies = new Map<number, number>();
  /** For each zone, the number of shards whose appends would stop if the zone were lost. */
  const stopped = new Map<string, number>();
  let onFewerZones = 0;
  let crowded = 0;
  for (const kind of kinds) {
    const { pool, rule, shards } = kind;
    const parts = copyParts(pool, ruleOf(kind));
    for (const b of pool.liveList) addTo(copies, pool.inWhole[b]!, parts[b]! * shards);
    const inZones = pool.zones.map((zone) => zone.reduce((sum, b) => sum + parts[b]!, 0));
    const span = inZones.reduce((sum, part) => sum + Math.min(1, part), 0);
    onFewerZones += shards * Math.min(1, Math.min(rule.factor, pool.zones.length) - span);
    const evenMost = zoneRule(pool, 'zone', rule.factor, true).most;
    const beyondEven = inZones.reduce((sum, part) => sum + partWithMore(part, evenMost), 0);
    if (rule.factor > pool.zones.length) crowded += shards * Math.min(1, beyondEven);
    for (const [minInSync, count] of kind.durable) {
      const spare = Math.max(0, rule.factor - minInSync);
      pool.zones.forEach(([b], at) => {
        const { zone } = pool.rows[b!]!;
        if (zone === null) return;
        stopped.set(zone, (stopped.get(zone) ?? 0) + count * partWithMore(inZones[at]!, spare));
      });
    }
    yield;
  }
  const losses = Array.from(stopped, ([zone, exact]) => ({ zone, withoutAppends: ceiling(exact) }));
  return { copies, onFewerZones, crowded, losses };
}

/**
 * Returns the part of the shards that have more than `count` copies in a zone. A layout gives each shard the zone's mean, rounded
 * up or down. So with a mean of 2.25 copies, a quarter of the shards have more than two.
 */
function partWithMore(mean: number, count: number): number {
  return Math.min(1, Math.max(0, mean - count));
}

type Figures = Pick<ZoneAlternative, 'mostCopies' | 'onFewerZones' | 'crowded' | 'zone' | 'withoutAppends'>;

function figuresBeside(today: Today, outcome: Outcome): Figures {
  const crowded = ceiling(outcome.crowded);
  // If the worst zone gets no worse, name another zone that does. The figure of the worst zone alone would
  // hide that risk.
  const [risk] =
    worstLoss(outcome.losses) > worstLoss(today.losses) ? [] : raisedLosses(today.losses, outcome.losses);
  const withoutAppends = stoppedBy(outcome.losses, risk?.zone);
  return {
    mostCopies: ceiling(Math.max(0, ...outcome.copies.values())),
    onFewerZones: ceiling(outcome.onFewerZones),
    ...(crowded > 0 && { crowded }),
    ...(risk && { zone: risk.zone }),
    ...(withoutAppends !== stoppedBy(today.losses, risk?.zone) && { withoutAppends }),
  };
}

/**
 * Returns how many shards the loss of this zone would stop. Without a zone, returns the figure of the worst
 * zone.
 */
function stoppedBy(losses: readonly Stopped[], zone: string | undefined): number {
  return worstLoss(losses.filter((loss) => zone === undefined || loss.zone === zone));
}
