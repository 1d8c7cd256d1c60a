// The fields of a heartbeat (docs/spec/protocol.md).
import type * as z from 'zod';
import { REPORTED_CAUSES } from '../../placement/model/shard/condition.ts';
import { COPY_STATES } from '../../placement/model/shard/copy-facts.ts';
import {
  addressRemark,
  boolean,
  flag,
  integer,
  integerMap,
  isShardId,
  list,
  message,
  oneOf,
  optional,
  remark,
  rule,
  string,
  texts,
  unlessEmpty,
  withDefault,
  withHashedKey,
} from './fields.ts';
import {
  MAX_COPY_STATES,
  MAX_ERROR_CHARS,
  MAX_FAILED_HOPS,
  MAX_FOLLOWER_WAITS,
  MAX_LINKS,
  MAX_UNSERVED_GROUPS,
  MAX_UNSERVED_SHARDS,
} from './limits.ts';

/** The latest time that a `Date` can represent, in ms since 1970. */
const LAST_DATE_MS = 8.64e15;

const remarkOrEmpty = withDefault(remark, '');
const stringOrEmpty = withDefault(string, '');

const certificate = message({
  /** The end of the certificate, or of an issuer if that comes first, ms since 1970. */
  expiresAtMs: integer.transform((ms) => Math.min(ms, LAST_DATE_MS)),
  /** Present if an operator has to act, as in the last tenth of the certificate's life. `cluster health` shows it. */
  problem: unlessEmpty(remark),
});
/** What a heartbeat says about the certificate on a broker's own port. */
export interface CertificateMessage extends z.output<typeof certificate> {}

const unserved = message({
  cause: oneOf(REPORTED_CAUSES),
  /** The first line of the error that the shards' handler has thrown. */
  error: optional(remark),
  /** How long each shard has been unserved, ms, keyed by the shard's id. */
  shards: integerMap.refine(
    (times) => Object.keys(times).every(isShardId),
    rule('must be a map from ids of shards to times'),
  ),
});
/** Shards that a broker leads and does not serve, for one reason. Every heartbeat repeats them. */
export interface UnservedMessage extends z.output<typeof unserved> {}

const unservedGroups = list<UnservedMessage>(unserved).refine(
  (groups) =>
    groups.length <= MAX_UNSERVED_GROUPS &&
    groups.reduce((sum, { shards }) => sum + Object.keys(shards).length, 0) <= MAX_UNSERVED_SHARDS,
  rule(`must be at most ${MAX_UNSERVED_GROUPS} groups with ${MAX_UNSERVED_SHARDS} shards in all`),
);

const copyState = message({
  /** The shard's id. */
  shard: string,
  /** The generation of the row that the broker knows. It does not serve a failed copy at that generation. */
  generation: integer,
  state: oneOf(COPY_STATES),
  /** How much of the load or the copy is done, in any unit. Only a rise counts. */
  done: optional(integer),
  /** The first line of the error of a failed copy. */
  error: optional(remark),
  /** Set if a failed copy still has its log, for all that the broker knows. It can then stay lapsed and eligible. */
  keepsLog: flag,
});
/** A copy of the sender that loads, copies or has failed. Every heartbeat repeats it. */
export interface CopyStateMessage extends z.output<typeof copyState> {}

const copyStates = list<CopyStateMessage>(copyState).refine(
  (all) => all.length <= MAX_COPY_STATES,
  rule(`must be at most ${MAX_COPY_STATES} copies`),
);

const linkTarget = {
  broker: string.transform((id) => id.slice(0, MAX_ERROR_CHARS)),
  /** The registration of `broker` whose address was tried. */
  incarnation: integer,
};

/** A long list is cut and not refused, since a refused heartbeat would cost the lease. */
function linkList<T>(link: z.ZodType<T>) {
  return unlessEmpty(list(link).transform((all): readonly T[] => all.slice(0, MAX_LINKS)));
}

const links = message({
  /** The brokers to which the sender cannot connect, or which do not answer there. */
  failing: linkList(
    message({
      ...linkTarget,
      address: withDefault(addressRemark, ''),
      reason: remarkOrEmpty,
      /** For how long every attempt has failed, ms. */
      forMs: integer,
    }),
  ),
  /** The brokers of the last `checkLinks` that have answered at their addresses. */
  reached: linkList(message(linkTarget)),
});
/** What a broker has found when it connected to other brokers. A broker that sends this also makes checks. */
export interface LinksMessage extends z.output<typeof links> {}

const typicalTime = {
  /** How many were measured. */
  count: integer,
  /** Their typical length, as `TypicalTime` finds it. */
  typicalMs: integer,
};
/** How long some waits have typically taken since the last heartbeat. */
export interface TypicalTimeMessage {
  readonly count: number;
  readonly typicalMs: number;
}

/** How long the sender's appends have waited for a follower in sync, since the last heartbeat. */
export interface FollowerWaitMessage extends TypicalTimeMessage {
  readonly follower: string;
}

const followerWaits = list<FollowerWaitMessage>(message({ follower: string, ...typicalTime })).refine(
  (waits) => waits.length <= MAX_FOLLOWER_WAITS,
  rule(`must be at most ${MAX_FOLLOWER_WAITS} brokers`),
);

