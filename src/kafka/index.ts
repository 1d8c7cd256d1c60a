export { assignTopic } from './assign.ts';
export { brokersOf, type BrokerOptions } from './brokers.ts';
export { readBrokers } from './input/brokers.ts';
export { readLoads } from './input/loads.ts';
export { readLogDirs } from './input/log-dirs.ts';
export { readTopics } from './input/topics.ts';
export { levelsOf, type BrokerLevels, type Levels, type RackViolation, type TopicLevels } from './levels.ts';
export {
  MAX_BROKER_ID,
  nameOf,
  RACK_POLICIES,
  type Listing,
  type Loads,
  type Note,
  type RackPolicy,
  type Racks,
  type Sizes,
} from './model.ts';
export { writePlan } from './output/directory.ts';
export { DEFAULT_THROTTLE_BYTES, filesOf } from './output/files.ts';
export { DEFAULT_MOVES_PER_BROKER } from './plan/batches.ts';
export { DEFAULT_LOAD_TOLERANCE } from './plan/load.ts';
export { planReassignment, type PlanOptions } from './plan/plan.ts';
export { ONLY } from './plan/scope.ts';
export { summaryOf, type BrokerSummary, type Figures, type Price, type Summary } from './plan/summary.ts';
