import type { Clock } from '../clock.ts';
import type { RaftCore } from '../core/core.ts';
import { RaftInvariantError } from '../errors.ts';
import type { RaftLimits } from '../limits.ts';
import { joined } from '../snapshot-data.ts';
import type { RestoreSteps, StateMachine } from '../state-machine.ts';
import type { RaftStorage } from '../storage.ts';
import type { Entry, Snapshot } from '../types.ts';

/**
 * A short entry may take many turns to apply. For deciding on a snapshot, each such turn counts as this many
 * bytes of entries.
 */
const SLICE_BYTES = 64 * 1024;

interface ApplierParts {
  readonly core: RaftCore;
  readonly stateMachine: StateMachine;
  readonly storage: Pick<RaftStorage, 'readChunk'>;
  readonly clock: Clock;
  readonly limits: RaftLimits;
  readonly onApplied: (entry: Entry, result: unknown) => void;
}

/** Applies committed entries to the state machine in index order, one slice per turn, and restores snapshots. */
export class Applier {
  readonly #parts: ApplierParts;
  #appliedIndex = 0;
  #bytesSinceSnapshot = 0;
  /** Turns since the snapshot that ended in the middle of an entry. */
  #slicesSinceSnapshot = 0;
  #appliedAtMs = 0;
  /** The snapshot being restored. Nothing is applied meanwhile. */
  #restoring: Snapshot | null = null;
  /** The highest index for which a caller asked for a snapshot. */
  #askedFor = 0;

  constructor(parts: ApplierParts) {
    this.#parts = parts;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** Whether `applySlice` has something to do. */
  get isBehind(): boolean {
    return this.#restoring === null && this.#appliedIndex < this.#parts.core.log.commitIndex;
  }

  /**
   * Replaces the state by a stored snapshot, a few milliseconds per turn and a chunk of data at a time. Resolves once
   * that is done, or a newer snapshot has taken its place.
   */
  async restore(snapshot: Snapshot): Promise<void> {
    const { stateMachine, clock } = this.#parts;
    const { index } = snapshot.meta;
    this.#restoring = snapshot;
    const steps = stateMachine.restoreInSteps?.(index) ?? wholeRestore(stateMachine, index);
    let offset = 0;
    let step = steps.next(null);
    while (step.done !== true) {
      let chunk: Uint8Array | null = null;
      if (step.value === 'turn') await new Promise<void>((resolve) => clock.defer(resolve));
      else if (offset < snapshot.bytes) chunk = await this.#chunkOf(snapshot, offset);
      if (this.#restoring !== snapshot) return;
      offset += chunk?.length ?? 0;
      step = steps.next(chunk);
    }
    this.#restoring = null;
    this.#appliedIndex = index;
    this.#bytesSinceSnapshot = 0;
    this.#slicesSinceSnapshot = 0;
  }

  async #chunkOf(snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    const chunk = await this.#parts.storage.readChunk(snapshot, offset);
    if (chunk !== null || this.#restoring !== snapshot) return chunk;
    throw new RaftInvariantError(`the storage has no byte ${offset} of snapshot ${snapshot.meta.index}`);
  }

  /** Applies one slice of the committed entries, small enough not to block the event loop. */
  applySlice(): void {
    if (this.#restoring !== null) return;
    const { core, stateMachine, clock, limits, onApplied } = this.#parts;
    // A slice ends where a snapshot is due, so that all members take theirs at the same index.
    const toNext = limits.snapshotEveryEntries - (this.#appliedIndex % limits.snapshotEveryEntries);
    const entries = core.committedEntries(this.#appliedIndex, {
      maxEntries: Math.min(limits.maxApplyEntries, toNext),
      maxBytes: limits.maxApplyBytes,
    });
    if (entries.length === 0) return;
    const results = stateMachine.apply(entries);
    if (results.length > entries.length) {
      throw new RaftInvariantError(
        `the state machine returned ${results.length} results for ${entries.length} entries`,
      );
    }
    this.#appliedIndex += results.length;
    this.#appliedAtMs = clock.now();
    if (stateMachine.isPartWay === true) this.#slicesSinceSnapshot += 1;
    entries.slice(0, results.length).forEach((entry, at) => {
      this.#bytesSinceSnapshot += entry.data.length;
      onApplied(entry, results[at]);
    });
  }

  get snapshotIsDue(): boolean {
    const { core, stateMachine, limits } = this.#parts;
    if (this.#restoring !== null || stateMachine.isPartWay === true) return false;
    const { snapshotIndex } = core.log;
    const every = limits.snapshotEveryEntries;
    const entries = this.#appliedIndex - snapshotIndex;
    return (
      // A snapshot is due at each multiple of the interval, or once two intervals have passed because the
      // last snapshot took long.
      (entries > 0 && (this.#appliedIndex % every === 0 || entries >= 2 * every)) ||
      (entries > 0 && this.#bytesSinceSnapshot >= limits.snapshotEveryBytes) ||
      (entries > 0 && this.#restsAfterMuchWork) ||
      this.#askedFor > snapshotIndex
    );
  }

  /**
   * Whether the node is idle and has applied enough for a snapshot. The threshold grows with the state, so
   * that snapshots write a bounded multiple of the log (thesis, section 5.1.2).
   */
  get #restsAfterMuchWork(): boolean {
    const { core, clock, limits } = this.#parts;
    const muchBytes = Math.max(limits.snapshotAtRestBytes, (core.log.snapshot?.bytes ?? 0) / 4);
    const workBytes = this.#bytesSinceSnapshot + this.#slicesSinceSnapshot * SLICE_BYTES;
    return workBytes >= muchBytes && clock.now() - this.#appliedAtMs >= limits.snapshotAtRestMs;
  }

  /**
   * Makes a snapshot due that covers `index`.
   * @param index an applied index
   */
  askForSnapshot(index: number): void {
    this.#askedFor = Math.max(this.#askedFor, index);
  }

  /** Returns the state in parts, all of them at the applied index. */
  takeParts(): Iterator<Uint8Array> {
    const { stateMachine } = this.#parts;
    this.#bytesSinceSnapshot = 0;
    this.#slicesSinceSnapshot = 0;
    return stateMachine.snapshotParts?.() ?? [stateMachine.snapshot()].values();
  }
}

/** Restores a small state machine, which needs all data at once. */
function* wholeRestore(stateMachine: StateMachine, index: number): RestoreSteps {
  const chunks: Uint8Array[] = [];
  for (let chunk = yield 'chunk'; chunk !== null; chunk = yield 'chunk') chunks.push(chunk);
  stateMachine.restore(joined(chunks), index);
}
