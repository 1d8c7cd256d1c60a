import { splitShard, type RuleConflict } from '../../model/index.ts';
import { limitOf, type BrokerLoad, type LoadLevels } from './levels.ts';

/**
 * The shards that are too hot, and the busiest broker if it stays above the tolerance, in percent.
 *
 * @param isFinished Whether the search came to its end within its budget.
 */
export function loadConflicts(
  { brokers, busiest, tooHot }: LoadLevels,
  tolerance: number,
  isFinished: boolean,
): RuleConflict[] {
  const conflicts = tooHot.map(({ shard, load, share }): RuleConflict => ({
    rule: 'hot_shard',
    resource: splitShard(shard).resource,
    shard,
    detail: `it is too hot for any placement: its load of ${loadText(load)} is ${(load / share).toFixed(2)} times a broker's share. Spread its keys over more shards`,
  }));
  const others = brokers.filter(({ ratio }) => (ratio ?? 0) > limitOf(tolerance)).length - 1;
  if (others < 0) return conflicts;
  const more =
    others === 0 ? '' : `, and ${others} more ${others === 1 ? 'stays' : 'stay'} above the tolerance`;
  const why = isFinished
    ? 'no hand-over to a copy in sync was found that helps enough and keeps the counts level'
    : 'one layout searches no further. Once its moves are done, `evenkeel placement rebalance` goes on';
  const detail = `it ${carriesText(busiest)} in the end${more}: ${why}`;
  return [...conflicts, { rule: 'load', broker: busiest.broker, detail }];
}

/** Returns `carries a load of 130, 1.30 times its bound`. */
export function carriesText({ load, ratio }: BrokerLoad): string {
  return `carries a load of ${loadText(load)}${ratio === null ? '' : `, ${ratio.toFixed(2)} times its bound`}`;
}

/** Returns a load with three digits, or without its fraction if it has more. */
export function loadText(load: number): string {
  return String(load >= 100 ? Math.round(load) : Number(load.toPrecision(3)));
}
