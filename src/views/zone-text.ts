import type { AboveShare, ZoneAlternative, ZoneTrade } from '../../placement/model/index.ts';
import { counted } from '../platform/text/counted.ts';

const MOST_NAMED = 3;

/** The words of a system, and how its operator chooses another policy. */
export interface ZoneWords {
  readonly zone: string;
  readonly shard: string;
  readonly appends: string;
  readonly setting: (other: ZoneAlternative) => string;
}

export const CLUSTER_WORDS: ZoneWords = {
  zone: 'zone',
  shard: 'shard',
  appends: 'appends',
  setting: ({ zonePolicy, balanceTotals }) =>
    [
      ...(zonePolicy ? [`zonePolicy=${zonePolicy}`] : []),
      ...(balanceTotals ? ['balanceTotals=true'] : []),
    ].join(' '),
};

/** Says what the zone policy costs, and what the other would. */
export function tradeSentences(
  trade: ZoneTrade,
  { zone, shard, appends, setting } = CLUSTER_WORDS,
): string[] {
  const { zonePolicy, aboveShare, onFewerZones, other } = trade;
  const narrow = (count: number): string => `${counted(count, shard)} on fewer ${zone}s than possible`;
  const crowding = (count: number): string =>
    `about ${counted(count, shard)} with more copies in one ${zone} than an even spread needs`;
  const costs = [
    ...(aboveShare.length === 0 ? [] : [aboveText(aboveShare)]),
    ...(onFewerZones === 0 || other === null || other.zonePolicy === 'broker' ? [] : [narrow(onFewerZones)]),
    ...(trade.crowded === undefined ? [] : [crowding(trade.crowded)]),
  ];
  const cause =
    other !== null && other.zonePolicy === undefined ? 'balanceTotals=false' : `the policy ${zonePolicy}`;
  const cost = `the ${zone}s differ in size, and ${cause} keeps ${costs.join(', and ')}`;
  if (other === null)
    return [
      cost,
      `no policy puts all copies of a ${shard} in one ${zone}, so only more brokers in the small ${zone}s would help`,
    ];
  const own = other.alter ? `, also for the ${counted(other.alter.resources, 'resource')} with another,` : '';
  const spreads = [
    ...(other.onFewerZones === 0 ? [] : [`about ${narrow(other.onFewerZones)}`]),
    ...(other.crowded === undefined ? [] : [crowding(other.crowded)]),
  ];
  const spread = spreads.join(', and ') || `every ${shard} on as many ${zone}s as possible`;
  const stopped =
    other.withoutAppends === 0 ? `no ${shard}` : `about ${counted(other.withoutAppends ?? 0, shard)}`;
  return [
    cost,
    `${setting(other)}${own} would leave about ${other.mostCopies} copies on the fullest broker, and ${spread}`,
    ...(other.withoutAppends === undefined
      ? []
      : [
          `the loss of ${other.zone === undefined ? `a ${zone}` : `${zone} ${other.zone}`} would then stop the ${appends} of ${stopped}, instead of ${trade.withoutAppends}`,
        ]),
  ];
}

/** The command that shows the exact price of the other policy. */
export function dryRunCommand(other: ZoneAlternative): string {
  if (other.alter)
    return `evenkeel resource alter ${other.alter.first} --zone-policy ${other.zonePolicy} --dry-run`;
  return `evenkeel placement policy ${CLUSTER_WORDS.setting(other)} --dry-run`;
}

function aboveText(above: readonly AboveShare[]): string {
  const named = above
    .slice(0, MOST_NAMED)
    .map(({ broker, copies, share }) => `broker ${broker} has ${copies} copies instead of ${share}`);
  const more = above.length > MOST_NAMED ? ', …' : '';
  return `${above.length === 1 ? 'a broker above its' : `${above.length} brokers above their`} share (${named.join(', ')}${more})`;
}
