import { EvenkeelError } from '../../errors.ts';
import type { RegisterParams } from '../../node/index.ts';
import { discontinuity, type StateView } from '../../state/index.ts';

/** Why a broker must not get the rows of this cluster. */
interface Break {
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
  // A backup from before the first registration has no lineage.
  if (lineage === origin.restore.lineage || origin.restore.lineage === 0) return true;
  return row !== undefined && (row.storeId === storeId || (row.imported && row.storeId === null));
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
    'data directories, or recover from those of the brokers with `evenkeel import --stores` (docs/guides/backup.md)',
  restored:
    ', which a restored cluster needs to know: upgrade the broker, so that it sends its inventory (docs/guides/backup.md)',
  other_lineage:
    ', and this one does not know its records: take them over with `evenkeel import --stores` (docs/guides/backup.md), ' +
    'or give the broker an empty data directory',
  unknown_store:
    ', and this cluster does not know its store: take the records over with `evenkeel import --stores` ' +
    '(docs/guides/backup.md). If it has none that you need, import with --overwrite --discard-records and give it an empty data directory',
};

/** Returns the error that refuses the broker. */
export function refusalOf(broker: string, { reason, why }: Break, { origin }: StateView): EvenkeelError {
  const data = reason === 'restored' ? { reason, lineage: origin.lineage } : { reason };
  return new EvenkeelError('wrong_cluster', `broker ${broker} ${why}${ADVICE[reason]}`, data);
}
