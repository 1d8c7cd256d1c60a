/**
 * The copying of records from a shard's leader to its followers.
 *
 * A record is acknowledged once every in-sync copy has it on disk. So after a change of leader, a copy may
 * end with records that the new leader never got. Comparing lengths cannot find those, since two logs of one
 * length may have different tails. Instead, each record carries the epoch of the leader that took it, and a
 * copy names the epoch of its last record when it asks to follow. The leader knows where that epoch ends in
 * its own log, and tells the copy to truncate there. This is Kafka's reconciliation by leader epoch
 * (KIP-101). A digest of the last records also catches two leaders that used one epoch, as after a restore
 * from a backup.
 *
 * Example, with the epoch of each record:
 *
 *   leader  1 1 1 3 3      copy  1 1 1 2
 *
 * 1. The copy sends `follow` with end 4 and last epoch 2.
 * 2. The leader has nothing of epoch 2, and its later epochs begin at offset 3. It sends `truncate` to 3.
 * 3. The copy cuts its last record, and sends `follow` with end 3 and last epoch 1. That matches.
 * 4. The leader sends `records` from offset 3, and the copy answers each message with `ack` once it is
 *    synced.
 *
 * `comparisons.ts` decides steps 2 and 3, `follower.ts` sends the records, and `sink.ts` is the copy's side.
 * `../in-sync.ts` decides which copies an acknowledgement waits for.
 */
import type { Digests } from '../storage/digest.ts';

/**
 * The path at which followers dial their leaders, on the address named `copy`. Messages are MessagePack in
 * binary frames.
 */
export const COPY_PATH = '/copy';
export const COPY_SUBPROTOCOL = 'evenkeel.copy.v1+msgpack';
/** The name under which a broker registers its address for copying. */
export const COPY_ADDRESS = 'copy';
export const MAX_COPY_FRAME_BYTES = 8 * 1024 * 1024;
/**
 * The most records in one message. It covers several writes, since a busy leader makes that many during each
 * round trip of a backlog.
 */
export const RECORDS_PER_MESSAGE = 8_000;
/** The most bytes of records in one message. The rest of the frame is for its other fields. */
export const RECORD_BYTES_PER_MESSAGE = MAX_COPY_FRAME_BYTES - 64 * 1024;

/** Both ends send this twice a second, so that silence means more than a quiet shard or a slow disk. */
export interface Alive {
  readonly type: 'alive';
}

interface Probe {
  readonly shard: string;
  readonly epoch: number;
  readonly round: number;
}

/** From the follower to the leader. */
export type FollowMessage =
  | {
      readonly type: 'hello';
      readonly clusterId: string;
      readonly broker: string;
      readonly incarnation: number;
      /** The broker that the follower means to reach. Any other closes the connection. */
      readonly to?: string;
      /** The follower understands `alive` and `probe`. It sends `alive` only once the leader has. */
      readonly probes?: true;
    }
  | Alive
  /** The answer to `probe`: the copy still follows that epoch. */
  | ({ readonly type: 'probed' } & Probe)
  /** Asks for all records from `end` on. `lastEpoch` is the epoch of the record before `end`; 0 if there is none. */
  | ({
      readonly type: 'follow';
      readonly shard: string;
      readonly epoch: number;
      readonly end: number;
      readonly lastEpoch: number;
      /**
       * The offset at which the follower's log begins. If absent, the log begins at 0 and cannot begin
       * elsewhere.
       */
      readonly start?: number;
      /** Set if the follower cannot vouch for its log since an unclean stop, and wants the message `compared`. */
      readonly uncompared?: true;
    } & Digests)
  /** The follower has every record below `end` on disk. */
  | { readonly type: 'ack'; readonly shard: string; readonly epoch: number; readonly end: number }
  /** With `isFull`, the copy cannot store the records that it was sent. */
  | { readonly type: 'unfollow'; readonly shard: string; readonly isFull?: true };

/** From the leader to the follower, about one shard. */
export type LeadMessage =
  | {
      readonly type: 'records';
      readonly shard: string;
      readonly epoch: number;
      readonly from: number;
      readonly records: readonly (readonly [epoch: number, payload: Uint8Array])[];
      /** The leader has acknowledged the records below this offset. */
      readonly acknowledged?: number;
    }
  /** The leader has acknowledged the records below `end`, and has no further ones to send. */
  | { readonly type: 'acknowledged'; readonly shard: string; readonly epoch: number; readonly end: number }
  /** The follower's log differs from the leader's from `to` on: it removes those records and asks again. */
  | ({
      readonly type: 'truncate';
      readonly shard: string;
      readonly epoch: number;
      readonly to: number;
      /**
       * The epoch of the leader's record before `to`, sent together with the digests below `to`. A follower
       * with the same epoch but another digest cuts nothing, and asks again from `to`.
       */
      readonly lastEpoch?: number;
      /**
       * Set if the logs share too few records to be compared. The follower gives up its whole log, and begins
       * again at this offset.
       */
      readonly beginAt?: number;
      /** Set if the follower's log comes from another history. The follower then sets its whole log aside. */
      readonly differs?: true;
    } & Digests)
  /** Asks whether the copy still follows that epoch, before the leader answers reads. */
  | ({ readonly type: 'probe' } & Probe)
  /** The follower, which asked as `uncompared`, has every record of the leader that may be acknowledged. */
  | { readonly type: 'compared'; readonly shard: string; readonly epoch: number }
  /** The broker does not lead the shard at that epoch: the follower asks again later. */
  | { readonly type: 'refused'; readonly shard: string; readonly epoch: number };

export type SendToCopy = (message: LeadMessage) => void;
