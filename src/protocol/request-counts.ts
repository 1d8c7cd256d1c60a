/** The most workers in `failedHops` of one heartbeat. */
export const MAX_FAILED_HOPS = 32;

/** What a worker has counted since its last heartbeat. A hop is a request that one worker passes to another. */
export interface RequestCountsMessage {
  /** The requests that it has run to their end. */
  readonly ended: number;
  /** Those of them that threw, or got a status from 500 on. */
  readonly failed: number;
  /** The hops that have reached it. */
  readonly receivedHops: number;
  /** The hops that their owners have not taken. */
  readonly failedHops?: readonly { readonly to: string; readonly count: number }[];
}
