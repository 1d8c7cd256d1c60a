// Estimates from counts alone what the zone policy costs, and what another policy would cost.
// Example: 120 shards in zones of 2, 2 and 1 brokers. The policy `zone` keeps the lone broker at 120 copies,
// above its share of 72. The policy `broker` would give each broker 72, and put 48 shards on only two zones.
import {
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
import { BrokerTable } from '../input/brokers.ts';
import { memoized } from '../rules/targets.ts';
import { copyParts, zoneRule, type ZoneRule } from '../rules/zones.ts';

/** A tolerance for comparing sums of shares, larger than their rounding error. */
const SLACK = 1e-4;

const ceiling = (exact: number): number => Math.max(0, Math.ceil(exact - SLACK));

type Rows = Pick<PlacementSnapshot, 'brokers' | 'resources' | 'policy' | 'clusterVersion'>;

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
  readonly copies: Float64Array;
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
export function estimateZoneTrade(rows: Rows, today: Today, evenZones = false): ZoneTrade | null {
  const brokers = new BrokerTable(rows.brokers);
  if (brokers.zones.length < 2 || brokers.zones.every((zone) => zone.length === 1)) return null;
  if (brokers.open.length < brokers.liveList.length) return null;
  const kinds = groupIntoKinds(brokers, rows, evenZones);
  const all = (policy: ZonePolicy): Outcome =>
    estimateOutcome(brokers, kinds, ({ pool, rule }) => zoneRule(pool, policy, rule.factor, evenZones));
  const [own, balanced, spread] = [estimateOutcome(brokers, kinds), all('broker'), all('zone')];
  const even = estimateOutcome(brokers, kinds, ({ rule }) => ({
    ...rule,
    policy: 'broker',
    most: rule.factor,
  }));
  const has = (b: number): number => today.copiesOn(brokers.id(b));
  const shareOf = (b: number): number => ceiling(even.copies[b]!);
  const totals = balancesTotals(rows) ? {} : ({ balanceTotals: true } as const);
  const trading = kinds.find((kind) => estimateOutcome(brokers, [kind]).onFewerZones > SLACK)?.rule.policy;
  // Without `balanceTotals`, a broker may keep as many copies as the policy `zone` would give it.
  const ignoresTotals = !balancesTotals(rows) && trading === 'broker' && today.isMoving !== true;
  const above = brokers.open
    .filter((b) => Math.min(has(b), ceiling((ignoresTotals ? spread : own).copies[b]!)) > shareOf(b))
    .sort((a, b) => has(b) - shareOf(b) - (has(a) - shareOf(a)));
  const { onFewerZones } = today;
  const crowded = ceiling(own.crowded);
  const trade = (zonePolicy: ZonePolicy, other: ZoneAlternative | null): ZoneTrade => ({
    zonePolicy,
    aboveShare: above.map((b) => ({ broker: brokers.id(b), copies: has(b), share: shareOf(b) })),
    onFewerZones,
    ...(crowded > 0 && { crowded }),
    ...(other?.withoutAppends !== undefined && { withoutAppends: stoppedBy(today.losses, other.zone) }),
    other,
  });
  const figuresOf = (outcome: Outcome): Figures => figuresBeside(today, outcome);
  const crowding = kinds.find((kind) => estimateOutcome(brokers, [kind]).crowded > SLACK)?.rule.policy;
  const safest = evenZones ? 'zone' : 'majority';
  // Even `majority` may allow more copies in a zone than an even spread needs, such as three of seven copies
  // in one of four zones.
  if (crowding !== undefined && all(safest).crowded < own.crowded - SLACK)
    return trade(crowding, { ...changeTo(safest, rows), ...figuresOf(all(safest)) });
  const wouldGain =
    onFewerZones > ceiling(own.onFewerZones) || above.some((b) => has(b) > ceiling(own.copies[b]!));
  if (ignoresTotals && wouldGain) return trade('broker', { ...totals, ...figuresOf(own) });
  const strict = kinds.find(({ rule }) => rule.policy !== 'broker' && rule.factor > 1)?.rule.policy;
  if (strict !== undefined && above.some((b) => ceiling(own.copies[b]!) > ceiling(balanced.copies[b]!)))
    return trade(strict, { ...changeTo('broker', rows), ...totals, ...figuresOf(balanced) });
  if (trading !== undefined && onFewerZones > 0)
    return trade(trading, { ...changeTo('zone', rows), ...figuresOf(spread) });
  return above.length > 0 ? trade(rows.policy.zonePolicy, null) : null;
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
function groupIntoKinds(brokers: BrokerTable, { resources, policy }: Rows, evenZones: boolean): Kind[] {
  const kindOf = memoized((pool: BrokerTable, zonePolicy: ZonePolicy, factor: number): Kind => ({
    pool,
    rule: zoneRule(pool, zonePolicy, Math.min(factor, pool.liveList.length), evenZones),
    shards: 0,
    durable: new Map(),
  }));
  const kinds = new Set<Kind>();
  for (const row of resources) {
    const kind = kindOf(
      brokers.poolOf(row, policy),
      row.zonePolicy ?? policy.zonePolicy,
      row.replicationFactor,
    );
    kind.shards += row.shards;
    const { minInSync = 1 } = row;
    if (row.durable) kind.durable.set(minInSync, (kind.durable.get(minInSync) ?? 0) + row.shards);
    kinds.add(kind);
  }
  return [...kinds].sort((a, b) => b.shards - a.shards || compareStrings(a.rule.policy, b.rule.policy));
}

function estimateOutcome(
  brokers: BrokerTable,
  kinds: readonly Kind[],
  ruleOf = ({ rule }: Kind): ZoneRule => rule,
): Outcome {
  const copies = new Float64Array(brokers.nowhere);
  /** For each zone, the number of shards whose appends would stop if the zone were lost. */
  const stopped = new Map<string, number>();
  let [onFewerZones, crowded] = [0, 0];
  for (const kind of kinds) {
    const { pool, rule, shards } = kind;
    const parts = copyParts(pool, ruleOf(kind));
    for (const b of pool.liveList) copies[b]! += parts[b]! * shards;
    const inZones = pool.zones.map((zone) => zone.reduce((sum, b) => sum + parts[b]!, 0));
    const span = inZones.reduce((sum, part) => sum + Math.min(1, part), 0);
    onFewerZones += shards * Math.min(1, Math.min(rule.factor, pool.zones.length) - span);
    const evenMost = zoneRule(pool, 'zone', rule.factor, true).most;
    const beyondEven = inZones.reduce((sum, part) => sum + partWithMore(part, evenMost), 0);
    if (rule.factor > pool.zones.length) crowded += shards * Math.min(1, beyondEven);
    for (const [minInSync, count] of kind.durable) {
      const spare = Math.max(0, rule.factor - minInSync);
      pool.zones.forEach(([b], at) => {
        const { zone } = brokers.rows[b!]!;
        if (zone === null) return;
        stopped.set(zone, (stopped.get(zone) ?? 0) + count * partWithMore(inZones[at]!, spare));
      });
    }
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
    mostCopies: ceiling(Math.max(...outcome.copies)),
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
