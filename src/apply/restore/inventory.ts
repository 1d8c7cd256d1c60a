import { hasFeature, splitShard } from '../../../placement/model/index.ts';
import { evictionProblem, knowsDisks, MAX_BROKERS, type CommandOf } from '../../command/index.ts';
import {
  assignmentWithId,
  resourceWithId,
  UNPLACED,
  waitsForDisks,
  type AssignmentRow,
  type ClusterState,
  type Restore,
} from '../../state/index.ts';
import { takeListsBefore4 } from '../../upgrade/143a11c6/inventory.ts';
import { growthProblem } from '../growth.ts';
import { done, refuse, type Outcome, type Sliced } from '../outcome.ts';
import { removeResource } from '../resource.ts';
import { foundResource, freeName, learnResource } from './resources.ts';
import { addCopy, reserveUnplaced } from './waiting.ts';

type Inventory = CommandOf<'takeInventory'>;

const LENT_RULES = {
  addCopy,
  foundResource,
  freeName,
  growthProblem,
  holdUnplaced: reserveUnplaced,
  removeResource,
};

/**
 * Applies one part of a broker's inventory after a restore. The cluster learns brokers and resources from it.
 * The waiting shards then name the broker, so that it keeps its copies and reports them.
 *
 * One question decides whom to believe: has the backup seen all that the broker has seen (`isBehind`)? If so,
 * whatever the backup lacks was deleted. Otherwise the broker knows better, and its resources and names
 * count.
 *
 * @returns In `keep`, the copies that no shard can take, which the broker must set aside.
 */
export function* takeInventory(state: ClusterState, command: Inventory): Sliced<Outcome> {
  const { restore } = state.origin;
  const { broker, isEmpty } = command;
  if (restore === undefined)
    return refuse('refused', 'this cluster was not restored, so it takes no inventory');
  const barred = evictionProblem(state.brokers.get(broker), state.timeMs);
  if (barred !== null) return refuse(barred.code, barred.message);
  const isOld = !hasFeature(state, 'evidence');
  const isFirst = isOld ? state.brokers.size === 0 : !knowsDisks(state);
  const lost = restore.lost.filter((id) => id !== broker);
  if (isEmpty && !isFirst) lost.push(broker);
  state.noteOrigin({ restore: { ...restore, lost } });
  for (const id of [broker, ...command.brokers]) expectBroker(state, id, restore);
  if (!state.brokers.has(broker)) return refuse('limit_exceeded', `the cluster has ${MAX_BROKERS} brokers`);
  const keep = yield* isOld
    ? takeListsBefore4(state, command, { restore, isFirst, rules: LENT_RULES })
    : takeLists(state, command, { isFirst });
  if (keep.length > 0) state.markRevision();
  return done({ keep });
}

function* takeLists(
  state: ClusterState,
  { broker, resources, copies, isBehind = false, seenRevision = 0 }: Inventory,
  { isFirst }: { readonly isFirst: boolean },
): Sliced<string[]> {
  if (isFirst)
    for (const row of state.resources.values()) yield* reserveUnplaced(state, row, broker, UNPLACED);
  if (!isBehind)
    for (const reported of resources) yield* learnResource(state, reported, { broker, seenRevision });
  const keep: string[] = [];
  for (const copy of copies) {
    if (!claim(state, copy, broker, isBehind) && copy.lastEpoch > 0) keep.push(copy.shard);
    yield;
  }
  return keep;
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

/**
 * Adds a broker's copy to its shard. Returns `false` if the copy fits no shard and must be kept, since an
 * operator may want its records.
 */
function claim(
  state: ClusterState,
  { shard, resourceRevision, lastEpoch }: Inventory['copies'][number],
  broker: string,
  isBehind: boolean,
): boolean {
  const resource = resourceWithId(state, splitShard(shard).resource);
  if (resource === undefined) return isBehind;
  // A copy from another creation of the resource is kept. The two may come from diverged histories, so
  // neither proves that the other was deleted.
  if (resource.createdRevision !== resourceRevision) return false;
  if (!resource.durable) return true;
  const row = assignmentWithId(state, shard);
  if (row === undefined) return false;
  if (!waitsForDisks(row)) return row.inSync.includes(broker) && hasEpoch(row, lastEpoch);
  addCopy(state, row, broker, lastEpoch);
  return true;
}

/**
 * Whether a log of this shard could end at this epoch. If not, a clone of this cluster has written to the
 * copy, although it counts as in sync.
 */
function hasEpoch({ epoch, resumed }: AssignmentRow, lastEpoch: number): boolean {
  return lastEpoch === resumed?.lastEpoch || ((resumed?.epoch ?? 0) <= lastEpoch && lastEpoch <= epoch);
}
