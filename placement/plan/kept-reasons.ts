import { reasons, type Reasons } from '../layout/index.ts';
import type { Reports } from '../model/index.ts';
import type { Cluster } from '../walk/index.ts';

/** Failed moves and deploys stop counting without a write, so reasons are kept for at most this long, ms. */
const KEEP_MS = 10_000;

const kept = new WeakMap<Cluster, { readonly key: string; readonly atMs: number; readonly value: Reasons }>();

/** Returns the explainer of a cluster. Building it reads all rows, so it is kept until the cluster changes. */
export function keptReasons(cluster: Cluster, nowMs: number, { late = new Set() }: Reports): Reasons {
  const key = JSON.stringify([cluster.version, cluster.writes, cluster.facts, [...late]]);
  const known = kept.get(cluster);
  if (known?.key === key && Math.abs(nowMs - known.atMs) < KEEP_MS) return known.value;
  const value = reasons(cluster.snapshotAt(nowMs), late);
  kept.set(cluster, { key, atMs: nowMs, value });
  return value;
}
