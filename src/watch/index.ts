export { FanOut, type Selection } from './fan-out.ts';
export {
  filterChanges,
  filterKey,
  resourceOfRow,
  matchesFilter,
  wantsBroker,
  type WatchedRowChange,
  type WatchFilter,
} from './filter.ts';
export { ChangeRing, type ChangeFeed, type RingLimits } from './ring.ts';
export { Replay } from './replay.ts';
