/**
 * A required copy that lacks a record for longer than this is reported as out of sync, ms. Time spent waiting
 * for the leader does not count (as in KIP-501). Otherwise a leader whose disk hangs would end up as the only
 * in-sync copy.
 */
export const REPLICA_LAG_MS = 10_000;
/** A connected copy that lags by less than this keeps up well enough for another to leave at once, ms. */
const PROMPT_MS = 500;
/**
 * The time that a lagging copy has at least left when its leader learns of a new epoch, ms. A copy that
 * learnt of the epoch first has been refusing the leader's records, and needs a moment to return.
 */
const EPOCH_GRACE_MS = 2_000;

/**
 * The fields of an assignment row that decide the in-sync set. Every change to a shard's row raises its
 * generation.
 */
export interface InSyncRow {
  readonly generation: number;
  readonly replicas: readonly string[];
  readonly inSync: readonly string[];
}

/** What the leader knows about another broker's copy. */
export interface CopyState {
  /**
   * The offset below which the copy has every record on disk. It is `null` until the copy has contacted the
   * leader in this epoch.
   */
  readonly end: number | null;
  readonly isAttached: boolean;
  readonly lack: Lack | null;
  /** Since when the copy has been waiting for the leader, or `null` if the leader is waiting for the copy. */
  readonly waitsSinceMs: number | null;
  /** Set from when the copy has shown a log on which the cluster must not count, until it is attached again. */
  readonly differs?: true;
}

/** Since when a copy has been behind. It has caught up once it has every record below `until`. */
interface Lack {
  /**
   * When the copy fell behind. The time is moved forward by however long the copy has waited for the leader.
   */
  readonly sinceMs: number;
  readonly until: number;
  /**
   * Set once `sinceMs` has been moved for `EPOCH_GRACE_MS`. Grace is given only once, or frequent epochs
   * would keep a stuck copy in sync for ever.
   */
  readonly hadGrace?: true;
}

/**
 * The state from which a leader decides, within one epoch, which copies must have a record before it acknowledges it.
 *
 * The control plane applies a report only at the generation that the report names, and each applied change makes a new
 * generation. So at most one report of a generation takes effect, and the next generation shows which.
 */
export interface InSyncState {
  readonly self: string;
  /** The newest row known: from the watch, or from the result of an accepted report. */
  readonly row: InSyncRow;
  /** The end of the leader's own log. */
  readonly end: number;
  /** The offset below which every record is acknowledged, if `minInSync` allows. Only `recalled` lowers it. */
  readonly acknowledged: number;
  readonly copies: ReadonlyMap<string, CopyState>;
  /** The in-sync set in the report that has no result yet. */
  readonly underWay: readonly string[] | null;
  /**
   * The copies outside `row.inSync` that a report of this generation has proposed to add. They are required
   * too, since that report may have been applied.
   */
  readonly perhapsAdded: readonly string[];
}

export type InSyncEvent =
  /** The watch shows a row of this epoch. */
  | { readonly type: 'row'; readonly row: InSyncRow; readonly nowMs: number }
  /** The leader's log on disk now ends at `end`. */
  | { readonly type: 'appended'; readonly end: number; readonly nowMs: number }
  /** A copy connected, with every record below `end` on disk. */
  | { readonly type: 'attached'; readonly copy: string; readonly end: number; readonly nowMs: number }
  | { readonly type: 'acked'; readonly copy: string; readonly end: number; readonly nowMs: number }
  | { readonly type: 'detached'; readonly copy: string; readonly nowMs: number }
  /** The copy starts waiting for the leader to read records for it, or to open the next epoch. */
  | { readonly type: 'waits'; readonly copy: string; readonly nowMs: number }
  /** The leader has sent records to the copy. */
  | { readonly type: 'sent'; readonly copy: string; readonly nowMs: number }
  /**
   * The copy's broker has registered again, or a fence has begun. The copy's offsets no longer count, and it
   * lags until it reconnects.
   */
  | { readonly type: 'forgotten'; readonly copy: string; readonly nowMs: number }
  /** The copy's log comes from another history, or has lost records, so the copy must leave the in-sync set at once. */
  | { readonly type: 'differs'; readonly copy: string; readonly nowMs: number }
  /** The copy will not take the records that it lacks, so its lag counts as over the limit. */
  | { readonly type: 'refuses'; readonly copy: string; readonly nowMs: number }
  /**
   * Copies that lack the newest records are about to join the set, because the leader has acknowledged only those below
   * `acknowledged`. The newer records must wait for those copies too.
   */
  | { readonly type: 'recalled'; readonly acknowledged: number }
  /** The leader is about to send a report. */
  | { readonly type: 'reported'; readonly inSync: readonly string[] }
  /** A report has ended. `accepted` is false after a refusal, an error, or no result at all. */
  | { readonly type: 'answered'; readonly generation: number; readonly accepted: boolean };

const UNKNOWN: CopyState = { end: null, isAttached: false, lack: null, waitsSinceMs: null };

/**
 * Returns the state of a leader that opens the shard with a log ending at `end`. No copy has connected yet.
 */
