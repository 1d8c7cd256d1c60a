// How cluster versions 2 and 3 apply an inventory. Logs have such entries, and must give the same state when they are
// applied again, so nothing here may change.
import {
  withName,
  resourceKey,
  shardKey,
  splitShard,
  type Resource,
} from '../../../placement/model/index.ts';
import { resourceProblem, SHARD_BYTES, type CommandOf } from '../../command/index.ts';
import {
  assignmentWithId,
  FOUND,
  resourceWithId,
  waitsForDisks,
  type AssignmentRow,
  type ClusterState,
  type ResourceRow,
  type Restore,
} from '../../state/index.ts';

type Inventory = CommandOf<'takeInventory'>;
type Reported = Inventory['resources'][number];
type Sliced<T> = Generator<void, T, void>;

/**
 * The rules that have not changed since those versions, which `src/apply/` passes in. Copy one into this file
 * before you change its result.
 */
export interface UnchangedRules {
  addCopy(state: ClusterState, row: AssignmentRow, broker: string, lastEpoch: number): void;
  foundResource(reported: Reported): Resource | null;
  freeName(state: ClusterState, wanted: Resource, own: ResourceRow | undefined): string;
  growthProblem(state: ClusterState, what: string, bytes: number): object | null;
  holdUnplaced(state: ClusterState, resource: Resource, broker: string, rule: string): Sliced<void>;
  removeResource(state: ClusterState, resource: Resource): Sliced<void>;
}

interface Context {
  readonly restore: Restore;
  /** Whether the cluster knew no broker before this inventory. */
  readonly isFirst: boolean;
  readonly rules: UnchangedRules;
}

/** Takes the resources and copies of an inventory. Returns the copies that the broker must keep aside. */
export function* takeListsBefore4(
  state: ClusterState,
  { broker, resources, copies }: Inventory,
  context: Context,
): Sliced<string[]> {
  const { restore, isFirst, rules } = context;
  for (const resource of state.resources.values())
    if (isFirst && resource.createdRevision < restore.floor)
      yield* rules.holdUnplaced(state, resource, broker, FOUND);
  for (const reported of resources) yield* learnResource(state, reported, broker, context);
  const keep: string[] = [];
  for (const copy of copies) {
    if (!claim(state, copy, broker, context) && copy.lastEpoch > 0) keep.push(copy.shard);
    yield;
  }
  return keep;
}

function* learnResource(
  state: ClusterState,
  reported: Reported,
  broker: string,
  { restore: { knownUpTo, floor }, rules }: Context,
): Sliced<void> {
  const { id, resourceRevision: createdRevision } = reported;
  const known = resourceWithId(state, id);
  const isSame = known?.createdRevision === createdRevision;
  const isNew = createdRevision > knownUpTo && createdRevision < floor;
  if (!isSame && !(isNew && (known === undefined || isReplaceable(state, known, createdRevision)))) return;
  const next = isSame ? enlarged(known, reported, isNew) : created(state, reported, known, rules);
  if (next === null || resourceProblem(next) !== null) return;
  const more = next.shards - (known?.shards ?? 0);
  if (isSame && more === 0 && next.replicationFactor === known.replicationFactor) return;
  if (rules.growthProblem(state, id, more * SHARD_BYTES) !== null) return;
  if (known !== undefined && !isSame) yield* rules.removeResource(state, known);
  state.putResource({ ...next, createdRevision });
  yield* rules.holdUnplaced(state, state.resources.get(resourceKey(next)) as ResourceRow, broker, FOUND);
}

function isReplaceable(state: ClusterState, known: ResourceRow, createdRevision: number): boolean {
  if (known.createdRevision > createdRevision) return false;
  for (let number = 0; known.durable && number < known.shards; number++) {
    const row = state.assignments.get(shardKey(known, number));
    if (row !== undefined && !waitsForDisks(row)) return false;
  }
  return true;
}

function enlarged(known: ResourceRow, reported: Reported, isNew: boolean): Resource {
  return {
    ...known,
    shards: Math.max(known.shards, reported.shards),
    replicationFactor: Math.max(known.replicationFactor, isNew ? reported.replicationFactor : 1),
  };
}

function created(
  state: ClusterState,
  reported: Reported,
  replaces: ResourceRow | undefined,
  rules: UnchangedRules,
): Resource | null {
  const found = rules.foundResource(reported);
  return found && withName(found, rules.freeName(state, found, replaces));
}

function claim(
  state: ClusterState,
  { shard, resourceRevision, lastEpoch }: Inventory['copies'][number],
  broker: string,
  { restore: { knownUpTo, floor }, rules }: Context,
): boolean {
  const resource = resourceWithId(state, splitShard(shard).resource);
  if (resource?.createdRevision !== resourceRevision) {
    const wasCreatedAgain = resource !== undefined && resource.createdRevision < floor;
    const wasDeleted = resourceRevision <= knownUpTo && resource === undefined;
    return wasDeleted || (wasCreatedAgain && resource.createdRevision > resourceRevision);
  }
  if (!resource.durable) return true;
  const row = assignmentWithId(state, shard);
  if (row === undefined) return false;
  if (!waitsForDisks(row)) return row.inSync.includes(broker);
  rules.addCopy(state, row, broker, lastEpoch);
  return true;
}
