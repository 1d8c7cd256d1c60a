// The fixed times by which workers are judged, ms. The table in the manual is generated from the comments in
// `TIMES`. The times that are used while the log is applied are part of the stored format, and are in
// `model/broker/damping.ts`.

/** The time that a handler needs to show whether it works. */
const RUN = 1_000;
/** The first and the longest pause before a failed handler is called again. */
const RETRY = { first: 500, last: 30_000 };
/** The time in which a worker's news reaches the Raft leader, even if the worker must reconnect first. */
const NEWS = 5_000;
/** The length of a first penalty. */
const BACK_OFF = 10_000;
/** Two events within this time are treated as related. */
const MEMORY = 120_000;

export const TIMES = {
  // Handlers
  /**
   * The pause before a failed handler is called again. It starts short, because most causes pass quickly, and
   * doubles after each failure.
   */
  firstRetryMs: RETRY.first,
  /**
   * The longest pause before a failed handler is called again. It bounds how long a shard stays down after
   * the cause has ended. A handler that has run this long has a clean record.
   */
  lastRetryMs: RETRY.last,
  /**
   * A handler that has run this long counts as working, and a trial waits this long. After a failure, the
   * handler must also run twice as long as it did before.
   */
  worksAfterMs: RUN,
  /** An activation that takes longer than this is reported. A shorter activation is not worth a message. */
  slowActivationMs: RUN,
  /**
   * A shard that was moved as an experiment must work this long on its new worker. That is longer than an
   * activation goes unreported, so a hanging activation is noticed first.
   */
  experimentMs: RUN + RETRY.first,
  /**
   * For this long after a failure, a worker does not count as healthy. After an outage, the other workers may
   * not have tried again yet.
   */
  recoveringMs: RETRY.last + BACK_OFF,

  // Crashes
  /** The first back-off of a parked shard, or of a worker whose handlers fail. It is short, because the evidence is thin. */
  firstBackOffMs: BACK_OFF,
  /** The longest back-off, so that every parked shard is tried daily. */
  lastBackOffMs: 86_400_000,
  /**
   * Crashes that are further apart than this do not count against a shard together. No shard keeps a spare
   * worker for longer either.
   */
  suspectedMs: MEMORY,
  /**
   * A suspected shard stays apart from the other suspects at least this long, because it may take time to
   * crash its worker.
   */
  watchedMs: 2 * BACK_OFF,
  /** A worker may take this long to make room for a parked shard. The shard is then tried all the same. */
  emptyingMs: 2 * BACK_OFF,
  /**
   * A worker that starts within this time after a crash counts as the replacement of the crashed worker.
   * Kubernetes waits five minutes at most.
   */
  restartMs: 3 * MEMORY,
  /**
   * When one of several silent workers returns, the shards of the other workers wait this long for them. The
   * time covers a first attempt to connect that hangs, and the pause after it.
   */
  returnMs: NEWS,

  // Deploys
  /**
   * A broken release is expected to fail within this time. Stopping workers wait this long for a trial, so
   * that their shards move only once. A hotfix tries a parked shard alone for as long.
   */
  verdictMs: NEWS,
  /**
   * If no working shard can be tried for this long, a release passes its trial. A shorter outage must not let
   * a broken release in.
   */
  nothingToTryMs: BACK_OFF,
  /** A release that gets no shard for this long passes its trial, as when its workers are cordoned. */
  stalledTrialMs: 3 * BACK_OFF,
  /**
   * A new worker takes shards from overloaded workers only after this time, so that its trial or a layout
   * comes first.
   */
  graceMs: 3 * RUN,
  /** A release that replaces no worker for this long is a canary, and gets its share. */
  canaryMs: MEMORY,
  /** Releases that appear this close to each other have started together, so neither replaces the other. */
  togetherMs: 2 * NEWS,
  /**
   * Releases count as having started together only if workers of the earlier release were still joining this
   * shortly before the later release appeared. After a longer gap, those workers already have their shards.
   */
  stillJoiningMs: 500,

  // Requests
  /**
   * An owner counts as unreachable once requests to it have failed for this long. A hand-over takes less
   * time.
   */
  unreachableMs: 1_500,
  /** If no further requests come, the last requests count for this long. A halted release then tries another shard. */
  requestsCountMs: MEMORY / 2,
  /** A new Raft leader counts requests this long before it lets a rollout go on. */
  countingMs: 2 * NEWS,
} as const;
