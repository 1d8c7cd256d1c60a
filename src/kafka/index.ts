export { assignTopic, type AssignedBroker, type NewTopic } from './assign.ts';
export { type BrokerOptions } from './brokers.ts';
export { cordonedAmong } from './input/broker-configs.ts';
export { readBrokers } from './input/brokers.ts';
export { readLoads } from './input/loads.ts';
export { readLogDirs, withCordons } from './input/log-dirs.ts';
export { readTopics } from './input/topics.ts';
export type { RackViolation } from './levels.ts';
export {
  MAX_BROKER_ID,
  nameOf,
  RACK_POLICIES,
  TOPIC_NAME,
  type Capacities,
  type Listing,
  type Loads,
  type Note,
  type RackPolicy,
  type Racks,
  type Sizes,
} from './model.ts';
export { writePlan } from './output/directory.ts';
export { renderFiles, MOST_STEPS_WITH_FILES } from './output/files.ts';
export { DEFAULT_BYTES_PER_BROKER, DEFAULT_MOVES_PER_BROKER } from './plan/batches.ts';
export type { Copies } from './plan/causes.ts';
export { DEFAULT_LOAD_TOLERANCE } from './plan/load.ts';
export { planReassignment, putsRequestOff, type PlanOptions } from './plan/plan.ts';
export { ONLY } from './plan/scope.ts';
export { summarisePlan, type BrokerSummary, type Figures, type Summary } from './plan/summary.ts';
export { reportOn, type BrokerReport, type Report, type TopicReport } from './report.ts';
export type { RatesInForce, RunEvent, RunOptions } from './run/context.ts';
export { StageDone } from './run/ending/emptied-brokers.ts';
export { WAYS, type ClientOptions, type KafkaClient, type Survey, type Way } from './run/client.ts';
export { withClient } from './run/connect.ts';
export { LISTINGS, savedAddresses, type ListingName } from './run/listings.ts';
export { DEFAULT_STALL_TIMEOUT_MS, Run } from './run/run.ts';
export { readStoredPlan } from './run/directory/stored-plan.ts';
export { findTools } from './run/tools/tools.ts';
export type { RunResult } from './run/ending/result.ts';
export { openWorkspace } from './run/directory/workspace.ts';
export { DEFAULT_THROTTLE_BYTES, reversePlan, type Step, type Steps } from './steps.ts';
export type { Disk } from './input/log-dirs.ts';
export type { RackFigures } from './racks.ts';
export { topicArguments } from './run/tools/topic-command.ts';
export { brokersText } from './words.ts';
