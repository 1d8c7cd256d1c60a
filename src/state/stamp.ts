import type { StateView } from './types.ts';

type Stamped = Pick<StateView, 'revision' | 'origin' | 'history'>;

const UNKNOWN = '0';

/**
 * Returns the stamp of a revision, or `undefined` if the history has no event up to it.
 *
 * A cluster whose nodes were restored from older disks uses revisions a second time, and the stamp tells the two uses
 * apart. It has the lineage, and the wall times of the last major event and of the last event up to the revision. A
 * restored cluster begins with an election, which is a major event, so its stamps differ from then on. All members
 * derive the same stamp from what they replicate anyway.
 */
function stampAt({ origin, history }: Stamped, revision: number): string | undefined {
  const { major, any } = history.lastUpTo(revision);
  if (major === undefined && any === undefined) return undefined;
  return [origin.lineage, major?.wallMs, any?.wallMs].map((part = 0) => part.toString(36)).join('-');
}

/** Returns the fields that name a revision in a message to a watcher. */
export function positionAt(state: Stamped, revision: number): { revision: number; stamp?: string } {
  const stamp = stampAt(state, revision);
  return stamp === undefined ? { revision } : { revision, stamp };
}

/**
 * Returns why this state does not continue the history that a client has seen, or `null` if nothing shows
 * that. A node that merely lags also seems behind, so pass a read barrier before you trust that result.
 */
export function discontinuity(
  state: Stamped,
  seen: { readonly revision: number; readonly stamp?: string | undefined },
): string | null {
  const { revision, stamp } = seen;
  if (state.revision < revision)
    return `has seen revision ${revision}, but this cluster is at revision ${state.revision}`;
  const ours = stampAt(state, revision)?.split('-') ?? [];
  const differs = (part: string, i: number): boolean => {
    const own = ours[i] ?? UNKNOWN;
    return part !== own && part !== UNKNOWN && own !== UNKNOWN;
  };
  return stamp?.split('-').some(differs) === true
    ? `has seen a revision ${revision} that is not the one in this cluster's history`
    : null;
}
