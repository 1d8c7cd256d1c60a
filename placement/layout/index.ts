export { BrokerTable } from './input/brokers.ts';
export type { Pin } from './input/input.ts';
export type { ComputedLayout } from './computed.ts';
export { layout } from './layout.ts';
export { leadersForLoad } from './load/alone.ts';
export { loadText } from './load/texts.ts';
export { toleranceToRatio, LoadCount, measureLoadRatios, type LoadRatios } from './load/ratios.ts';
export { measureBalance } from './report/balance.ts';
export { rowWithZeros, withZeros } from './report/leader-rows.ts';
export { levelsOf, measureLevels } from './report/levels.ts';
export { Pools } from './report/pools.ts';
export { ShardTally } from './report/tally.ts';
export { finish, mapInSteps, type Steps } from './steps.ts';
export { explainPromotion, PLACED, reasons, type Reasons, type Shown } from './report/reasons.ts';
export {
  SHARE_ROLES,
  ShareTable,
  type ShareRole,
  type ShareRow,
  type ZoneFigures,
} from './report/share-table.ts';
export { shares, type Shares } from './input/shares.ts';
export type { ShardAim } from './report/aims.ts';
export { estimateZoneTrade } from './report/zone-trade.ts';
