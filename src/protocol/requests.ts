// The requests of brokers (docs/spec/protocol.md). A node checks each request with these schemas. The client takes
// only the types from here, so it does not load zod.
import * as z from 'zod';
import {
  DISK_HEALTHS,
  MAX_LOAD,
  MAX_SIZE_BYTES,
  registrationFields,
  type BrokerRegistration,
} from '../../placement/model/index.ts';
import { utf8Bytes } from '../platform/text/byte-sizes.ts';
import { quote } from '../platform/text/printable.ts';
import {
  boolean,
  flag,
  integer,
  integerMap,
  isShardId,
  isString,
  list,
  message,
  offSwitch,
  oneOf,
  optional,
  remark,
  rule,
  string,
  stringMap,
  texts,
  withDefault,
} from './fields.ts';
import { heartbeat } from './heartbeat.ts';
import { MAX_COPY_ADDRESS_BYTES, MAX_KEPT_SHARDS, MAX_WATCHED_RESOURCES, STAMP_PATTERN } from './limits.ts';

const brokerIds = texts(isString, 'broker ids');
const shardGeneration = { shard: string, generation: integer };
const stamp = optional(string.regex(STAMP_PATTERN, 'must be the stamp of a push, unchanged'));
const processToken = optional(string.regex(/^[\w-]{16,64}$/, 'must be 16 to 64 letters, digits, _ or -'));

const position = message({
  revision: integer,
  /** An opaque text that tells this revision from one with the same number in a restored or another cluster. */
  stamp,
});
/** A point in the history of a cluster. */
export interface HistoryPosition extends z.output<typeof position> {}

const FIELD_TYPES = { boolean, id: string, text: string, integer, counter: integer, map: stringMap };

/** Checks only types. The command checks names and limits. */
const registration = message(
  Object.fromEntries(
    Object.entries(registrationFields).map(([key, field]) => {
      const schema: z.ZodType = FIELD_TYPES[field.type];
      return [key, 'default' in field ? withDefault(schema, field.default) : schema];
    }),
  ),
) as z.ZodType as z.ZodType<BrokerRegistration>;

const register = message({
  broker: registration,
  /** The cluster that the broker expects, or `null` if it accepts any. */
  clusterId: withDefault(string, null),
  /** The incarnation to resume, or `null` for a new registration. */
  incarnation: withDefault(integer, null),
  /** The lineage of the cluster that the broker last registered with. */
  lineage: optional(integer),
  /** The newest position that the broker has seen in that lineage. */
  seen: optional<HistoryPosition>(position),
  /** Whether the broker's store has records. It is absent if the broker does not say. */
  hasRecords: optional(boolean),
  /** The lineage of the restored cluster to which the broker has just sent its whole inventory. */
  inventoryFor: optional(integer),
  /** The highest epoch that this process has seen. */
  highestEpoch: optional(integer),
  /** The broker understands `exclusive: false`. */
  nonExclusive: flag,
  /** The broker confirms its epoch with the copies in sync before it answers a read. */
  confirmsReads: flag,
  /** The worker understands `leaseFromRevision`, so it may resume a registration that was declared down. */
  revivable: flag,
  /** The worker reports when a shard works while its own row has `untried`. */
  trials: flag,
  /** No heartbeat of the broker has been answered for a whole lease, and no rows of its watch have arrived. */
  leaseless: flag,
  /** The token of this process. `predecessor` is that of a dead process whose lock this one has taken. */
  process: processToken,
  predecessor: processToken,
});

const inventoryResource = message({
  /** The key in the ids of its shards, such as `stream:orders`. */
  id: string,
  /** The resource's present key. It is absent if that equals the id, or the broker does not know it. */
  name: optional(string),
  resourceRevision: integer,
  shards: integer,
  replicationFactor: integer,
  minInSync: optional(integer),
  exclusive: offSwitch,
});
/** What a broker knows about one creation of a resource. The counts are lower bounds, from the shards that it has. */
export interface InventoryResource extends z.output<typeof inventoryResource> {}

