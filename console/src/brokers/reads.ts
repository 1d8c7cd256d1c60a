import { useEffect } from 'preact/hooks';
import type { AdminResult } from '../../../src/client/index.ts';
import { readOf, useQuery, type Query } from '../data/query.ts';
import { Store } from '../data/store.ts';
import { nounsOf } from './state.ts';

export const BROKERS = readOf('broker.list', {});
export const LEADER_TOTALS = readOf('placement.shares', { limit: 0 });
export const COPY_TOTALS = readOf('placement.shares', { by: 'copies', limit: 0 });
export const LOADS = readOf('placement.levels', { by: 'load', omitLeaders: true });

const LOADS_REST_MS = 10_000;

export type Loads = NonNullable<AdminResult<'placement.levels'>['load']>;

/** What the cluster's brokers are called, as of the last list that a view has read. */
export const fleetNouns = new Store(nounsOf([]));

export function hasOnlyWorkers(): boolean {
  return fleetNouns.value.one === 'worker';
}

/** Chooses the words for brokers, or those for a cluster that has only workers. The shell draws again when that changes. */
export function byFleet<T>(ofBrokers: T, ofWorkers: T): T {
  return hasOnlyWorkers() ? ofWorkers : ofBrokers;
}

/** Returns load and size by broker. They change slowly and the answer is long, so it is read less often than the state. */
export function useLoads(): Loads | undefined {
  return useQuery(...LOADS, LOADS_REST_MS).data?.load;
}

export function useBrokers(minRestMs?: number): Query<AdminResult<'broker.list'>> {
  const query = useQuery(...BROKERS, minRestMs);
  useEffect(() => {
    const nouns = query.data && nounsOf(query.data.items);
    if (nouns && nouns.one !== fleetNouns.value.one) fleetNouns.set(nouns);
  }, [query.data]);
  return query;
}
