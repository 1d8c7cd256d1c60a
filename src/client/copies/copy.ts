// What a program tells `manageCopies` about one copy of a shard in its engine.
import type { LogPosition } from '../../../placement/model/shard/newest.ts';

/**
 * How far a copy has come. It is stored and replicated with the data, and survives a restart. Of two copies, the one with the higher
 * `epoch`, or else the higher `end`, is ahead. An empty copy has the `end` 0. It covers
 * all that a leader's `progress` has counted for the copy.
 */
export interface Position {
  /** The last epoch that `lead` or a write has stored. */
  readonly epoch: number;
  /** Any whole number that each write raises, such as a count of writes or a place in the engine's log. */
  readonly end: number;
}

export function asLogPosition({ epoch, end }: Position): LogPosition {
  return { lastEpoch: epoch, end };
}

/** A shard's present name, such as `stream:orders/3`, or its id, which reaches the same shard after any rename. */
export type ShardRef = string | { readonly shardId: string };

/** What `run` calls on the copy that leads. `signal` aborts when the call is rejected with `outcome_unknown`, and the work must then stop. */
export type CopyWork<C, T> = (copy: C, epoch: number, signal: AbortSignal) => T | Promise<T>;

/** Another broker's copy of the same shard. */
export interface Peer {
  readonly broker: string;
  /** The `address` and the `name` of that copy. */
  readonly address: string;
  readonly name: string;
}

/** What `open` is told about a copy. */
export interface NewCopy {
  /** The id of the shard, such as `stream:orders/3`. No rename changes it. */
  readonly shard: string;
  /** An existing directory for the copy's files. It is empty at first, and is moved away when the copy is dropped. */
  readonly directory: string;
  /** A small number from 0 that no other copy of this broker has, and that the copy keeps. Use it to choose a port. */
  readonly slot: number;
  /** The name under which the copy must appear in the `progress` of its leader. It has 32 hexadecimal digits. */
  readonly name: string;
  /** Aborts when the copy is no longer wanted. `open` must then end what it has started, and throw. */
  readonly signal: AbortSignal;
  /** Says how much has been loaded, in any unit that rises. */
  readonly onProgress: (done: number) => void;
}

/** What `follow` gets beside the leader. */
export interface Following {
  /** Aborts when the copy is to take another role. `follow` must then return or throw soon. */
  readonly signal: AbortSignal;
  /**
   * Says how much of a snapshot has arrived, in any unit. A rise keeps a slow move from being abandoned. Call it within each `roleMs`,
   * even without a rise, or the engine counts as hung.
   */
  readonly onProgress: (done: number) => void;
}

/** What a leader and its followers have on their disks, as offsets in the engine's own unit. They need not survive a restart. */
export interface Progress {
  /** An offset that covers every write which had returned when `progress` was called. The leader has all of those on its disk. */
  readonly end: number;
  /** For each follower that is connected and has the leader's history, by its `name`: the offset up to which it has all on its disk. */
  readonly followers: Readonly<Record<string, number>>;
}

/**
 * One copy of a shard in an engine that replicates by itself. The library makes one call at a time, but the work of `run` and
 * the questions to peers go on beside them. If a call throws or hangs, the copy counts as failed, and is closed and opened again.
 */
export interface Copy {
  /** Where other copies and clients reach this copy, up to 256 bytes. The cluster passes it on unchanged. */
  readonly address: string;
  /** Returns the position of this copy, or asks a peer for its position. A peer's failure does not count against this copy. */
  position(peer?: Peer): Promise<Position>;
  /** Makes the copy take no writes, follow nobody, and let nobody copy from it. `open` must return it in this state. */
  standBy(): Promise<unknown>;
  /** Makes the copy take writes, and let followers copy from it. It is called after `standBy`, and again for each later epoch. */
  lead(epoch: number): Promise<unknown>;
  /**
   * Makes the copy follow the leader, and reconnect by itself. It returns once the copy has the leader's history, and may take as long
   * as a snapshot needs. It is called again if the copy is out of sync and has stood still for `roleMs`. It must keep what the copy has on its disk until it has that snapshot, or else show an empty position.
   */
  follow(leader: Peer, following: Following): Promise<unknown>;
  /** Called on a leader, in quick succession while writes wait. It may wait up to 100 ms for `awaited` followers to catch up. */
  progress(awaited: number): Promise<Progress>;
  /** Returns how many bytes the copy takes. With it, the cluster prefers to move small shards. */
  sizeBytes?(): Promise<number>;
  /** Ends the engine, even if it hangs, and returns once it no longer touches the directory. */
  close(): Promise<unknown>;
}
