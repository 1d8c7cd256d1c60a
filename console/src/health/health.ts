import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { AdminResult } from '../../../src/client/index.ts';
import { readOf, type Query } from '../data/query.ts';

export const HEALTH = readOf('cluster.health', {});

/** The shell reads the health once for all its parts, so that they never disagree. */
export const Health = createContext<Query<AdminResult<'cluster.health'>>>({});

export function useChecks(): AdminResult<'cluster.health'>['checks'] {
  return useContext(Health).data?.checks ?? [];
}
