import { splitShard, type RuleConflict } from '../../model/index.ts';
import { aboveFairShare, toleranceToRatio, type BrokerLoad, type LoadRatios } from './ratios.ts';

/**
 * Returns a conflict for each shard that is too hot, and one for the broker that stays furthest above the
 * tolerance.
 *
 * @param tolerance - in percent
 */
export function loadConflicts({ brokers, tooHot }: LoadRatios, tolerance: number): RuleConflict[] {
  const conflicts = tooHot.map(({ shard, load, share }): RuleConflict => ({
    rule: 'hot_shard',
    resource: splitShard(shard).resource,
    shard,
    detail: `it is too hot for any placement: its load of ${loadText(load)} is ${(load / share).toFixed(2)} times a broker's share. Spread its keys over more shards`,
  }));
  const [furthest, ...above] = aboveFairShare(brokers, toleranceToRatio(tolerance));
  if (furthest === undefined) return conflicts;
  const others = above.length;
  const more =
    others === 0 ? '' : `, and ${others} more ${others === 1 ? 'stays' : 'stay'} above the tolerance`;
  const why = 'no hand-over to a copy in sync was found that helps enough and keeps the counts balanced';
  const detail = `it ${carriesText(furthest)} in the end${more}: ${why}`;
  return [...conflicts, { rule: 'load', broker: furthest.broker, detail }];
}

/** Returns `carries a load of 130, 1.30 times its bound`. */
export function carriesText(row: BrokerLoad): string {
  return `carries a load of ${loadText(row.load)}${row.ratio === null ? '' : `, ${timesText(row)}`}`;
}

/** Returns `1.30 times its bound`, or `3.88 times its fair share` where that ratio is higher. */
function timesText({ load, ratio, fairShare }: BrokerLoad): string {
  const [ofBound, ofShare] = [ratio ?? 0, load / (fairShare ?? Infinity)].map((each) => each.toFixed(2));
  return ofBound === ofShare ? `${ofBound} times its bound` : `${ofShare} times its fair share`;
}

/** Formats a load with three significant digits. A load of 100 or more is rounded to a whole number. */
export function loadText(load: number): string {
  return String(load >= 100 ? Math.round(load) : Number(load.toPrecision(3)));
}
