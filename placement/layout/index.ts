export { Brokers } from './input/brokers.ts';
export type { Pin } from './input/input.ts';
export { layout } from './layout.ts';
export { Balance, levelsOf } from './report/levels.ts';
export { PLACED, reasons, type Reasons } from './report/reasons.ts';
export { NO_CAP, shares, type Shares } from './input/shares.ts';
export type { ComputedLayout, ShardAim } from './types.ts';
