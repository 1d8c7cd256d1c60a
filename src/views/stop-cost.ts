import type { Clock } from '../platform/clock.ts';
import {
  compareShards,
  compareStrings,
  isServing,
  resourceKey,
  splitShard,
} from '../../placement/model/index.ts';
import { hasWorkerLabel, namedResources } from '../../placement/model/broker/workers.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../state/index.ts';
import { inSlices } from '../platform/slices.ts';

const MAX_NAMED = 5;

/** What stopping a broker may do to a shard. The codes are stable. */
export const STOP_HARMS = ['last_copy', 'min_in_sync'] as const;
type Harm = (typeof STOP_HARMS)[number];

/** A group of shards that keep a broker from stopping for the same reason. */
export interface StopObstacle {
  readonly reason: Harm;
  /** Whether waiting does not help, because the replication factor leaves no copy to spare. */
  readonly permanent: boolean;
  readonly count: number;
  /** The first few of those shards. */
  readonly shards: string[];
  readonly detail: string;
}

/** What a stop would do to one shard. */
interface ShardHarm {
  readonly reason: Harm;
  readonly permanent: boolean;
  readonly forWorkers: boolean;
  /** The broker that would be left alone with the shard before its check has ended. */
  readonly awaits?: string;
}

interface CheckingBrokers {
  readonly brokers: ReadonlySet<string>;
  /** The brokers whose stop waits for such a check. They count as stopping. */
  readonly waitingToStop?: readonly string[] | undefined;
  /** Called with a broker whose check keeps the other from stopping. */
  readonly onAwaited?: (broker: string) => void;
}

/** The shards that would suffer the same harm. */
interface Tally extends ShardHarm {
  readonly shards: string[];
  /** For each other broker with a copy, why that copy cannot be relied on. */
  readonly absent: Map<string, string>;
}

/**
 * Finds the shards that lose their last copy in sync, or their appends, if the broker stops now.
 *
 * @param silent - brokers that count as serving, but that the Raft leader does not hear.
 * @param checks - the brokers that are checking their records. None of them can be left alone with a shard.
 */
export async function stopObstacles(
  state: StateView,
  clock: Clock,
  id: string,
  silent: ReadonlySet<string>,
  checks: CheckingBrokers = { brokers: new Set() },
): Promise<StopObstacle[]> {
  const stop = describeStop(state, id, silent, checks);
  const tallies = new Map<string, Tally>();
  await inSlices(state.assignments.list(), clock, (row) => {
    const harm = findHarm(row, stop);
    if (harm === null) return;
    const key = `${harm.reason} ${harm.permanent} ${harm.forWorkers}`;
    const tally: Tally = tallies.get(key) ?? { ...harm, shards: [], absent: new Map() };
    tallies.set(key, tally);
    tally.shards.push(row.shard);
    if (harm.awaits !== undefined) {
      tally.absent.set(harm.awaits, 'is still checking its records after a start');
      checks.onAwaited?.(harm.awaits);
    }
    for (const other of row.replicas) {
      const why = stop.doubts.get(other) ?? (row.inSync.includes(other) ? null : 'is not in sync');
      if (other !== id && why !== null) tally.absent.set(other, why);
    }
  });
  return [...tallies].sort(([a], [b]) => compareStrings(a, b)).map(([, tally]) => toObstacle(id, tally));
}

/** The circumstances in which a broker would stop. They are copied, because the state changes between slices. */
interface Stop {
  readonly id: string;
  readonly isDraining: boolean;
  readonly resources: StateView['resources'];
  /** For each broker, why its copies cannot be relied on, or `null` if they can. */
  readonly doubts: ReadonlyMap<string, string | null>;
  readonly checking: ReadonlySet<string>;
  /** The keys of the resources that another reliable worker serves. */
  readonly withOtherWorker: ReadonlySet<string>;
}

function describeStop(
  state: StateView,
  id: string,
  silent: ReadonlySet<string>,
  { brokers: checking, waitingToStop = [] }: CheckingBrokers,
): Stop {
  const doubts = new Map([...state.brokers].map(([other, row]) => [other, whyUnreliable(row, silent)]));
  for (const other of waitingToStop) doubts.set(other, 'is about to stop');
  const others = [...state.brokers.values()].filter((row) => row.id !== id && doubts.get(row.id) === null);
  const served = others.flatMap(({ labels }) => namedResources(labels).map(({ resource }) => resource));
  return {
    id,
    isDraining: state.brokers.get(id)?.drain === true,
    resources: new Map(state.resources),
    doubts,
    checking,
    withOtherWorker: new Set(served),
  };
}

/** Returns what the stop would do to one shard, or `null` if the shard can do without the broker. */
function findHarm({ shard, inSync, move, aim }: AssignmentRow, stop: Stop): ShardHarm | null {
  const { id, doubts } = stop;
  const resource = inSync.includes(id) ? stop.resources.get(splitShard(shard).resource) : undefined;
  if (resource === undefined) return null;
  const forWorkers = hasWorkerLabel(resource.constraints?.brokers);
  // A worker keeps no records, so any other worker of the resource can take its shards.
  if (forWorkers && stop.withOtherWorker.has(resourceKey(resource))) return null;
  const { replicationFactor, minInSync = 1 } = resource;
  const reliable = inSync.filter((other) => other !== id && doubts.get(other) === null);
  if (reliable.length >= minInSync) {
    const [awaits = ''] = reliable;
    const isLeftAlone = reliable.length === 1 && stop.checking.has(awaits);
    return isLeftAlone ? { reason: 'last_copy', permanent: false, forWorkers, awaits } : null;
  }
  const isBeingReplaced = stop.isDraining || move?.drops === id || aim?.replicas.includes(id) === false;
  return {
    reason: reliable.length === 0 ? 'last_copy' : 'min_in_sync',
    permanent: replicationFactor <= minInSync && !isBeingReplaced && !forWorkers,
    forWorkers,
  };
}

/**
 * Returns why a broker's copies cannot be relied on, or `null`. One in maintenance counts as unreliable,
 * since it may have been told that it can stop.
 */
function whyUnreliable(broker: BrokerRow, silent: ReadonlySet<string>): string | null {
  if (!isServing(broker)) return broker.lifecycle === 'left' ? 'has left' : 'is down';
  if (silent.has(broker.id)) return 'does not answer';
  if (broker.shutdown !== undefined) return 'is stopping';
  if (broker.disk === 'failed') return 'has a failed disk';
  return broker.maintenance === undefined ? null : 'is in maintenance and may stop at any time';
}

function toObstacle(id: string, { reason, permanent, forWorkers, shards, absent }: Tally): StopObstacle {
  const first = shards.sort(compareShards).slice(0, MAX_NAMED);
  const named = listed(first, shards.length);
  const obstacle = { reason, permanent, count: shards.length, shards: first };
  if (forWorkers)
    return { ...obstacle, detail: `${id} is the last usable worker for ${named}: start another` };
  const harm =
    reason === 'last_copy'
      ? `${id} has the ${permanent ? 'only' : 'last usable'} copy of ${named}`
      : `${named} would have fewer copies in sync than minInSync without ${id}, and refuse appends`;
  const others = [...absent].map(([other, why]) => `${other} ${why}`).sort();
  const cause = permanent
    ? `the replication factor leaves no copy to spare; raise it, or drain ${id}`
    : listed(others.slice(0, MAX_NAMED), others.length) || 'another copy is still to be made';
  return { ...obstacle, detail: `${harm}: ${cause}` };
}

function listed(first: readonly string[], count: number): string {
  return first.join(', ') + (count > first.length ? ` and ${count - first.length} more` : '');
}
