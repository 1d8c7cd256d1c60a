// Says from counts alone what the zone policy costs, and what another would.
// Example: 120 shards in zones of 2, 2 and 1 brokers. `zone` keeps the lone broker at 120 copies, above its share of 72.
// `broker` would give each 72, and put 48 shards on two zones.
import {
  balancesTotals,
  compareStrings,
  resourceKey,
  type PlacementSnapshot,
  type ZoneAlternative,
  type ZonePolicy,
  type ZoneTrade,
} from '../../model/index.ts';
import { BrokerTable } from '../input/brokers.ts';
import { memoized } from '../rules/targets.ts';
import { copyParts, zoneRule, type ZoneRule } from '../rules/zones.ts';

/** Above the rounding error of a sum of shares. */
const SLACK = 1e-4;

const ceiling = (exact: number): number => Math.max(0, Math.ceil(exact - SLACK));

type Rows = Pick<PlacementSnapshot, 'brokers' | 'resources' | 'policy' | 'clusterVersion'>;

/** How the copies lie. */
interface Today {
  readonly copiesOn: (broker: string) => number;
  readonly onFewerZones: number;
  /** Whether a layout is still to change that. */
  readonly isMoving?: boolean;
}

/** The resources that share their brokers, zone policy and number of copies. */
interface Kind {
  readonly pool: BrokerTable;
  readonly rule: ZoneRule;
  shards: number;
}

/** What some zone rules lead to, in exact shares. */
interface Outcome {
  /** By broker. */
  readonly copies: Float64Array;
  readonly onFewerZones: number;
}

/** `null` if the zones cost nothing, or if a broker that takes no copies may be the cause. */
export function zoneTradeOf(rows: Rows, today: Today): ZoneTrade | null {
  const brokers = new BrokerTable(rows.brokers);
  if (brokers.zones.length < 2 || brokers.zones.every((zone) => zone.length === 1)) return null;
  if (brokers.open.length < brokers.liveList.length) return null;
  const kinds = kindsOf(brokers, rows);
  const all = (policy: ZonePolicy): Outcome =>
    outcomeOf(brokers, kinds, ({ pool, rule }) => zoneRule(pool, policy, rule.factor));
  const [own, balanced, spread] = [outcomeOf(brokers, kinds), all('broker'), all('zone')];
  const even = outcomeOf(brokers, kinds, ({ rule }) => ({ ...rule, policy: 'broker', most: rule.factor }));
  const has = (b: number): number => today.copiesOn(brokers.id(b));
  const shareOf = (b: number): number => ceiling(even.copies[b]!);
  const totals = balancesTotals(rows) ? {} : ({ balanceTotals: true } as const);
  const trading = kinds.find((kind) => outcomeOf(brokers, [kind]).onFewerZones > SLACK)?.rule.policy;
  // Without `balanceTotals` a broker may keep up to what separate zones give it.
  const ignoresTotals = !balancesTotals(rows) && trading === 'broker' && today.isMoving !== true;
  const above = brokers.open
    .filter((b) => Math.min(has(b), ceiling((ignoresTotals ? spread : own).copies[b]!)) > shareOf(b))
    .sort((a, b) => has(b) - shareOf(b) - (has(a) - shareOf(a)));
  const { onFewerZones } = today;
  const trade = (zonePolicy: ZonePolicy, other: ZoneAlternative | null): ZoneTrade => ({
    zonePolicy,
    aboveShare: above.map((b) => ({ broker: brokers.id(b), copies: has(b), share: shareOf(b) })),
    onFewerZones,
    other,
  });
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

/** The largest first. */
function kindsOf(brokers: BrokerTable, { resources, policy }: Rows): Kind[] {
  const kindOf = memoized((pool: BrokerTable, zonePolicy: ZonePolicy, factor: number): Kind => ({
    pool,
    rule: zoneRule(pool, zonePolicy, Math.min(factor, pool.liveList.length)),
    shards: 0,
  }));
  const kinds = new Set<Kind>();
  for (const row of resources) {
    const kind = kindOf(
      brokers.poolOf(row, policy),
      row.zonePolicy ?? policy.zonePolicy,
      row.replicationFactor,
    );
    kind.shards += row.shards;
    kinds.add(kind);
  }
  return [...kinds].sort((a, b) => b.shards - a.shards || compareStrings(a.rule.policy, b.rule.policy));
}

function outcomeOf(
  brokers: BrokerTable,
  kinds: readonly Kind[],
  ruleOf = ({ rule }: Kind): ZoneRule => rule,
): Outcome {
  const copies = new Float64Array(brokers.nowhere);
  let onFewerZones = 0;
  for (const kind of kinds) {
    const { pool, rule, shards } = kind;
    const parts = copyParts(pool, ruleOf(kind));
    for (const b of pool.liveList) copies[b]! += parts[b]! * shards;
    const inZones = pool.zones.map((zone) => zone.reduce((sum, b) => sum + parts[b]!, 0));
    const span = inZones.reduce((sum, part) => sum + Math.min(1, part), 0);
    onFewerZones += shards * Math.min(1, Math.min(rule.factor, pool.zones.length) - span);
  }
  return { copies, onFewerZones };
}

function figuresOf({ copies, onFewerZones }: Outcome): Pick<ZoneAlternative, 'mostCopies' | 'onFewerZones'> {
  return { mostCopies: ceiling(Math.max(...copies)), onFewerZones: ceiling(onFewerZones) };
}
