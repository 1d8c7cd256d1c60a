// The fixed times by which workers are judged, ms. The manual's table is made from the comments in `TIMES`.
// Those that apply uses are stored format, and stay in `model/broker/damping.ts`.

/** A handler shows whether it works. */
const RUN = 1_000;
/** A failed handler is called again. */
const RETRY = { first: 500, last: 30_000 };
/** All that a worker has to say reaches the Raft leader, even if it must dial again. */
const NEWS = 5_000;
/** A first penalty. */
const BACK_OFF = 10_000;
/** Two events still belong together. */
const MEMORY = 120_000;

export const TIMES = {
  // Handlers
  /** A failed handler is called again after this pause, which then doubles. Most causes pass quickly. */
  firstRetryMs: RETRY.first,
  /** The longest such pause. It bounds how long a shard stays down after its cause has ended. A handler that has run this long has a clean record. */
  lastRetryMs: RETRY.last,
  /** A handler that has run this long works. A trial waits for this. After a failure, it must also run twice as long as before. */
  worksAfterMs: RUN,
  /** An activation that takes longer is reported. A shorter one is not worth a message. */
  slowActivationMs: RUN,
  /** A shard that was moved as an experiment must work this long. That is longer than an activation goes unreported. */
  experimentMs: RUN + RETRY.first,
  /** A worker that has failed does not count as healthy, because after an outage the others may not have tried again yet. */
  recoveringMs: RETRY.last + BACK_OFF,

  // Crashes
  /** The first back-off of a parked shard, or of a worker whose handlers fail. It is short, because the evidence is thin. */
  firstBackOffMs: BACK_OFF,
  /** The longest back-off, so that every parked shard is tried daily. */
  lastBackOffMs: 86_400_000,
  /** Crashes that are further apart do not count against a shard together. So no shard has a spare worker for longer. */
  suspectedMs: MEMORY,
  /** A suspected shard stays apart from the others at least this long, because its crash may take time. */
  watchedMs: 2 * BACK_OFF,
  /** A worker may take this long to make room for a parked shard. The shard is then tried all the same. */
  emptyingMs: 2 * BACK_OFF,
  /** A worker that starts this soon after a crash takes the place of the crashed one. Kubernetes waits five minutes at most. */
  restartMs: 3 * MEMORY,
  /** When one of several silent workers returns, the shards of the others wait. That covers a first dial that hangs, and the pause after it. */
  returnMs: NEWS,

  // Deploys
  /** A new release shows a failure within this time. Stopping workers wait for that, so that their shards move once. A hotfix tries a parked shard alone for as long. */
  verdictMs: NEWS,
  /** With no working shard to try, a release passes. A shorter outage must not let a broken one in. */
  nothingToTryMs: BACK_OFF,
  /** A release that gets no shard passes, as when its workers are cordoned. */
  stalledTrialMs: 3 * BACK_OFF,
  /** A new worker relieves overloaded ones only after this time, so that its trial or a layout comes first. */
  graceMs: 3 * RUN,
  /** A release that replaces no worker for this long is a canary, and gets its share. */
  canaryMs: MEMORY,
  /** Releases that appear this close to each other have started together, so neither replaces the other. */
  togetherMs: 2 * NEWS,
  /** For that, workers of the earlier release must have been joining until this long before. Any later, they have their shards. */
  stillJoiningMs: 500,

  // Requests
  /** An owner is unreachable once requests to it have failed this long. A hand-over is shorter. */
  unreachableMs: 1_500,
  /** Without further requests, the last ones count this long. A halt then ends. */
  requestsCountMs: MEMORY / 2,
  /** A new Raft leader counts requests this long before it lets a rollout go on. */
  countingMs: 2 * NEWS,
} as const;
