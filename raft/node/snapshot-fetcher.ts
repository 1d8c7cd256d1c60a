import type { SnapshotOffer } from '../core/state.ts';
import type { RaftLimits } from '../limits.ts';
import type { RaftStorage } from '../storage.ts';
import type { Transport } from '../transport.ts';
import type { Snapshot } from '../types.ts';

/** Chunks asked for and not yet stored: the most that this member has of a snapshot in memory. */
const WINDOW = 4;

interface FetcherParts {
  readonly storage: Pick<RaftStorage, 'receiveSnapshot'>;
  readonly transport: Pick<Transport, 'fetchChunk'>;
  readonly limits: RaftLimits;
  /** Whether the log still lacks entries that the snapshot covers. */
  readonly isNeeded: (snapshot: Snapshot) => boolean;
  readonly onFetched: (snapshot: Snapshot) => void;
  /** Called when the storage has failed. */
  readonly onFailed: (error: unknown) => void;
}

interface Transfer extends SnapshotOffer {
  progressedAtMs: number;
}

/**
 * Copies an offered snapshot from a peer into the storage. If the peer is lost or silent the transfer ends, and the
 * next offer of the same snapshot continues it where it stopped, whichever peer makes it.
 */
export class SnapshotFetcher {
  readonly #parts: FetcherParts;
  /** How many bytes of snapshots have arrived since the start. */
  fetchedBytes = 0;
  #transfer: Transfer | null = null;
  #nowMs = 0;
  /** The last use of the storage. A transfer that was stopped may still have a chunk under way. */
  #storing: Promise<unknown> = Promise.resolve();

  constructor(parts: FetcherParts) {
    this.#parts = parts;
  }

  /** Fetches the snapshot, unless this peer is already sending it or a newer one. */
  fetch(offer: SnapshotOffer): void {
    const before = this.#transfer;
    if (before?.from === offer.from && before.snapshot.meta.index >= offer.snapshot.meta.index) return;
    const transfer = { ...offer, progressedAtMs: this.#nowMs };
    this.#transfer = transfer;
    this.#run(transfer).catch(this.#parts.onFailed);
  }

  /** Gives up a peer that has sent nothing for `snapshotIdleMs`. */
  observe(nowMs: number): void {
    this.#nowMs = nowMs;
    const { limits } = this.#parts;
    if (this.#transfer !== null && nowMs - this.#transfer.progressedAtMs >= limits.snapshotIdleMs)
      this.stop();
  }

  stop(): void {
    this.#transfer = null;
  }

  async #run(transfer: Transfer): Promise<void> {
    const { storage, limits, isNeeded, onFetched } = this.#parts;
    const { snapshot } = transfer;
    const writer = await this.#store(() => storage.receiveSnapshot(snapshot));
    if (this.#transfer !== transfer) return;
    const asked: Promise<Uint8Array | null | undefined>[] = [];
    let next = writer.offset;
    while (writer.offset < snapshot.bytes) {
      for (; asked.length < WINDOW && next < snapshot.bytes; next += limits.snapshotChunkBytes) {
        asked.push(this.#ask(transfer, next));
      }
      const chunk = await asked.shift();
      if (this.#transfer !== transfer) return;
      if (chunk === undefined) return this.stop();
      const expectedBytes = Math.min(limits.snapshotChunkBytes, snapshot.bytes - writer.offset);
      if (chunk?.length !== expectedBytes || !isNeeded(snapshot)) {
        this.stop();
        return this.#store(() => writer.discard());
      }
      transfer.progressedAtMs = this.#nowMs;
      this.fetchedBytes += chunk.length;
      await this.#store(() => writer.append(chunk));
      if (this.#transfer !== transfer) return;
    }
    this.stop();
    const isRight = (await this.#store(() => writer.finish())) !== null;
    if (isRight) onFetched(snapshot);
  }

  /** Returns null if the peer does not have the snapshot, undefined if the peer is lost. */
  #ask({ from, snapshot }: Transfer, offset: number): Promise<Uint8Array | null | undefined> {
    return this.#parts.transport.fetchChunk(from, snapshot, offset).catch(() => undefined);
  }

  #store<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#storing.then(work);
    this.#storing = result.catch(() => undefined);
    return result;
  }
}
