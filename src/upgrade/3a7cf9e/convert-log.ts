import type { Entry } from '../../../raft/index.ts';
import { ClusterState, decodeSnapshot, encodeSnapshot } from '../../state/index.ts';
import { applyCarriedEntry } from './entry.ts';
import { loadOldSnapshot } from './snapshot.ts';
import type { OldLog } from './stored-log.ts';
import { Translator } from './translator.ts';

/** A log in today's formats. */
export interface ConvertedLog {
  readonly snapshot: { readonly index: number; readonly term: number; readonly data: Uint8Array } | null;
  readonly entries: readonly Entry[];
}

/**
 * Converts the log of one member. The entries that the member knew to be committed become a snapshot. The
 * rest stay in the log with the same indexes and terms, so Raft commits or replaces them as after any
 * restart.
 */
export function convertLog({ snapshot, entries, commit }: OldLog): ConvertedLog {
  const translator = new Translator(snapshot?.content ?? null);
  const carried = entries.map((entry) => translator.translate(entry));
  const committed = carried.filter(({ index }) => index <= commit);
  const tail = carried.slice(committed.length);
  const state = snapshot === null ? new ClusterState() : loadOldSnapshot(snapshot.content);
  applyAll(state, committed);
  const data = encodeSnapshot(state);
  // The result is read back once, so that nothing is replaced by data that a start could not read.
  applyAll(decodeSnapshot(data), tail);
  const last = committed.at(-1) ?? snapshot;
  return { snapshot: last && { index: last.index, term: last.term, data }, entries: tail };
}

function applyAll(state: ClusterState, entries: readonly Entry[]): void {
  for (const { index, data } of entries) applyCarriedEntry(state, index, data);
}
