import { compareStrings } from '../../placement/model/index.ts';
import { strandedOf, type KeptCopies, type StateView } from '../state/index.ts';

/** The copies that one data directory keeps aside. */
export interface KeptOnStore {
  readonly broker: string;
  readonly kept: KeptCopies;
  /** Whether the broker has since registered with another directory, or with an older copy of this one. */
  readonly isReplaced: boolean;
}

/** A data directory that the cluster has refused. */
export interface RefusedStore {
  readonly broker: string;
  /** The reason, worded to complete a sentence that begins with the broker's id. */
  readonly why: string;
  /** Whether the cluster was restored after the refusal, and so may accept the directory now. */
  readonly predatesRestore: boolean;
}

/** Returns the directories with kept copies, by broker. */
export function keptStores(state: Pick<StateView, 'brokers' | 'origin'>): KeptOnStore[] {
  const found: KeptOnStore[] = [];
  for (const { id, kept } of state.brokers.values())
    if (kept) found.push({ broker: id, kept, isReplaced: false });
  for (const { broker, kept } of strandedOf(state)) if (kept) found.push({ broker, kept, isReplaced: true });
  return found.sort((a, b) => compareStrings(a.broker, b.broker));
}

/** Returns the refusals that the state has, the oldest first. */
export function refusedStores(state: Pick<StateView, 'origin'>): RefusedStore[] {
  const floor = state.origin.restore?.floor ?? 0;
  return strandedOf(state).flatMap(({ broker, refusal, revision }) =>
    refusal === undefined ? [] : [{ broker, why: refusal.why, predatesRestore: revision < floor }],
  );
}
