import {
  isServing,
  MODES,
  resourceId,
  resourceKey,
  shapeProblem,
  type Assignment,
  type Broker,
  type Resource,
} from '../../placement/model/index.ts';
import { ShardMap } from '../state/index.ts';
import { MAX_BROKERS, MAX_RESOURCES, MAX_SHARDS } from './limits.ts';
import { parseResource, parseShard, quote } from './names.ts';
import { invalid, over, type Problem } from './problem.ts';
import { assignmentCountersProblem, brokerRowProblem, notAShard, resourceProblem } from './validate.ts';

export interface ClusterRows {
  readonly brokers: readonly Broker[];
  readonly resources: readonly Resource[];
  readonly assignments: readonly Assignment[];
}

/**
 * Checks the rows of a whole cluster, from a cluster file or an import.
 * @returns the first problem, or null
 */
export function clusterProblem(rows: ClusterRows): Problem | null {
  const checks = clusterProblems(rows);
  let next = checks.next();
  while (next.done !== true) next = checks.next();
  return next.value;
}

/** Like `clusterProblem`, but yields after every row, so that it can run in slices. */
export function* clusterProblems(rows: ClusterRows): Generator<void, Problem | null, void> {
  const brokers = new Set<string>();
  for (const broker of rows.brokers) {
    const problem = brokerRowProblem(broker) ?? lifecycleProblem(broker);
    if (problem !== null) return problem;
    if (brokers.has(broker.id)) return invalid(`broker ${broker.id} is listed twice: leave one of them out`);
    brokers.add(broker.id);
  }
  const resources = new Map<string, Resource>();
  const ids = new Set<string>();
  let shards = 0;
  for (const resource of rows.resources) {
    const problem = resourceProblem(resource) ?? resourceIdProblem(resource);
    if (problem !== null) return problem;
    const key = resourceKey(resource);
    if (resources.has(key)) return invalid(`resource ${key} is listed twice: leave one of them out`);
    const id = resourceId(resource);
    if (ids.has(id))
      return invalid(`two resources have the id ${id}: give the newer one another, such as ${id}@2`);
    ids.add(id);
    resources.set(key, resource);
    shards += resource.shards;
    yield;
  }
  const seen = new ShardMap<true>();
  for (const assignment of rows.assignments) {
    const problem = assignmentProblem(assignment, brokers, resources);
    if (problem !== null) return problem;
    if (seen.has(assignment.shard))
      return invalid(`${assignment.shard} is assigned twice: leave one of them out`);
    seen.set(assignment.shard, true);
    yield;
  }
  return (
    tooMany('brokers', brokers.size, MAX_BROKERS) ??
    tooMany('resources', resources.size, MAX_RESOURCES) ??
    tooMany('shards in all', shards, MAX_SHARDS)
  );
}

/**
 * Finds a broker's mode that has already ended at the file's time. Most likely the author mistook `untilMs`
 * for a duration.
 */
export function endedModeProblem(brokers: readonly Broker[], timeMs: number): Problem | null {
  for (const broker of brokers) {
    const mode = MODES.find((name) => (broker[name]?.untilMs ?? Infinity) <= timeMs);
    if (mode === undefined) continue;
    return invalid(
      `broker ${broker.id}: its ${mode} ended at ${broker[mode]?.untilMs} ms, and the time of the file is ${timeMs} ms: raise "untilMs", or leave "${mode}" out`,
    );
  }
  return null;
}

function resourceIdProblem({ kind, name, id }: Resource): Problem | null {
  if (id === undefined) return null;
  const isValid = id.startsWith(`${kind}:`) && parseResource(id.replace(/@\d{1,6}$/, '')) !== null;
  return isValid
    ? null
    : invalid(`resource ${name}: id ${quote(id)} must be like ${kind}:orders or ${kind}:orders@2`);
}

function lifecycleProblem(broker: Broker): Problem | null {
  const { id, lifecycle, drain } = broker;
  if (broker.evicted !== undefined && lifecycle !== 'left') {
    return invalid(`broker ${id} is evicted, so its lifecycle must be "left"`);
  }
  if (broker.shutdown !== undefined && (broker.shutdown === 'stopping') !== isServing(broker)) {
    return invalid(`broker ${id} cannot be both ${broker.shutdown} and ${lifecycle}: leave out "shutdown"`);
  }
  if (lifecycle === 'draining' && !drain) {
    return invalid(`broker ${id} is draining without "drain": true`);
  }
  if (lifecycle === 'live' && drain) {
    return invalid(`broker ${id} has "drain": true and lifecycle "live": write "draining", "down" or "left"`);
  }
  return null;
}

function assignmentProblem(
  assignment: Assignment,
  brokers: ReadonlySet<string>,
  resources: ReadonlyMap<string, Resource>,
): Problem | null {
  const { shard } = assignment;
  const name = parseShard(shard);
  if (name === null) return invalid(`assignment ${notAShard(shard)}`);
  const key = resourceKey(name);
  const resource = resources.get(key);
  if (resource === undefined) return invalid(`assignment ${shard}: no resource named ${key}`);
  if (name.number >= resource.shards) {
    return invalid(
      `assignment ${shard}: ${key} has ${resource.shards} shards, the last is ${resource.shards - 1}`,
    );
  }
  for (const id of namedBy(assignment)) {
    if (!brokers.has(id))
      return invalid(`assignment ${shard} names ${quote(id)}, which is not among the brokers`);
  }
  const shape = shapeProblem(assignment);
  if (shape !== null) return invalid(`assignment ${shard}: ${shape}`);
  if (assignment.generation < 1 || assignment.epoch < 1 || assignment.epoch > assignment.generation) {
    return invalid(
      `assignment ${shard}: epoch ${assignment.epoch} must be 1 to its generation ${assignment.generation}`,
    );
  }
  return assignmentCountersProblem(assignment);
}

function namedBy({ leader, replicas, inSync, move, aim }: Assignment): string[] {
  const named = [leader, ...replicas, ...inSync];
  if (move !== null) named.push(move.to, ...[move.from, move.drops].filter((id) => id !== null));
  if (aim !== undefined) named.push(aim.leader, ...aim.replicas);
  return named;
}

function tooMany(what: string, count: number, limit: number): Problem | null {
  return count <= limit ? null : over(`${count} ${what}, at most ${limit} are allowed`);
}
