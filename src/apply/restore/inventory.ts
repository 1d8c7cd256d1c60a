import {
  renamed,
  resourceKey,
  shardKey,
  splitShard,
  withAim,
  withHome,
  type Resource,
} from '../../../placement/model/index.ts';
import {
  awaitedBrokers,
  evictionProblem,
  MAX_BROKERS,
  parseResource,
  resourceProblem,
  SHARD_BYTES,
  waitsForDisks,
  type CommandOf,
} from '../../command/index.ts';
import {
  assignmentWithId,
  resourceWithId,
  type AssignmentRow,
  type ClusterState,
  type ResourceRow,
  type Restore,
} from '../../state/index.ts';
import { growthProblem } from '../growth.ts';
import { done, refuse, type Outcome, type Sliced } from '../outcome.ts';
import { holdUnplaced } from './restore.ts';

type Inventory = CommandOf<'takeInventory'>;
type Reported = Inventory['resources'][number];

/**
 * Takes one part of what a broker has from before a restore. The cluster learns brokers and resources from it, and the
 * shards that wait name the broker, so that it keeps its copies and reports them.
 *
 * @returns in `keep`, the copies that come too late to be compared: the broker must set them aside for good
 */
export function* takeInventory(state: ClusterState, command: Inventory): Sliced<Outcome> {
  const { restore } = state.origin;
  const { broker, isEmpty } = command;
  if (restore === undefined)
    return refuse('refused', 'this cluster was not restored, so it takes no inventory');
  const barred = evictionProblem(state.brokers.get(broker), state.timeMs);
  if (barred !== null) return refuse(barred.code, barred.message);
  const isFirst = state.brokers.size === 0;
  const lost = restore.lost.filter((id) => id !== broker);
  if (isEmpty && !isFirst) lost.push(broker);
  state.noteOrigin({ restore: { ...restore, lost } });
  for (const id of [broker, ...command.brokers]) expectBroker(state, id, restore);
  if (!state.brokers.has(broker)) return refuse('limit_exceeded', `the cluster has ${MAX_BROKERS} brokers`);
  for (const resource of state.resources.values())
    if (isFirst && resource.createdRevision < restore.floor) yield* holdUnplaced(state, resource, broker);
  for (const reported of command.resources) yield* learnResource(state, reported, broker, restore);
  const keep: string[] = [];
  for (const copy of command.copies) {
    if (!claim(state, copy, broker, restore) && copy.lastEpoch > 0) keep.push(copy.shard);
    yield;
  }
  if (keep.length > 0) state.markRevision();
  return done({ keep });
}

/** Makes the cluster wait for a broker that has joined, or returned, after the backup. */
function expectBroker(state: ClusterState, id: string, { floor }: Restore): void {
  const row = state.brokers.get(id);
  const gone = { lifecycle: 'down', downSinceMs: state.timeMs } as const;
  if (row?.imported === true && row.lifecycle === 'left' && row.evicted === undefined)
    state.putBroker({ ...row, ...gone });
  if (row !== undefined || state.brokers.size >= MAX_BROKERS) return;
  state.putBroker({
    id,
    ...gone,
    zone: null,
    drain: false,
    maxShards: null,
    weight: 1,
    incarnation: Math.max(floor, state.header.incarnationFloor),
    registeredAtMs: state.timeMs,
    addresses: {},
    labels: {},
    storeId: null,
    starts: null,
    imported: true,
  });
}

/** Creates or enlarges a resource as the broker knows it. Of two creations under one id, the later counts. */
function* learnResource(
  state: ClusterState,
  reported: Reported,
  broker: string,
  { knownUpTo, floor }: Restore,
): Sliced<void> {
  const { id, resourceRevision: createdRevision } = reported;
  const known = resourceWithId(state, id);
  const isSame = known?.createdRevision === createdRevision;
  const isNew = createdRevision > knownUpTo && createdRevision < floor;
  if (!isSame && !(isNew && (known === undefined || isReplaceable(state, known, createdRevision)))) return;
  const next = isSame ? enlarged(known, reported, isNew) : created(state, reported, known);
  if (next === null || resourceProblem(next) !== null) return;
  const more = next.shards - (known?.shards ?? 0);
  if (isSame && more === 0 && next.replicationFactor === known.replicationFactor) return;
  if (growthProblem(state, id, more * SHARD_BYTES) !== null) return;
  if (known !== undefined && !isSame) {
    for (let number = 0; number < known.shards; number++) {
      state.deleteAssignment(shardKey(known, number));
      yield;
    }
    state.deleteResource(resourceKey(known));
  }
  state.putResource({ ...next, createdRevision });
  yield* holdUnplaced(state, state.resources.get(resourceKey(next)) as ResourceRow, broker);
}