const inventory = message({
  broker: string,
  storeId: string,
  lineage: withDefault(integer, null),
  /** The brokers that this broker knew, except those that had left and had no copy in sync. */
  brokers: brokerIds,
  resources: list<InventoryResource>(inventoryResource),
  /** The broker's copies. `lastEpoch` is 0 for an empty copy. */
  copies: list(message({ shard: string, resourceRevision: integer, lastEpoch: integer })),
});
/** What a broker has from before a restore of its cluster. */
export interface Inventory extends Pick<z.output<typeof inventory>, 'brokers' | 'resources' | 'copies'> {}

const shardReport = message({
  ...shardGeneration,
  /** The new in-sync set, or `null` if it is unchanged. */
  inSync: withDefault(brokerIds, null),
  /** The copies outside the set that may count as lapsed, because nothing is known against their logs. */
  lapsed: optional(brokerIds),
  leaderOffset: integer,
  /** The end of each follower's log, keyed by broker. */
  followers: integerMap,
  drained: withDefault(boolean, false),
  /** Set if the leader cannot serve this ephemeral shard, and asks that it be moved. */
  release: flag,
  /** Whether the handler of this ephemeral shard keeps failing, or works. Such a report changes nothing else. */
  failing: optional(boolean),
});
/** One shard in a `report`, as a broker sends it. */
export interface ShardReportMessage extends Omit<z.output<typeof shardReport>, 'inSync' | 'drained'> {
  readonly inSync?: readonly string[];
  readonly drained?: true;
}

const copyReport = message({
  ...shardGeneration,
  /** The offset after the copy's last record. */
  end: integer,
  /** The epoch of the copy's last record. A restored cluster compares copies by it. */
  lastEpoch: optional(integer),
  /** Set if the copy is empty, but the broker has set an earlier one aside. */
  setAside: flag,
});
/** A broker's report on its own copy of a shard that no in-sync copy serves. */
export interface CopyReportMessage extends z.output<typeof copyReport> {}

const discard = message({
  shard: string,
  resourceRevision: integer,
  /** The epoch of the copy's last record. `end` is the offset after that record. */
  lastEpoch: integer,
  end: integer,
  /**
   * Set if the leader's log lacks some of the copy's records. If absent, the broker is to drop the copy, and
   * has not compared the logs.
   */
  cut: flag,
  /** Set if the broker has lately appended to the copy without a lease, and so perhaps after its resource was deleted. */
  unleased: flag,
});
/** A copy that a broker is about to cut or drop, in a `report`. The answer says whether the broker must keep it aside. */
export interface DiscardMessage extends z.output<typeof discard> {}

const kept = message({
  copies: integer,
  records: integer,
  /** The ids of the first few of those shards. */
  shards: texts(isShardId, 'ids of shards', MAX_KEPT_SHARDS),
  /** Set if the broker's storage does not say whether it still has those copies. */
  unlisted: optional<boolean | null>(boolean.transform((value) => value || null)),
});
/** The copies that a broker keeps aside, in a `report`. Health lists them until the broker reports none. */
export interface KeptMessage extends z.output<typeof kept> {}

/** The error about a measured number names the shard, so `loadReport` checks the number. */
const measured = optional(z.custom<number>());

const loadReport = message({
  shard: string,
  /** The mean rate since the last report, in one unit for the whole cluster: 0 to 10^12. */
  load: measured,
  /** The size of the leader's copy: a whole number from 0 to 10^15. */
  sizeBytes: measured,
}).check(({ value: { shard, load = 0, sizeBytes = 0 }, issues }) => {
  const refuse = (field: string, what: string): void => {
    const problem = `the ${field} of ${quote(shard)} must be ${what}`;
    issues.push({ code: 'custom', input: shard, message: problem });
  };
  if (!isUpTo(load, MAX_LOAD)) refuse('load', 'a number from 0 to 10^12');
  else if (!isUpTo(sizeBytes, MAX_SIZE_BYTES) || !Number.isInteger(sizeBytes))
    refuse('sizeBytes', 'an integer from 0 to 10^15');
});
/** The traffic and size of a shard, in a `report` of its leader. */
export interface LoadReportMessage extends z.output<typeof loadReport> {}

