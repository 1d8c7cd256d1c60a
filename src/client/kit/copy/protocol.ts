import type { Digests } from '../storage/digest.ts';

/**
 * How followers copy from leaders, at `/copy` of the address named `copy`: MessagePack in binary frames. The follower
 * dials.
 */
export const COPY_PATH = '/copy';
export const COPY_SUBPROTOCOL = 'evenkeel.copy.v1+msgpack';
/** The name of this address in a broker's registration. */
export const COPY_ADDRESS = 'copy';
export const MAX_COPY_FRAME_BYTES = 8 * 1024 * 1024;
/** The most records in one message. A saturated leader makes several whole writes during each round trip of a backlog. */
export const RECORDS_PER_MESSAGE = 8_000;
/** The most bytes of records in one message. The rest of the frame is for its other fields. */
export const RECORD_BYTES_PER_MESSAGE = MAX_COPY_FRAME_BYTES - 64 * 1024;

/** From the follower to the leader. */
export type FollowMessage =
  | {
      readonly type: 'hello';
      readonly clusterId: string;
      readonly broker: string;
      readonly incarnation: number;
      /** The follower reads frames that have a list of messages. Once it has got one, it sends such frames too. */
      readonly lists?: true;
      /** The follower reads the message `acknowledged`. */
      readonly acknowledged?: true;
    }
  /** Asks for all records from `end` on. `lastEpoch` is the epoch of the record before `end`; 0 if there is none. */
  | ({
      readonly type: 'follow';
      readonly shard: string;
      readonly epoch: number;
      readonly end: number;
      readonly lastEpoch: number;
      /** Where its log begins. Absent: at 0, and it cannot begin anywhere else. */
      readonly start?: number;
    } & Digests)
  /** The follower has every record below `end` on disk. */
  | { readonly type: 'ack'; readonly shard: string; readonly epoch: number; readonly end: number }
  | { readonly type: 'unfollow'; readonly shard: string };

/** From the leader to the follower. */
export type LeadMessage =
  | {
      readonly type: 'records';
      readonly shard: string;
      readonly epoch: number;
      readonly from: number;
      readonly records: readonly (readonly [epoch: number, payload: Uint8Array])[];
      /** The leader has acknowledged the records below this offset. Absent before release 0.4.0. */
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
      /** With the digests: of the leader's records below `to`. If the follower has that epoch there but another digest, it cuts nothing and asks from `to`. */
      readonly lastEpoch?: number;
      /** The logs have too little in common to be compared. The follower gives its whole log up, and begins at this offset. */
      readonly beginAt?: number;
      /** The follower's log is of another history: it keeps all of it aside. */
      readonly differs?: true;
    } & Digests)
  /** The broker does not lead the shard at that epoch: the follower asks again later. */
  | { readonly type: 'refused'; readonly shard: string; readonly epoch: number };

export type SendToCopy = (message: LeadMessage) => void;
