export { filterChanges, matchesFilter, type WatchedRowChange, type WatchFilter } from './filter.ts';
export { ChangeRing, type ChangeFeed, type RingLimits } from './ring.ts';
export { Replay } from './replay.ts';
