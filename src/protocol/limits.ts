// The limits and forms that the fields of requests must keep to.

/** The most keys in `filter.resources`. */
export const MAX_WATCHED_RESOURCES = 1_000;
/** The most ids in `KeptMessage.shards`. */
export const MAX_KEPT_SHARDS = 16;
/** The most shards, and the most groups of them, that one heartbeat names. */
export const MAX_UNSERVED_SHARDS = 1_000;
export const MAX_UNSERVED_GROUPS = 32;
export const MAX_ERROR_CHARS = 200;
/** The most workers in `failedHops` of one heartbeat. */
export const MAX_FAILED_HOPS = 32;
/** The most brokers in `followerWaits` of one heartbeat. */
export const MAX_FOLLOWER_WAITS = 64;
/** The most brokers in each list of `LinksMessage`. */
export const MAX_LINKS = 100;
/** The form of a stamp. Clients treat it as opaque. */
export const STAMP_PATTERN = /^[0-9a-z]{1,11}(-[0-9a-z]{1,11}){2}$/;
/** The most copies in `copyStates` of one heartbeat. */
export const MAX_COPY_STATES = 1_000;
/** The longest address of a copy, in bytes of UTF-8. */
export const MAX_COPY_ADDRESS_BYTES = 256;
