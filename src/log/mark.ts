import type { HardState, MemberId } from '../../raft/index.ts';
import type { Disk } from '../platform/disk/disk.ts';
import { TwoSlotFile } from '../platform/disk/two-slot-file.ts';
import { asError } from '../platform/thrown.ts';
import { readUint64, writeUint64 } from './keys.ts';

/** How far a member's store had got. A store that is later found with less has lost data. */
export interface MarkValue {
  readonly boot: number;
  readonly term: number;
  readonly votedFor: MemberId | null;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The checksum of the entry at `lastIndex`; 0 if a snapshot ends there. */
  readonly lastCrc: number;
}

const PAYLOAD_BYTES = 244;
/**
 * The offset of the vote in the mark's payload. The vote is stored as its length in one byte, and then its
 * text.
 */
const VOTE_AT = 8 * 4 + 4;
/** The room for the vote. A member's id has at most 128 bytes, so it fits. */
const MAX_VOTE_BYTES = PAYLOAD_BYTES - VOTE_AT - 1;
/** One in this many raises of the mark is synced. A power cut may lose those in between. */
const SYNC_EVERY = 256;

const ZERO: MarkValue = { boot: 0, term: 0, votedFor: null, lastIndex: 0, lastTerm: 0, lastCrc: 0 };

/**
 * A record of how far the store had got, kept in a file beside it, because LevelDB does not report lost data.
 *
 * The mark is raised after each synced write, without a sync of its own. It is lowered, with a sync, before a
 * write that removes entries, so it never claims more than the store has. A new term or vote is synced.
 *
 * After a process ended, the mark reveals every loss. After a power cut it reveals the loss of anything
 * written before the last synced raise. It cannot reveal that the mark and the store were both restored from
 * an older copy.
 */
export class Mark {
  readonly #file: TwoSlotFile;
  #value: MarkValue;
  #sequence: number;
  #waiting: MarkValue | null = null;
  #writing: Promise<void> | null = null;
  #unsynced = 0;
  #failure: Error | null = null;

  private constructor(file: TwoSlotFile, value: MarkValue, sequence: number) {
    this.#file = file;
    this.#value = value;
    this.#sequence = sequence;
  }

  /**
   * Opens the mark file. Returns `null` if neither of its slots is valid.
   * @param isNew Whether the file is new, so that its slots may be empty.
   */
  static async open(disk: Disk, path: string, isNew: boolean): Promise<Mark | null> {
    const { file, newest } = await TwoSlotFile.open(disk, path, PAYLOAD_BYTES);
    if (newest !== null && newest.sequence > 0)
      return new Mark(file, decode(newest.payload), newest.sequence);
    if (isNew) return new Mark(file, ZERO, 0);
    await file.close();
    return null;
  }

  /** The value last set or raised. */
  get value(): MarkValue {
    return this.#value;
  }

  /** The error of the first failed write. The mark is never written again after that. */
  get failure(): Error | null {
    return this.#failure;
  }

  /** Writes the value soon and without a sync. Raises during a write are combined into the next one. */
  raise(value: MarkValue): void {
    this.#value = value;
    if (this.#failure !== null) return;
    this.#waiting = value;
    this.#writing ??= this.#drain();
  }

  /** Writes and syncs the value, after the write under way. */
  async set(value: MarkValue): Promise<void> {
    this.#value = value;
    this.#waiting = null;
    await this.#writing;
    if (this.#failure !== null) throw this.#failure;
    await this.#write(value, true);
  }

  async close(): Promise<void> {
    this.#waiting = null;
    await this.#writing;
    try {
      if (this.#failure === null && this.#unsynced > 0) await this.#write(this.#value, true);
    } finally {
      await this.#file.close();
    }
  }

  async #drain(): Promise<void> {
    try {
      while (this.#waiting !== null) {
        const value = this.#waiting;
        this.#waiting = null;
        await this.#write(value, this.#unsynced + 1 >= SYNC_EVERY);
      }
    } catch (error) {
      this.#failure = asError(error);
      this.#waiting = null;
    } finally {
      this.#writing = null;
    }
  }

  async #write(value: MarkValue, sync: boolean): Promise<void> {
    this.#sequence += 1;
    this.#unsynced = sync ? 0 : this.#unsynced + 1;
    await this.#file.write({ sequence: this.#sequence, payload: encode(value) }, sync);
  }
}

/**
 * Compares a store with its mark.
 * @returns What the store has lost, or `null`.
 */
export function missingFrom(
  mark: MarkValue,
  found: {
    hardState: HardState;
    /** The snapshot's index; 0 without one. */
    baseIndex: number;
    lastIndex: number;
    /** Returns an entry after `baseIndex`. */
    entryAt: (index: number) => { term: number; crc: number };
  },
): string | null {
  const { term, votedFor } = found.hardState;
  if (term < mark.term) return `its term is ${term}, but it had reached ${mark.term}`;
  if (term === mark.term && mark.votedFor !== null && votedFor !== mark.votedFor) {
    return `its vote for ${mark.votedFor} in term ${term} is missing`;
  }
  if (found.lastIndex < mark.lastIndex) {
    return `its log ends at ${found.lastIndex}, but it had reached ${mark.lastIndex}`;
  }
  if (mark.lastIndex <= found.baseIndex) return null;
  const entry = found.entryAt(mark.lastIndex);
  if (entry.term === mark.lastTerm && entry.crc === mark.lastCrc) return null;
  return `entry ${mark.lastIndex} differs from the one it had acknowledged`;
}

function encode(value: MarkValue): Buffer {
  const payload = Buffer.alloc(PAYLOAD_BYTES);
  const vote = Buffer.from(value.votedFor ?? '');
  if (vote.byteLength > MAX_VOTE_BYTES)
    throw new Error(`a member id has ${vote.byteLength} bytes: at most ${MAX_VOTE_BYTES} fit`);
  writeUint64(payload, value.boot, 0);
  writeUint64(payload, value.term, 8);
  writeUint64(payload, value.lastIndex, 16);
  writeUint64(payload, value.lastTerm, 24);
  payload.writeUInt32BE(value.lastCrc, 32);
  payload[VOTE_AT] = vote.byteLength;
  payload.set(vote, VOTE_AT + 1);
  return payload;
}

function decode(payload: Buffer): MarkValue {
  const vote = payload.toString('utf8', VOTE_AT + 1, VOTE_AT + 1 + payload.readUInt8(VOTE_AT));
  return {
    boot: readUint64(payload, 0),
    term: readUint64(payload, 8),
    votedFor: vote === '' ? null : vote,
    lastIndex: readUint64(payload, 16),
    lastTerm: readUint64(payload, 24),
    lastCrc: payload.readUInt32BE(32),
  };
}
