import type { Assignment } from '../shard/assignment.ts';
import { isLive, isServing, type Broker, type DiskHealth } from './broker.ts';
import { whyLeadsNothing, whyNoNewCopies } from './eligibility.ts';
import { hasWorkerLabel, worksOn } from './workers.ts';
import { splitShard } from '../fields/names.ts';
import type { Resource } from '../resource/resource.ts';

type Brokers = ReadonlyMap<string, Broker>;

/**
 * The longest time for which a broker may be `stopping`, ms. After that time the broker gets leaderships
 * again.
 */
export const MAX_STOPPING_MS = 300_000;

/**
 * Returns the broker's row with what its process reports: whether it is stopping, and the health of its disk.
 * An absent key keeps the old value.
 */
export function withCondition<Row extends Broker>(
  broker: Row,
  {
    stopping = broker.shutdown === 'stopping',
    disk = broker.disk ?? 'ok',
  }: { stopping?: boolean; disk?: DiskHealth },
): Row {
  const { shutdown: _shutdown, disk: _disk, ...rest } = broker;
  return { ...rest, ...(stopping && { shutdown: 'stopping' }), ...(disk !== 'ok' && { disk }) } as Row;
}

/** Returns the broker's row without the `shutdown`, `disk` and `unreachable` of its last process. */
export function withoutCondition<Row extends Broker>(broker: Row): Row {
  const { unreachable: _unreachable, ...rest } = broker;
  return withCondition(rest as Row, { stopping: false, disk: 'ok' });
}

/**
 * Whether the broker has stopped, has left or was evicted. Its process may still copy records, but no leader
 * counts those copies.
 */
export function hasDeparted({ lifecycle, shutdown }: Broker): boolean {
  return lifecycle === 'left' || shutdown === 'stopped';
}

/**
 * Whether this is a worker that was declared down only for its silence. If that process is heard again, it
 * may go on as the same incarnation.
 */
export function mayRevive(row: Broker & { readonly imported?: boolean }): boolean {
  const isSilent = row.lifecycle === 'down' && !hasDeparted(row) && row.evicted === undefined;
  return isSilent && hasWorkerLabel(row.labels) && row.imported !== true;
}

/**
 * Returns the brokers to which a stopping leader can hand the shard. A shard has one move at a time, so the
 * list is empty while a copy is being made; such a shard fails over when the lease ends. A worker has no
 * records, so any other worker of the resource can take over.
 */
export function listSuccessors(row: Assignment & { readonly name?: string }, brokers: Brokers): string[] {
  return [...successors(row, brokers)];
}

/** A lazy form of `listSuccessors`, for a caller that needs only the first successor. */
function* successors(row: Assignment & { readonly name?: string }, brokers: Brokers): Generator<string> {
  const isForWorkers = worksOn(brokers.get(row.leader)?.labels, splitShard(row.name ?? row.shard).resource);
  for (const id of isForWorkers ? brokers.keys() : row.inSync) if (isSuccessor(row, id, brokers)) yield id;
}

/** Whether a broker is among `listSuccessors`. */
export function isSuccessor(
  row: Assignment & { readonly name?: string },
  id: string,
  brokers: Brokers,
): boolean {
  const { shard, name = shard, leader, inSync, move } = row;
  const broker = brokers.get(id);
  if (move !== null || !inSync.includes(leader) || id === leader) return false;
  if (!isLive(broker) || whyLeadsNothing(broker) !== null) return false;
  const { resource } = splitShard(name);
  if (!worksOn(brokers.get(leader)?.labels, resource)) return inSync.includes(id);
  return worksOn(broker?.labels, resource) && whyNoNewCopies(broker) === null;
}

/**
 * Whether a stopping broker should keep running for this shard. It should if the shard's leadership is still
 * to be handed over. It also should if the shard would refuse appends without this copy, while another copy
 * is catching up.
 */
export function delaysShutdown(
  row: Assignment & Pick<Resource, 'minInSync'>,
  id: string,
  brokers: Brokers,
): boolean {
  const { leader, replicas, inSync, move, minInSync = 1 } = row;
  if (!inSync.includes(id) || !isServing(brokers.get(leader))) return false;
  const isHandingOver = move?.role === 'leader' && inSync.includes(move.to);
  if (isHandingOver && (id === leader || id === move.to)) return true;
  if (id === leader && successors(row, brokers).next().done !== true) return true;
  const stays = (other: string): boolean =>
    isServing(brokers.get(other)) && brokers.get(other)?.shutdown === undefined;
  return inSync.filter(stays).length < minInSync && replicas.filter(stays).length >= minInSync;
}
