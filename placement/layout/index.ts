export { Brokers } from './brokers.ts';
export type { Pin } from './cluster.ts';
export { layout } from './layout.ts';
export { Balance, levelsOf } from './levels.ts';
export { PLACED, reasons, type Reasons } from './reasons.ts';
export { NO_CAP, shares, type Shares } from './shares.ts';
export type { Layout, ShardAim } from './types.ts';
