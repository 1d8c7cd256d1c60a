// Tracks stranded stores: data directories that may have acknowledged records, and that no registered broker
// runs on. Health names each until the cluster accepts it, or an operator dismisses it.
import { isServing } from '../../../placement/model/index.ts';
import { MAX_STRANDED_STORES, type CommandOf } from '../../command/index.ts';
import {
  strandedOf,
  type BrokerRow,
  type ClusterState,
  type KeptCopies,
  type StrandedStore,
} from '../../state/index.ts';
import { done, refuse, type Outcome } from '../outcome.ts';

/**
 * Records that the cluster has refused a broker, because the cluster does not continue the history of the
 * broker's store.
 */
export function noteRefusal(
  state: ClusterState,
  { broker, storeId, refusal }: CommandOf<'noteRefusal'>,
): Outcome {
  if (!add(state, { broker, storeId, refusal, revision: state.appliedIndex }))
    return refuse('limit_exceeded', `the cluster names ${MAX_STRANDED_STORES} data directories, its limit`);
  state.markRevision();
  return done({});
}

/**
 * Updates the stranded stores when a broker registers, possibly with another store than last time.
 *
 * @param isSame Whether it is the same store, with all that it had.
 * @returns The copies that the new store is known to keep aside.
 */
export function changeStore(
  state: ClusterState,
  before: BrokerRow | undefined,
  { id, storeId, starts }: Pick<BrokerRow, 'id' | 'storeId' | 'starts'>,
  isSame: boolean,
): KeptCopies | undefined {
  const named = strandedOf(state).find((each) => each.broker === id && each.storeId === storeId);
  // A store that was rolled back has the same id, but lacks the copies that were set aside since.
  const isCopy = before?.storeId === storeId || (starts ?? Infinity) <= (named?.starts ?? 0);
  const returned = isCopy ? undefined : named;
  if (named !== undefined) remove(state, (each) => each === named);
  if (isCopy && named?.kept !== undefined) {
    const { refusal: _ended, ...rest } = named;
    add(state, rest);
  }
  // A refusal that was recorded without a store id is taken to mean this store, unless this store is new.
  const isUnnamed = (each: StrandedStore): boolean =>
    each.broker === id && each.storeId === null && !each.kept;
  if (starts !== 1 && strandedOf(state).some(isUnnamed)) remove(state, isUnnamed);
  if (before?.kept === undefined) return returned?.kept;
  if (isSame) return before.kept;
  leaveStore(state, before);
  return returned?.kept;
}

/**
 * Remembers a replaced data directory that still holds records which their shards lack, so that health goes on
 * naming it.
 */
export function leaveStore(
  state: ClusterState,
  { id, storeId, starts, kept }: Pick<BrokerRow, 'id' | 'storeId' | 'starts' | 'kept'>,
): void {
  if (kept === undefined) return;
  const store = {
    broker: id,
    storeId,
    kept,
    ...(starts !== null && { starts }),
    revision: state.appliedIndex,
  };
  if (add(state, store)) return;
  // If the list is full, a mere refusal is dropped from it. A refused broker reports that at each start,
  // whereas only this list names a replaced store's copies.
  const refused = strandedOf(state).find((each) => each.kept === undefined);
  remove(state, (each) => each === refused);
  add(state, store);
}

export function noteReplaced(
  state: ClusterState,
  { broker, storeId, kept }: CommandOf<'noteReplaced'>,
): Outcome {
  leaveStore(state, { id: broker, storeId, starts: null, kept });
  state.markRevision();
  return done({});
}

/**
 * Applies an operator's decision to give up a broker's stranded stores, and also its set-aside copies if the
 * broker is gone.
 */
export function dismissRecords(state: ClusterState, { broker }: CommandOf<'dismissRecords'>): Outcome {
  const row = state.brokers.get(broker);
  const stores = strandedOf(state).filter((each) => each.broker === broker).length;
  const isGone = row?.kept !== undefined && !isServing(row);
  if (stores === 0 && !isGone) {
    return row?.kept === undefined
      ? refuse('not_found', `health names no records of a broker ${broker}`)
      : refuse(
          'refused',
          `broker ${broker} runs on the directory that has its kept copies: delete those with \`evenkeel broker delete-kept\``,
        );
  }
  remove(state, (each) => each.broker === broker);
  if (isGone) {
    const { kept: _kept, ...rest } = row;
    state.putBroker(rest);
  }
  state.markRevision();
  return done({ stores: stores + Number(isGone) });
}

/** Adds a store to the list, or merges it with its existing entry. Returns `false` if the list is full. */
function add(state: ClusterState, store: StrandedStore): boolean {
  const all = strandedOf(state);
  const known = all.find(({ broker, storeId }) => broker === store.broker && storeId === store.storeId);
  if (known === undefined && all.length >= MAX_STRANDED_STORES) return false;
  state.setStranded([...all.filter((each) => each !== known), { ...known, ...store }]);
  return true;
}

function remove(state: ClusterState, isRemoved: (store: StrandedStore) => boolean): void {
  state.setStranded(strandedOf(state).filter((each) => !isRemoved(each)));
}
