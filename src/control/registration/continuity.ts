import { EvenkeelError } from '../../errors.ts';
import type { RegisterParams } from '../../node/index.ts';
import type { HistoryPosition } from '../../protocol/index.ts';
import { discontinuity, strandedOf, type StateView } from '../../state/index.ts';

/** Why a broker must not get the rows of this cluster. */
export interface Break {
  /**
   * - `went_back`: the cluster has lost a part of the history that the broker has seen
   * - `other_lineage`: the broker belongs to another cluster with this id
   * - `unknown_store`: the broker names no lineage, and the cluster does not know its store
   * - `restored`: the cluster was restored, and needs the broker's inventory first
   */
  readonly reason: 'went_back' | 'other_lineage' | 'unknown_store' | 'restored';
  /** Completes a sentence that begins with the broker. */
  readonly why: string;
}

/**
 * Returns why the cluster's history does not continue the broker's, or `null` if it does. A broker drops the records
 * that its rows do not name, so it must not get the rows of a cluster that does not know them.
 */
export function breakOf(state: StateView, params: RegisterParams): Break | null {
  const { broker, lineage, seen, incarnation } = params;
  const { origin } = state;
  if (lineage !== undefined && lineage === origin.lineage) {
    const why = seen === undefined ? null : discontinuity(state, seen);
    return why === null ? null : { reason: 'went_back', why };
  }
  if (predatesRestore(state, { ...broker, lineage: lineage ?? null })) {
    const needsNone = broker.storeId === null || (lineage === undefined && !mayHaveRecords(state, params));
    const isReady = params.inventoryFor === origin.lineage;
    return needsNone || isReady ? null : { reason: 'restored', why: 'has not said what it has' };
  }
  const isKnown = broker.storeId !== null && state.brokers.get(broker.id)?.storeId === broker.storeId;
  if (lineage === undefined) {
    if (isKnown || incarnation !== null || !mayHaveRecords(state, params)) return null;
    const has = params.hasRecords === true ? 'has' : 'may have';
    return { reason: 'unknown_store', why: `${has} records, but names no lineage` };
  }
  if (lineage === origin.recovers && isKnown && incarnation === null) return null;
  return { reason: 'other_lineage', why: 'last belonged to another cluster with this id' };
}

/**
 * Whether a store may be of the cluster that a restore has replaced. One of another lineage counts if the cluster knows the
 * store, or has heard of the broker from others: an earlier restore from the same backup may have had it.
 */
export function predatesRestore(
  { origin, brokers }: StateView,
  {
    id,
    storeId,
    lineage,
  }: { readonly id: string; readonly storeId: string | null; readonly lineage: number | null },
): boolean {
  if (origin.restore === undefined || lineage === origin.lineage) return false;
  const row = brokers.get(id);
  if (lineage === null) return row?.imported !== false || row.storeId !== storeId;
  // A backup that knew no disk cannot tell one lineage from another.
  const { restore } = origin;
  if (lineage === restore.lineage || restore.lineage === 0 || restore.knownUpTo === 0) return true;
  // The backup is of a cluster that had formed by accident, and had refused this store of the one before it.
  const wasRefused = strandedOf({ origin }).some(
    ({ broker, refusal, revision, ...each }) =>
      broker === id &&
      (each.storeId ?? storeId) === storeId &&
      revision < restore.floor &&
      (refusal?.lineage ?? Infinity) < restore.lineage,
  );
  if (wasRefused) return true;
  return row !== undefined && (row.storeId === storeId || (row.imported && row.storeId === null));
}

/**
 * Compares what a broker has seen with the backup of a restored cluster. The broker is behind only on evidence: it belonged to
 * the cluster that made the backup, and the backup's history has its last position.
 */
export function standingOf(
  { origin: { restore }, history }: StateView,
  lineage: number | null,
  seen: HistoryPosition | undefined,
): { readonly isBehind: boolean; readonly seenRevision: number } {
  if (seen === undefined || restore?.lineage !== lineage)
    return { isBehind: false, seenRevision: seen?.revision ?? 0 };
  const { revision = 0 } = restore;
  const isBehind = discontinuity({ revision, origin: { lineage }, history }, seen) === null;
  // Nodes that went back in time have used revisions twice. The broker's side of that is the newer one.
  return { isBehind, seenRevision: isBehind ? seen.revision : Math.max(seen.revision, revision + 1) };
}

/**
 * If the broker does not say, assumes that a used store has the copies that the export of a running cluster gave it. In a
 * file that was written by hand, no broker has an incarnation. An import with `--stores` or `--discard-records` has
 * accounted for all stores.
 */
function mayHaveRecords(state: StateView, { broker, hasRecords }: RegisterParams): boolean {
  if (hasRecords !== undefined) return hasRecords;
  if (broker.storeId === null || broker.starts === 1 || state.origin.recovers !== undefined) return false;
  const row = state.brokers.get(broker.id);
  return row?.imported === true && row.incarnation > 0 && state.copies.has(broker.id);
}

const ADVICE: Readonly<Record<Break['reason'], string>> = {
  went_back:
    ': the cluster went back in time, so the broker keeps its records and serves nothing. Give the nodes their newest ' +
    'data directories, or run `evenkeel recover` on one of them (docs/guides/recovery.md)',
  restored:
    ', which a restored cluster needs to know: upgrade the broker, so that it sends its inventory (docs/guides/backup.md)',
  other_lineage:
    ', and this one does not know its records: restore a backup of that cluster, take the records over with ' +
    '`evenkeel import --stores` (docs/guides/recovery.md), or give the broker an empty data directory',
  unknown_store:
    ', and this cluster does not know its store: take the records over with `evenkeel import --stores` ' +
    '(docs/guides/recovery.md). If it has none that you need, import with --overwrite --discard-records and give it an empty data directory',
};

/** Returns the error that refuses the broker. */
export function refusalOf(broker: string, { reason, why }: Break, { origin }: StateView): EvenkeelError {
  const data = reason === 'restored' ? { reason, lineage: origin.lineage } : { reason };
  return new EvenkeelError('wrong_cluster', `broker ${broker} ${why}${ADVICE[reason]}`, data);
}
