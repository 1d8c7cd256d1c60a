import type { Applier } from './applier.ts';
import type { Clock } from '../clock.ts';
import type { RaftCore } from '../core/core.ts';
import type { SnapshotOffer } from '../core/state.ts';
import type { RaftLimits } from '../limits.ts';
import { inChunks } from '../snapshot-data.ts';
import { SnapshotFetcher } from './snapshot-fetcher.ts';
import type { RaftStorage } from '../storage.ts';
import type { Transport } from '../transport.ts';
import type { MemberId, Snapshot } from '../types.ts';
import { RaftError } from '../errors.ts';

interface SnapshotsParts {
  readonly core: RaftCore;
  readonly applier: Applier;
  readonly storage: RaftStorage;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly limits: RaftLimits;
  /** The index of the stored snapshot; 0 without one. */
  readonly durableIndex: number;
  /** Passes an input to the core. */
  readonly input: (change: () => void) => void;
  /** Called when the storage or the state machine has failed, so that the node must stop. */
  readonly onFailed: (error: unknown) => void;
}

/** What a node does with snapshots while its log goes on: takes its own, and exchanges them with peers. */
export class Snapshots {
  readonly #parts: SnapshotsParts;
  readonly #fetcher: SnapshotFetcher;
  readonly #waiters: SnapshotWaiters;
  #isTaking = false;
  #hasStopped = false;

  constructor(parts: SnapshotsParts) {
    const { core, storage, transport, limits, input, onFailed } = parts;
    this.#parts = parts;
    this.#waiters = new SnapshotWaiters(parts.durableIndex);
    this.#fetcher = new SnapshotFetcher({
      storage,
      transport,
      limits,
      onFailed,
      isNeeded: (snapshot) => core.needsSnapshot(snapshot),
      onFetched: (snapshot) => input(() => core.snapshotFetched(snapshot)),
    });
  }

  /** Takes a snapshot if one is due. It starts only after the last one is on disk. */
  turn(nowMs: number): void {
    const { core, applier, onFailed } = this.#parts;
    this.#fetcher.observe(nowMs);
    const isWritten = core.log.snapshotIndex === this.#waiters.durableIndex;
    if (!this.#isTaking && isWritten && applier.snapshotIsDue) this.#take().catch(onFailed);
  }

  get fetchedBytes(): number {
    return this.#fetcher.fetchedBytes;
  }

  /** Fetches the data of a snapshot that this member needs. */
  fetch(offer: SnapshotOffer): void {
    this.#fetcher.fetch(offer);
  }

  /** Replaces the state by a snapshot from a peer. */
  restore(snapshot: Snapshot): void {
    const { applier, input, onFailed } = this.#parts;
    applier.restore(snapshot).then(() => input(() => {}), onFailed);
  }

  /** Returns a chunk to a peer that fetches a snapshot; null if this member does not have it. */
  async chunkFor(peer: MemberId, snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    const { core, storage, input, onFailed } = this.#parts;
    try {
      const chunk = await storage.readChunk(snapshot, offset);
      if (chunk !== null) input(() => core.chunkSent(peer, offset));
      return chunk;
    } catch (error) {
      onFailed(error);
      throw error;
    }
  }

  /**
   * Takes a snapshot of the state that has been applied.
   * @returns its index or a later one, once a snapshot there is on disk
   */
  now(): Promise<number> {
    const { applier, input } = this.#parts;
    const index = applier.appliedIndex;
    input(() => applier.askForSnapshot(index));
    return this.#waiters.reach(index);
  }

  /** Notes that a snapshot at this index is on disk. */
  written(index: number): void {
    this.#waiters.written(index);
  }

  /** Stops using the storage, and rejects everything that waits. */
  stop(): void {
    this.#hasStopped = true;
    this.#fetcher.stop();
    this.#waiters.failAll();
  }

  /**
   * Stores a snapshot at the applied index, never ahead of it (hazard 26). Takes one part of the state per turn, and has
   * one chunk in memory at a time. Gives up if a peer's snapshot is installed meanwhile.
   */
  async #take(): Promise<void> {
    const { core, applier, storage, clock, limits, input } = this.#parts;
    this.#isTaking = true;
    const meta = core.snapshotAt(applier.appliedIndex);
    const isOfUse = (): boolean => core.log.snapshotIndex < meta.index && !this.#hasStopped;
    const chunks = inChunks(applier.takeParts(), limits.snapshotChunkBytes);
    const writer = await storage.createSnapshot(meta);
    for (const chunk of chunks) {
      if (chunk !== null) await writer.append(chunk);
      else await new Promise<void>((resolve) => clock.defer(resolve));
      if (!isOfUse()) break;
    }
    const snapshot = isOfUse() ? await writer.finish() : null;
    this.#isTaking = false;
    if (snapshot !== null && isOfUse()) input(() => core.compact(snapshot));
    else if (!this.#hasStopped) await writer.discard();
  }
}

interface Waiter {
  readonly index: number;
  readonly resolve: (index: number) => void;
  readonly reject: (error: RaftError) => void;
}

/** Callers that wait until a snapshot is on disk. */
export class SnapshotWaiters {
  #waiters: Waiter[] = [];
  durableIndex: number;

  constructor(durableIndex: number) {
    this.durableIndex = durableIndex;
  }

  /**
   * Resolves once a snapshot at `index` or later is on disk.
   * @returns the index of that snapshot
   */
  reach(index: number): Promise<number> {
    if (index <= this.durableIndex) return Promise.resolve(this.durableIndex);
    return new Promise((resolve, reject) => {
      this.#waiters.push({ index, resolve, reject });
    });
  }

  written(index: number): void {
    this.durableIndex = index;
    const ready = this.#waiters.filter((waiter) => waiter.index <= index);
    this.#waiters = this.#waiters.filter((waiter) => waiter.index > index);
    for (const waiter of ready) waiter.resolve(index);
  }

  failAll(): void {
    for (const waiter of this.#waiters) waiter.reject(new RaftError('stopped', 'the node has stopped'));
    this.#waiters = [];
  }
}