function isUpTo(value: unknown, max: number): boolean {
  return typeof value === 'number' && value >= 0 && value <= max;
}

const copyAddress = message({
  /** The shard's id. */
  shard: string,
  address: string.refine(
    (text) => text !== '' && utf8Bytes(text) <= MAX_COPY_ADDRESS_BYTES && !/[\p{Cc}\p{Cs}]/u.test(text),
    rule(`must be 1 to ${MAX_COPY_ADDRESS_BYTES} bytes without control characters`),
  ),
  /** Where the copy's log ended when this process opened it. Its followers see from that whether it has gone back in time. */
  opened: optional(message({ lastEpoch: integer, end: integer })),
});
/** Where a broker's own copy of a shard is reached, in a `report`. */
export interface CopyAddressMessage extends z.output<typeof copyAddress> {}

const resourceKeys = texts(isString, 'keys, such as stream:orders', MAX_WATCHED_RESOURCES);

const watchFilter = message({
  broker: withDefault(string, null),
  resources: optional(resourceKeys),
  otherBrokers: offSwitch,
  ownBrokers: flag,
  runs: flag,
});

/** The fields of each request, by its type. */
export const REQUESTS = {
  register,
  lastStart: message({ broker: string, storeId: string }),
  inventory,
  replaced: message({
    broker: string,
    storeId: string,
    copies: list<DiscardMessage>(discard).refine(
      (copies) => copies.every(({ shard }) => isShardId(shard)),
      rule('must be a list with ids of shards'),
    ),
  }),
  heartbeat,
  watch: message({
    fromRevision: withDefault(integer, null),
    stamp,
    filter: optional(watchFilter),
  }).transform(({ filter, ...start }) => ({ ...start, broker: null, ...filter })),
  extendWatch: message({ watchId: integer, resources: resourceKeys }),
  unwatch: message({ watchId: integer }),
  report: message({
    incarnation: integer,
    shards: list(shardReport),
    disk: optional(oneOf(DISK_HEALTHS)),
    copies: optional(list<CopyReportMessage>(copyReport)),
    loads: optional(list<LoadReportMessage>(loadReport)),
    discards: optional(list<DiscardMessage>(discard)),
    kept: optional<KeptMessage>(kept),
    addresses: optional(list<CopyAddressMessage>(copyAddress)),
    prepared: optional(list(message(shardGeneration))),
    work: optional(list(message({ ...shardGeneration, isIdle: boolean }))),
  }),
  confirm: message({ incarnation: integer, shards: list(message(shardGeneration)) }),
  resolve: message({
    resource: string,
    shard: withDefault(integer, null),
    key: withDefault(string, null),
    consistency: optional(oneOf(['local', 'linearizable'])),
  })
    .refine(({ shard, key }) => (shard === null) !== (key === null), 'resolve takes either a shard or a key')
    .transform(({ consistency, ...target }) => ({ ...target, linearizable: consistency === 'linearizable' })),
  leave: message({ incarnation: integer, drain: withDefault(boolean, false), leaseEnded: flag }).refine(
    ({ drain, leaseEnded }) => !(drain && leaseEnded),
    rule('must be false with drain: a draining broker still serves', 'leaseEnded'),
  ),
  dying: message({ incarnation: integer, error: withDefault(remark, '') }),
  shutdown: message({
    incarnation: integer,
    step: oneOf(['stopping', 'stopped']),
    /** How much time the broker has left for its hand-over, ms. */
    timeoutMs: withDefault(integer, null),
  }),
};

/** The fields of a request as a node has read them, with their defaults. */
export type RequestFields<Type extends keyof typeof REQUESTS> = z.output<(typeof REQUESTS)[Type]>;