const requestCounts = message({
  /** How many requests the worker has run to their end. */
  ended: integer,
  /** How many of those requests threw, or ended with a status of 500 or more. */
  failed: integer,
  /** How long requests and calls have taken until their answers began. */
  time: optional<TypicalTimeMessage>(message(typicalTime)),
  /** How many hops the worker has received. */
  receivedHops: integer,
  /** Set until the process has received its first hop. */
  neverReached: flag,
  /** The hops that this worker has sent and that were not accepted, counted for each owner. */
  failedHops: unlessEmpty(
    list(message({ to: string, count: integer })).refine(
      (hops) => hops.length <= MAX_FAILED_HOPS,
      rule(`must be at most ${MAX_FAILED_HOPS} workers`),
    ),
  ),
});
/** What a worker has counted since its last heartbeat. A hop is a request that one worker passes to another. */
export interface RequestCountsMessage extends z.output<typeof requestCounts> {}

const keyLoads = message({
  /** The resource's key, such as `stream:carts`. */
  resource: string,
  /** The last load that has succeeded: when it ended, and how long it took. */
  loaded: optional(message({ agoMs: integer, tookMs: integer })),
  /** The last load that has failed. */
  failed: optional(
    message({
      /** When it failed. */
      agoMs: integer,
      /** The number of its shard. */
      shard: integer,
      error: remarkOrEmpty,
      /** How many keys have failed since the last success. */
      keys: integer,
      /** Until the first success: the most keys that have failed in a row, also in shards that have left since. */
      mostKeys: optional(integer),
      /** When the first of those failed loads began. */
      firstAgoMs: integer,
      /** Whether one of those keys has got a status from 500 on, or its load has taken the whole time limit. */
      failsCallers: optional(boolean),
    }),
  ),
});
/** The last success and the latest failures in loading one resource's keys on a worker. Times count back from the heartbeat, ms. */
export interface KeyLoadsMessage extends z.output<typeof keyLoads> {}

const storeCheck = message({
  /** Why the check has not passed for 5 s. */
  error: optional(remark),
  /** Set if a load has returned a value in that time all the same. */
  hasValues: flag,
});
/** How a worker's `check` fares. The message is empty while the check passes. */
export interface StoreCheckMessage extends z.output<typeof storeCheck> {}

const shardIds = texts(isShardId, 'ids of shards', MAX_UNSERVED_SHARDS);

const unsaved = message({
  /** The ids of the shards whose saves make progress. Their hand-overs wait. */
  saving: shardIds,
  /** The ids of the shards whose saves make no progress. Their hand-overs are called off. */
  stuck: shardIds,
  /** How many keys of the stuck shards are unsaved. `error` is why one of them has failed. */
  stuckKeys: integer,
  error: unlessEmpty(string),
  /** The hash of the key that `error` is about. */
  key: unlessEmpty(string),
  /** Set if the worker's release is new, and has not saved any key there yet. */
  isUnproven: flag,
  /** The ids of the shards that the worker cannot save yet, because it saves others first or its `check` fails. Their hand-overs wait. */
  later: optional(shardIds),
}).transform(withHashedKey);
/** The shards that a worker cannot give up yet, because their keys are not saved. */
export interface UnsavedMessage extends z.output<typeof unsaved> {}

const alarms = message({
  /** The alarms whose last try has failed. */
  failing: optional(
    message({ count: integer, key: stringOrEmpty, error: stringOrEmpty }).transform(withHashedKey),
  ),
  /** The alarm that has been waiting or running for the longest time. */
  late: optional(message({ forMs: integer, key: stringOrEmpty }).transform(withHashedKey)),
});
/** The alarms of a worker that fail or are late. Each `key` is the hash of one example, with its resource. */
export interface AlarmsMessage extends z.output<typeof alarms> {}

export const heartbeat = message({
  incarnation: integer,
  /** Set if somebody waits for this heartbeat, so that the node passes it on at once. */
  urgent: flag,
  unserved: optional(unservedGroups),
  moreUnserved: flag,
  copyStates: optional(copyStates),
  /** Set if `copyStates` may lack some copies. No mark of a failed copy is cleared then. */
  moreCopyStates: flag,
  freeBytes: optional(integer),
  diskSpace: optional(oneOf(['low', 'full'])),
  /** Set while the broker is checking the records that it found at its start. */
  checking: flag,
  certificate: optional<CertificateMessage>(certificate),
  /** As in `register`. */
  leaseless: flag,
  links: optional<LinksMessage>(links),
  /** The brokers that lead shards of the sender, and whose connections to it have closed or fallen silent. */
  lostLeaders: optional(list(linkTarget.broker)),
  followerWaits: optional(followerWaits),
  /** How long the broker's process was paused, if that has cost it its lease, ms. */
  stalledMs: optional(integer),
  requests: optional<RequestCountsMessage>(requestCounts),
  keyLoads: optional(list<KeyLoadsMessage>(keyLoads)),
  storeCheck: optional<StoreCheckMessage>(storeCheck),
  alarms: optional<AlarmsMessage>(alarms),
  unsaved: optional<UnsavedMessage>(unsaved),
});