/** Whether the resource was deleted before that creation, and has not been in use since the restore. */
function isReplaceable(state: ClusterState, known: ResourceRow, createdRevision: number): boolean {
  if (known.createdRevision > createdRevision) return false;
  for (let number = 0; known.durable && number < known.shards; number++) {
    const row = state.assignments.get(shardKey(known, number));
    if (row !== undefined && !waitsForDisks(row)) return false;
  }
  return true;
}

/** Each broker knows only some shards. The backup has the settings, unless the resource is newer. */
function enlarged(known: ResourceRow, reported: Reported, isNew: boolean): Resource {
  return {
    ...known,
    shards: Math.max(known.shards, reported.shards),
    replicationFactor: Math.max(known.replicationFactor, isNew ? reported.replicationFactor : 1),
  };
}

/** A restore undoes renames, so the name may be taken. The resource then gets `-2` after it, and so on. */
function created(
  state: ClusterState,
  reported: Reported,
  replaces: ResourceRow | undefined,
): Resource | null {
  const { id, shards, replicationFactor, minInSync } = reported;
  const named = parseResource(reported.name ?? id.replace(/@\d+$/, ''));
  if (named === null) return null;
  const isTaken = (name: string): boolean =>
    (state.resources.get(resourceKey({ ...named, name })) ?? replaces) !== replaces;
  let { name } = named;
  for (let n = 2; isTaken(name); n++) name = `${named.name}-${n}`;
  const resource = {
    ...named,
    id,
    shards,
    replicationFactor: Math.max(replicationFactor, minInSync ?? 1),
    ...(minInSync !== undefined && { minInSync }),
    durable: true,
    zonePolicy: null,
    labels: {},
  };
  return renamed(resource, name);
}

/** Adds a copy to its shard. Returns false if that is not possible, although an operator may want its records. */
function claim(
  state: ClusterState,
  { shard, resourceRevision, lastEpoch }: Inventory['copies'][number],
  broker: string,
  { knownUpTo, floor }: Restore,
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
  const isNamed = row.replicas.includes(broker);
  if (isNamed && lastEpoch < row.generation) return true;
  const generation = Math.max(row.generation, lastEpoch) + 1;
  state.putAssignment({ ...row, replicas: isNamed ? row.replicas : [...row.replicas, broker], generation });
  return true;
}

/** Gives shards that wait for the disks the copies that the Raft leader chose, unless something has changed since. */
export function* resumeShards(state: ClusterState, { shards }: CommandOf<'resumeShards'>): Sliced<Outcome> {
  const [awaited] = awaitedBrokers(state);
  if (awaited !== undefined) return refuse('stale', `broker ${awaited} has not said what it has`);
  for (const { shard, expectedGeneration, replicas, inSync, records } of shards) {
    const row = state.assignments.get(shard);
    const [leader] = inSync;
    if (row?.generation === expectedGeneration && waitsForDisks(row) && leader !== undefined) {
      const detail = `after a restore, ${leader} had the newest copy, with ${records} records`;
      const generation = row.generation + 1;
      state.putAssignment({
        ...withHome<AssignmentRow>(withAim(row, undefined), undefined),
        leader,
        replicas,
        inSync,
        generation,
        epoch: generation,
        state: 'assigning',
        move: null,
        decision: {
          step: 'promote',
          reason: 'restore',
          rule: 'newest_copy',
          detail,
          revision: state.appliedIndex,
        },
      });
    }
    yield;
  }
  state.noteEvent({ event: 'imported' });
  return done({});
}
