/** The most workers in `failedHops` of one heartbeat. */
export const MAX_FAILED_HOPS = 32;

/** What a worker has counted since its last heartbeat. A hop is a request that one worker passes to another. */
export interface RequestCountsMessage {
  /** How many requests the worker has run to their end. */
  readonly ended: number;
  /** How many of those requests threw, or ended with a status of 500 or more. */
  readonly failed: number;
  /** How many hops the worker has received. */
  readonly receivedHops: number;
  /** Set until the process has received its first hop. */
  readonly neverReached?: true;
  /** The hops that this worker has sent and that were not accepted, counted for each owner. */
  readonly failedHops?: readonly { readonly to: string; readonly count: number }[];
}
