// The words for a broker's state, which the command line, health and the console share.
import type { FollowerWait } from '../../placement/model/index.ts';
import type { Outlier } from '../../placement/service/index.ts';
import type { Broker } from '../../placement/model/broker/broker.ts';
import { hasFailingHandlers } from '../../placement/model/broker/damping.ts';

/** A broker's row, with as much as is known of what `broker.list` adds to it. */
export interface Known extends Broker {
  readonly copies?: number | undefined;
  readonly diskSpace?: 'low' | 'full' | undefined;
  readonly checkError?: string | undefined;
  readonly keptRecords?: number | undefined;
  readonly waitsFor?: readonly unknown[] | undefined;
  readonly followerWait?: Omit<FollowerWait, 'broker'> | undefined;
  readonly outlier?: Omit<Outlier, 'broker'> | undefined;
}

/** Returns what is wrong with a broker's disk. A full broker reports its disk as slow, so that it gets no leaderships. */
export function diskState({
  disk,
  diskSpace,
}: Pick<Known, 'disk' | 'diskSpace'>): 'failed' | 'full' | 'slow' | 'low' | undefined {
  if (disk === 'failed') return disk;
  return diskSpace === 'full' ? diskSpace : (disk ?? diskSpace);
}

/** Returns everything but its lifecycle and its drain that sets a broker apart from a sound one, the gravest first. */
export function stateWords(broker: Known): string[] {
  const disk = diskState(broker);
  return [
    broker.evicted && 'evicted',
    broker.checkError !== undefined && 'check fails',
    broker.unreachable === true && 'unreachable',
    disk && `disk ${disk}`,
    (broker.followerWait?.usualMs ?? broker.outlier?.time) !== undefined && 'slow',
    broker.outlier?.failures && 'requests fail',
    broker.shutdown,
    broker.maintenance && 'maintenance',
    broker.cordon && 'cordoned',
    broker.untried && 'release untried',
    broker.damping && (hasFailingHandlers(broker) ? 'handlers fail' : 'damped'),
    broker.keptRecords !== undefined && 'kept copies',
    (broker.copies ?? 0) > (broker.maxShards ?? Infinity) && 'over cap',
    broker.waitsFor && 'waits for deploy',
  ].filter((word) => typeof word === 'string');
}
