// The sums behind a `Departure`. They read no clock and change nothing, so a table can test them.
import { FAILED_KEYS } from '../../../placement/service/failed-keys.ts';
import { FIRST_MS_PER_SAVE } from './save-record.ts';

/** A stopping worker gives up its next shard once the store could finish the pending saves within this time, ms. */
const BACKLOG_MS = 2_000;
/** The saves of a shard that was let go are expected within this time. Later, it no longer delays others. */
const EXPECTED_MS = 1_000;
/** The time that the last call leaves beyond the requests and the saves, ms. */
const SPARE_MS = 1_000;

/** A shard of the stopping worker. */
export interface Leaving {
  readonly savableKeys: number;
  readonly isWanted: boolean;
  readonly isSaving: boolean;
  readonly pendingSaves: { readonly keys: number; readonly isStuck: boolean } | null;
}

export interface DepartureFacts {
  readonly nowMs: number;
  /** When the worker gives up the keys that are still unsaved. */
  readonly endMs: number;
  readonly handOverMs: number;
  /** The pace of the store, or `null` if no save has been measured. */
  readonly msPerSave: number | null;
  /** Whether the nodes are away, so that nobody can begin a turn. */
  readonly isAlone: boolean;
  /** The worker's shards, by id. */
  readonly shards: ReadonlyMap<string, Leaving>;
  /** The shards that wait for their turn, in order. */
  readonly later: ReadonlySet<string>;
  /** When each shard got its turn. */
  readonly letGoAtMs: ReadonlyMap<string, number>;
}

export interface DepartureReview {
  /** Whether the time left is just what the requests and saves of all shards need. */
  readonly isLastCall: boolean;
  /** Whether waiting in turn has stopped being useful, so that all shards may leave. */
  readonly endsTurns: boolean;
  /** The shards whose turn has come. It is empty if the turns end. */
  readonly due: readonly string[];
}

/** Decides which shards of a stopping worker leave now. */
export function reviewDeparture(facts: DepartureFacts): DepartureReview {
  const { nowMs, endMs, handOverMs, msPerSave, isAlone, shards, later } = facts;
  const { neededMs, backlogMs, troubledKeys } = sumUp(facts);
  const isLastCall = endMs - nowMs <= neededMs + handOverMs + SPARE_MS;
  // Until a save is measured, the turns are a guess. They end if they only wait for requests.
  const isGuessInVain = msPerSave === null && waitsOnlyForRequests(facts);
  if (isGuessInVain || isAlone || troubledKeys >= FAILED_KEYS.many)
    return { isLastCall, endsTurns: true, due: [] };
  const due: string[] = [];
  let queuedMs = backlogMs;
  for (const id of later) {
    if (queuedMs >= BACKLOG_MS && !isLastCall) break;
    due.push(id);
    queuedMs += shards.get(id)!.savableKeys * (msPerSave ?? FIRST_MS_PER_SAVE);
  }
  return { isLastCall, endsTurns: false, due };
}

interface Sums {
  /** How long the store needs for the keys of all shards. */
  neededMs: number;
  /** How long it needs for those of the shards that have left or are about to. */
  backlogMs: number;
  /** How many saves fail or stall. */
  troubledKeys: number;
}

function sumUp({ nowMs, msPerSave, shards, letGoAtMs }: DepartureFacts): Sums {
  const guessedMs = msPerSave ?? FIRST_MS_PER_SAVE;
  const sums: Sums = { neededMs: 0, backlogMs: 0, troubledKeys: 0 };
  for (const [id, { savableKeys, isSaving, pendingSaves }] of shards) {
    // The keys of a stuck shard count too, since the store may yet take them.
    if (pendingSaves?.isStuck === true) sums.neededMs += (savableKeys + pendingSaves.keys) * guessedMs;
    else sums.neededMs += savableKeys * (msPerSave ?? 0);
    const isExpected = nowMs - (letGoAtMs.get(id) ?? -Infinity) < EXPECTED_MS;
    if (isSaving || isExpected) sums.backlogMs += savableKeys * guessedMs;
    if (isSaving && pendingSaves !== null) sums.troubledKeys += Math.max(0, pendingSaves.keys - savableKeys);
  }
  return sums;
}

/** Whether the store idles while a shard is slow to end its requests. Each further turn would pay that wait again. */
function waitsOnlyForRequests({ nowMs, shards, letGoAtMs }: DepartureFacts): boolean {
  const overdue = [...letGoAtMs].flatMap(([id, atMs]) =>
    nowMs - atMs >= EXPECTED_MS ? (shards.get(id) ?? []) : [],
  );
  return overdue.length > 0 && overdue.every(({ isWanted, isSaving }) => !isWanted && !isSaving);
}
