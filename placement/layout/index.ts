export { BrokerTable } from './input/brokers.ts';
export type { Pin } from './input/input.ts';
export { layout, type ComputedLayout } from './layout.ts';
export { limitOf, loadLevels, type LoadLevels } from './load/levels.ts';
export { Balance, levelsOf } from './report/levels.ts';
export { PLACED, reasons, type Reasons } from './report/reasons.ts';
export { SHARE_ROLES, ShareTable, type ShareRole, type ShareRow } from './report/share-table.ts';
export { NO_CAP, shares, type Shares } from './input/shares.ts';
export type { ShardAim } from './report/aims.ts';
