import { useContext, useEffect, useMemo } from 'preact/hooks';
import type { AdminResult } from '../../../src/client/index.ts';
import { readOf, useQuery, type Query } from '../data/query.ts';
import { Store } from '../data/store.ts';
import { Health } from '../health/health.ts';
import { nounsOf, withConcerns, type BrokerItem } from './state.ts';

export const BROKERS = readOf('broker.list', {});
export const LEADER_TOTALS = readOf('placement.shares', { limit: 0 });
export const COPY_TOTALS = readOf('placement.shares', { by: 'copies', limit: 0 });
export const LOADS = readOf('placement.levels', { by: 'load', omitLeaders: true });

/** The least time between two reads of the brokers, for a view that does not show them. */
export const FLEET_REST_MS = 30_000;
const LOADS_REST_MS = 10_000;

type Fleet = Omit<AdminResult<'broker.list'>, 'items'> & { readonly items: readonly BrokerItem[] };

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

export function useBrokers(minRestMs?: number): Query<Fleet> {
  const query = useQuery(...BROKERS, minRestMs);
  const health = useContext(Health).data;
  useEffect(() => {
    const one = query.data?.onlyServices ? 'worker' : 'broker';
    if (query.data && one !== fleetNouns.value.one) fleetNouns.set({ one, many: `${one}s` });
  }, [query.data]);
  return useMemo(() => {
    const { data } = query;
    const failing = health?.checks.filter(({ ok }) => !ok) ?? [];
    if (data === undefined || failing.length === 0) return query;
    return { ...query, data: { ...data, items: data.items.map((broker) => withConcerns(broker, failing)) } };
  }, [query, health]);
}
