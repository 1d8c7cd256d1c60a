export { batchOf, commandsOf, type Batchable, type BatchedResult } from './batch.ts';
export { checkEntry, decodeCommand, encodeCommand, entryLimit, readEntry } from './codec.ts';
export { clusterProblem, clusterProblems, endedModeProblem, type ClusterRows } from './cluster-rows.ts';
export * from './leases.ts';
export * from './limits.ts';
export { idProblem, parseResource, parseShard, quote, resourceNameProblem, type ShardName } from './names.ts';
export { changedPolicy, idlePolicyRefusal } from './policy-change.ts';
export type { Problem } from './problem.ts';
export type { Proposed, ProposeOptions, RequestRef } from './proposal.ts';
export { UnknownCommand } from './read-command.ts';
export { requirementOf, versionRefusal } from './requirement.ts';
export { parseRequestId } from './proposal.ts';
export { countChanges, keyOfChange, protectionRefusal, type ResourceChange } from './resource-changes.ts';
export { deletedKeys, fixedBrokers, growthRefusal } from './resource-changes.ts';
export { namedResource, resourceChanges, type ResourceCommand } from './resource-changes.ts';
export { selectorProblem, selects } from './selector.ts';
export type { Requirement } from './since.ts';
export * from './types.ts';
export {
  brokerProblem,
  commandProblem,
  labelsProblem,
  notAShard,
  policyProblem,
  resourceProblem,
} from './validate.ts';
export { evictionProblem } from './eviction.ts';
export { pauseProblem, stopsProblem } from './stops.ts';
export { ADOPTED, adoptionProblem } from './adoption.ts';
export { firstOf } from '../platform/text/lists.ts';
export * from './restore.ts';
export { SHARD_COUNT_ADVICE } from './worker-resources.ts';
