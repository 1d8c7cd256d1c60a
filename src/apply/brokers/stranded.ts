// Data directories that may have acknowledged records, and that no registered broker runs on. Health names each until the
// cluster accepts it, or an operator dismisses it.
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

/** Stores that the cluster has refused a broker, because it does not continue the history of the broker's store. */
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
 * Follows a broker from the store of its last registration to the one that it registers with.
 *
 * @param isSame whether that is the same store, with all that it had
 * @returns the copies that the cluster knows the new store to keep aside
 */
export function changeStore(
  state: ClusterState,
  before: BrokerRow | undefined,
  { id, storeId, starts }: Pick<BrokerRow, 'id' | 'storeId' | 'starts'>,
  isSame: boolean,
): KeptCopies | undefined {
  const named = strandedOf(state).find((each) => each.broker === id && each.storeId === storeId);
  // An older copy of a store has its id, and lacks its kept copies.
  const isCopy = before?.storeId === storeId || (starts ?? Infinity) <= (named?.starts ?? 0);
  const returned = isCopy ? undefined : named;
  if (named !== undefined) remove(state, (each) => each === named);
  if (isCopy && named?.kept !== undefined) {
    const { refusal: _ended, ...rest } = named;
    add(state, rest);
  }
  // A store that was refused without its id is taken for this one, unless this one is new.
  const isUnnamed = (each: StrandedStore): boolean =>
    each.broker === id && each.storeId === null && !each.kept;
  if (starts !== 1 && strandedOf(state).some(isUnnamed)) remove(state, isUnnamed);
  if (before?.kept === undefined) return returned?.kept;
  if (isSame) return before.kept;
  leaveStore(state, before);
  return returned?.kept;
}

/** Goes on naming the copies that a broker keeps aside, when its row is replaced. */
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
  // A refused broker says so itself at each start. Only this list names the copies of a replaced store.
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

/** An operator gives up the stranded stores of a broker, and the copies that it keeps aside if it is gone. */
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

/** Returns false if the list is full. A later word about a store keeps what is known of its copies. */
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