export function openInSync(options: {
  readonly self: string;
  readonly row: InSyncRow;
  readonly end: number;
  readonly nowMs: number;
  /**
   * This leader's state in the previous epoch. Only the lags and `differs` carry over, or repeated failed hand-overs would
   * keep a blocking copy in sync.
   */
  readonly before?: InSyncState | undefined;
}): InSyncState {
  const { self, row, end, nowMs, before } = options;
  const lagging = new Map<string, CopyState>();
  for (const [id, copy] of before?.copies ?? []) {
    const { lack } = afterWait(copy, nowMs);
    lagging.set(id, withLack({ ...withoutOffsets(copy), lack: lack && withGrace(lack, nowMs) }, end, nowMs));
  }
  const copies = copiesOf({ self, end, copies: lagging }, row, nowMs);
  return acknowledge({ self, row, end, acknowledged: 0, copies, underWay: null, perhapsAdded: [] });
}

/** Returns the state after an event. Events about copies that are not in the row change nothing. */
export function afterEvent(state: InSyncState, event: InSyncEvent): InSyncState {
  switch (event.type) {
    case 'row':
      return acknowledge(withRow(state, event.row, event.nowMs));
    case 'appended':
      return acknowledge(withEnd(state, event.end, event.nowMs));
    case 'attached':
      return acknowledge(
        withCopy(state, event, ({ differs: _differs, ...copy }) => ({
          ...copy,
          end: event.end,
          isAttached: true,
        })),
      );
    case 'acked':
      return acknowledge(
        withCopy(state, event, (copy) => ({ ...copy, end: Math.max(event.end, copy.end ?? 0) })),
      );
    case 'detached':
      return withCopy(state, event, (copy) => ({ ...copy, isAttached: false }));
    case 'waits':
      return withCopy(state, event, (copy) => ({ ...copy, waitsSinceMs: event.nowMs }));
    case 'sent':
      return withCopy(state, event, (copy) => copy);
    case 'forgotten':
      return withCopy(state, event, (copy) => ({
        ...withoutOffsets(copy),
        // The copy counts as lagging even if the log is empty, since a fence waits for it to reconnect.
        lack: withGrace(copy.lack ?? { sinceMs: event.nowMs, until: state.end }, event.nowMs),
      }));
    case 'differs':
      return withCopy(state, event, () => ({
        ...UNKNOWN,
        lack: { sinceMs: -Infinity, until: state.end, hadGrace: true },
        differs: true,
      }));
    case 'refuses':
      return withCopy(state, event, (copy) => ({
        ...copy,
        lack: copy.lack && { ...copy.lack, sinceMs: -Infinity, hadGrace: true },
      }));
    case 'recalled':
      return { ...state, acknowledged: event.acknowledged };
    case 'reported': {
      const added = event.inSync.filter(
        (id) => !state.row.inSync.includes(id) && !state.perhapsAdded.includes(id),
      );
      return { ...state, underWay: event.inSync, perhapsAdded: [...state.perhapsAdded, ...added] };
    }
    case 'answered':
      return acknowledge(withAnswer(state, event.generation, event.accepted));
  }
}

/**
 * Returns the copies that must have a record before it is acknowledged: those that the control plane counts as in sync,
 * and those it will count as in sync if a sent report is applied.
 */
export function requiredCopies({ row, perhapsAdded }: InSyncState): readonly string[] {
  return perhapsAdded.length === 0 ? row.inSync : [...row.inSync, ...perhapsAdded];
}

/** Returns how long a copy has been behind, ms, not counting the time in which it waited for the leader. */
export function lagMs({ copies }: InSyncState, copy: string, nowMs: number): number {
  const { lack } = afterWait(copies.get(copy) ?? UNKNOWN, nowMs);
  return lack === null ? 0 : nowMs - lack.sinceMs;
}

/**
 * Returns how long an append has waited for a copy in sync, if the copy's new offset ends that wait, and else `null`. The wait
 * for a copy that has only now connected says nothing about its speed.
 */
export function endedWaitMs(
  state: InSyncState,
  { copy, end, nowMs }: { readonly copy: string; readonly end: number; readonly nowMs: number },
): number | null {
  const known = state.copies.get(copy);
  if (known?.isAttached !== true || known.lack === null || end < known.lack.until) return null;
  return known.lack.hadGrace === true || !state.row.inSync.includes(copy) ? null : lagMs(state, copy, nowMs);
}

/** Whether the copy is connected and has every record. */
export function isWhole(state: InSyncState, copy: string): boolean {
  if (copy === state.self) return true;
  const known = state.copies.get(copy);
  return known !== undefined && known.isAttached && known.end === state.end;
}

/** Whether a copy that is gone may leave the set at once, because two others, and `minInSync`, remain and keep up. */
export function mayLeaveAtOnce(state: InSyncState, copy: string, minInSync: number, nowMs: number): boolean {
  const keepsUp = (id: string): boolean =>
    id === state.self || (state.copies.get(id)?.isAttached === true && lagMs(state, id, nowMs) < PROMPT_MS);
  return state.row.inSync.filter((id) => id !== copy && keepsUp(id)).length >= Math.max(2, minInSync);
}

