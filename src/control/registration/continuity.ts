import { EvenkeelError } from '../../errors.ts';
import type { RegisterParams } from '../../node/index.ts';
import type { HistoryPosition } from '../../protocol/index.ts';
import { discontinuity, strandedOf, type StateView } from '../../state/index.ts';

/**
 * A break between a broker's history and this cluster's, because of which the broker must not get this
 * cluster's rows.
 */
export interface Break {
  /**
   * The kind of break.
   *
   * - `went_back`: the cluster has lost a part of the history that the broker has seen
   * - `other_lineage`: the broker belongs to another cluster with this id
   * - `unknown_store`: the broker names no lineage, and the cluster does not know its store
   * - `restored`: the cluster was restored, and needs the broker's inventory first
   */
  readonly reason: 'went_back' | 'other_lineage' | 'unknown_store' | 'restored';
  /** The explanation, as the rest of a sentence that begins with the broker's name. */
  readonly why: string;
}

/**
 * Returns why the cluster's history does not continue the broker's history, or `null` if it does. A broker
 * drops the records that its rows do not name, so it must not get the rows of a cluster that does not know
 * those records.
 */
export function findBreak(state: StateView, params: RegisterParams): Break | null {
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
 * Whether a broker's store may belong to the cluster that a restore has replaced. A store of another lineage
 * counts too if the cluster knows the store, or has heard of the broker from other brokers. An earlier
 * restore from the same backup may have used that store.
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
  // Accept a store of the backup's lineage. A backup that has no lineage, or knew no disks, cannot tell
  // lineages apart, so it accepts every store.
  const { restore } = origin;
  if (lineage === restore.lineage || restore.lineage === 0 || restore.knownUpTo === 0) return true;
  // Also accept the store if the backup is of a cluster that had formed by accident, and had refused this
  // store as belonging to the cluster before it.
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
 * Decides whether a broker is behind the backup from which the cluster was restored. That needs evidence: the
 * broker belonged to the cluster that made the backup, and the backup's history contains the broker's last
 * position.
 */
export function compareWithBackup(
  { origin: { restore }, history }: StateView,
  lineage: number | null,
  seen: HistoryPosition | undefined,
): { readonly isBehind: boolean; readonly seenRevision: number } {
  if (seen === undefined || restore?.lineage !== lineage)
    return { isBehind: false, seenRevision: seen?.revision ?? 0 };
  const { revision = 0 } = restore;
  const isBehind = discontinuity({ revision, origin: { lineage }, history }, seen) === null;
  // Nodes that went back in time have used some revisions twice. A broker that is not behind has seen the
  // newer history, so it ranks above the backup.
  return { isBehind, seenRevision: isBehind ? seen.revision : Math.max(seen.revision, revision + 1) };
}

/**
 * Whether the registering broker may have records. If the broker does not say, a used store is assumed to
 * have the copies that an export of a running cluster gave it. That does not apply to a file written by hand,
 * in which no broker has an incarnation. Nor does it apply after an import with `--stores` or
 * `--discard-records`, which has accounted for all stores.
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
export function refusalError(broker: string, { reason, why }: Break, { origin }: StateView): EvenkeelError {
  const data = reason === 'restored' ? { reason, lineage: origin.lineage } : { reason };
  return new EvenkeelError('wrong_cluster', `broker ${broker} ${why}${ADVICE[reason]}`, data);
}
