/**
 * The limits of the replicated state, except those of single fields (`placement/model/`). Each is checked
 * before an entry is proposed and again when it is applied. The error message names the limit.
 */

/** The most rows in one placement entry. */
export const MAX_PLACEMENT_ROWS = 500;
export const MAX_PLACEMENT_ENTRY_BYTES = 256 * 1024;
/** The most bytes in any entry other than a placement or a layout. */
export const MAX_ENTRY_BYTES = 1024 * 1024;
/** The most shards in one report or confirmation. */
export const MAX_REPORT_SHARDS = 10_000;
/** The most commands that share one entry. */
export const MAX_BATCHED_COMMANDS = 200;
/** The most shards in one entry of loads and sizes. */
export const MAX_MEASURED_SHARDS = 500;

/** The most resources that one command creates, alters and deletes. */
export const MAX_RESOURCE_CHANGES = 10_000;
export const MAX_SELECTOR_CHARS = 1_024;

export const MAX_BROKERS = 4_096;
export const MAX_RESOURCES = 100_000;
export const MAX_SHARDS = 1_000_000;

/** The most bytes of a row's labels, as JSON in UTF-8. */
export const MAX_LABELS_BYTES = 4 * 1024;
/** The most bytes, in UTF-8, of the reason for a broker's maintenance or cordon. */
export const MAX_MODE_REASON_BYTES = 256;
export const MAX_ADDRESSES = 16;
export const MAX_ADDRESS_BYTES = 256;
export const MAX_STORE_ID_BYTES = 128;
/** The most characters in the detail of a decision. A longer one is cut. */
export const MAX_DETAIL_CHARS = 1_024;

/**
 * The highest generation or incarnation that an import into an unused cluster keeps. That leaves as many
 * numbers again for counting.
 */
export const MAX_KEPT_COUNTER = 2 ** 51;
/**
 * How far counters advance for each ms of wall time. No cluster counts this fast. It is twice the rate of
 * release 0.2.0, whose restores could begin ahead of their clock.
 */
export const COUNTS_PER_MS = 200;
/**
 * The highest number to which epochs can be raised, which is the year 2286 by the clock. Later restores need
 * the numbers above it.
 */
export const MAX_RAISED_EPOCH = 2e15;

export const MAX_IMPORT_PARTS = 10_000;

/**
 * The most tokens. That allows two for each broker, so that all can be rotated at once, and some for people.
 */
export const MAX_TOKENS = 10_000;
/** The most tokens whose use one entry records. */
export const MAX_TOKENS_PER_ENTRY = 500;
/** An expired token stays in the list at least this long, so that an operator can see why a client is refused. */
export const EXPIRED_TOKEN_KEPT_MS = 7 * 24 * 3_600_000;

/**
 * The size of the state above which commands that enlarge the state are refused. Every member has the state in memory,
 * where it takes up to four times as much, and twice that while the member restores a snapshot of a peer.
 */
export const MAX_STATE_BYTES = 400 * 1024 * 1024;
/**
 * The state's size up to which new shards are still placed. It is above `MAX_STATE_BYTES`, since their
 * resource was already accepted on an estimate.
 */
export const MAX_PLACED_STATE_BYTES = 448 * 1024 * 1024;
/** The size of a shard's row with three copies, its decision, and names of usual length. */
export const SHARD_BYTES = 400;
/** The most bytes by which a row grows when its import is committed. */
export const COMMITTED_ROW_BYTES = 96;

/** The most refused or replaced data directories that the state names. */
export const MAX_STRANDED_STORES = 128;