/**
 * Returns the in-sync set to report now, or `null` if nothing has to change or the last report has no result
 * yet.
 *
 * If a report is lost, the copies that it added stay required until the generation changes. So the leader
 * proposes them again, even if they lag by now. That is safe: they were required all along, so none lacks an
 * acknowledged record. Once they count as in sync, the leader can remove one that lags.
 *
 * @param mayJoin Whether a copy that is out of sync may join. It must lack no acknowledged record.
 */
export function setToReport(
  state: InSyncState,
  nowMs: number,
  mayJoin = (copy: string): boolean => isWhole(state, copy),
): readonly string[] | null {
  const { row, self, underWay, perhapsAdded } = state;
  if (underWay !== null) return null;
  const added = row.replicas.filter((id) => !row.inSync.includes(id) && mayJoin(id));
  const kept = row.inSync.filter((id) => id === self || lagMs(state, id, nowMs) <= REPLICA_LAG_MS);
  if (added.length > 0 || kept.length < row.inSync.length) return [...kept, ...added];
  return perhapsAdded.length > 0 ? requiredCopies(state) : null;
}

/** Forgets a copy's offsets. Neither a restart nor a new epoch mends a log that differs. */
function withoutOffsets({ differs }: CopyState): CopyState {
  return differs === undefined ? UNKNOWN : { ...UNKNOWN, differs };
}

function withRow(state: InSyncState, row: InSyncRow, nowMs: number): InSyncState {
  if (row.generation <= state.row.generation) return state;
  return { ...state, row, copies: copiesOf(state, row, nowMs), underWay: null, perhapsAdded: [] };
}

function withEnd(state: InSyncState, end: number, nowMs: number): InSyncState {
  if (end <= state.end) return state;
  const copies = new Map<string, CopyState>();
  for (const [id, copy] of state.copies) copies.set(id, withLack(copy, end, nowMs));
  return { ...state, end, copies };
}

/** Applies an event to the state of one copy. Every such event also ends the copy's wait for the leader. */
function withCopy(
  state: InSyncState,
  { copy: id, nowMs }: { readonly copy: string; readonly nowMs: number },
  change: (copy: CopyState) => CopyState,
): InSyncState {
  const before = state.copies.get(id);
  if (before === undefined) return state;
  const copy = withLack(change(afterWait(before, nowMs)), state.end, nowMs);
  return { ...state, copies: new Map(state.copies).set(id, copy) };
}

/** Ends the copy's wait for the leader, and takes that time off its lag. */
function afterWait(copy: CopyState, nowMs: number): CopyState {
  const { lack, waitsSinceMs } = copy;
  if (waitsSinceMs === null) return copy;
  const excused = lack && { ...lack, sinceMs: Math.min(nowMs, lack.sinceMs + (nowMs - waitsSinceMs)) };
  return { ...copy, lack: excused, waitsSinceMs: null };
}

function withAnswer(state: InSyncState, generation: number, accepted: boolean): InSyncState {
  const { row, underWay } = state;
  if (underWay === null || generation !== row.generation) return state;
  const isSame = underWay.length === row.inSync.length && underWay.every((id) => row.inSync.includes(id));
  // After a refusal `perhapsAdded` stays, since another try of the same report may have been applied. An
  // accepted but unchanged set does not raise the generation.
  if (!accepted || isSame) return { ...state, underWay: null };
  const next = { ...row, generation: generation + 1, inSync: underWay };
  return { ...state, row: next, underWay: null, perhapsAdded: [] };
}

function copiesOf(
  { self, copies, end }: Pick<InSyncState, 'self' | 'copies' | 'end'>,
  row: InSyncRow,
  nowMs: number,
): ReadonlyMap<string, CopyState> {
  const kept = new Map<string, CopyState>();
  for (const id of row.replicas) {
    if (id !== self) kept.set(id, copies.get(id) ?? withLack(UNKNOWN, end, nowMs));
  }
  return kept;
}

function withLack(copy: CopyState, end: number, nowMs: number): CopyState {
  if (copy.end === null && copy.lack !== null) return copy;
  const copyEnd = copy.end ?? 0;
  if (copyEnd >= end) return copy.lack === null ? copy : { ...copy, lack: null };
  if (copy.lack !== null && copyEnd < copy.lack.until) return copy;
  return { ...copy, lack: { sinceMs: nowMs, until: end } };
}

function withGrace(lack: Lack, nowMs: number): Lack {
  const sinceMs = nowMs - REPLICA_LAG_MS + EPOCH_GRACE_MS;
  return lack.hadGrace === true || sinceMs <= lack.sinceMs ? lack : { ...lack, sinceMs, hadGrace: true };
}

function acknowledge(state: InSyncState): InSyncState {
  let { end } = state;
  for (const id of requiredCopies(state)) {
    if (id !== state.self) end = Math.min(end, state.copies.get(id)?.end ?? 0);
  }
  return end > state.acknowledged ? { ...state, acknowledged: end } : state;
}
