import {
  DISK_HEALTHS,
  MAX_LOAD,
  MAX_SIZE_BYTES,
  registrationFields,
  REPORTED_CAUSES,
  type BrokerRegistration,
  type DiskHealth,
} from '../../../placement/model/index.ts';
import { parseShard, quote } from '../../command/index.ts';
import type { HeartbeatParams, InventoryParams, ParamsOf, ShardReportParams } from '../../node/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { checkLengths } from '../../platform/encoding/lengths.ts';
import { printable } from '../../platform/text/printable.ts';
import { withoutSecrets } from '../../platform/text/secrets.ts';
import {
  MAX_ERROR_CHARS,
  MAX_KEPT_SHARDS,
  MAX_LINKS,
  MAX_UNSERVED_GROUPS,
  MAX_UNSERVED_SHARDS,
  MAX_WATCHED_RESOURCES,
  type CopyReportMessage,
  type DiscardMessage,
  type HistoryPosition,
  type InventoryResource,
  type KeptMessage,
  type KeyLoadsMessage,
  type LoadReportMessage,
  type UnservedMessage,
  MAX_FAILED_HOPS,
} from '../../protocol/index.ts';
import { STAMP_PATTERN } from '../../state/index.ts';

/** One request, with every field checked. */
export type BrokerRequest =
  | {
      readonly type: 'register';
      /** The cluster that the broker expects, or `null` if it accepts any. */
      readonly clusterId: string | null;
      readonly incarnation: number | null;
      readonly lineage?: number;
      readonly seen?: HistoryPosition;
      readonly hasRecords?: boolean;
      readonly inventoryFor?: number;
      readonly highestEpoch?: number;
      readonly nonExclusive?: true;
      readonly revivable?: true;
      readonly trials?: true;
      readonly process?: string;
      readonly predecessor?: string;
      readonly broker: BrokerRegistration;
    }
  | { readonly type: 'lastStart'; readonly broker: string; readonly storeId: string }
  | ({ readonly type: 'inventory' } & InventoryParams)
  | ({ readonly type: 'replaced' } & ParamsOf<'broker.replaced'>)
  | ({ readonly type: 'heartbeat' } & Omit<HeartbeatParams, 'broker' | 'session'>)
  | {
      readonly type: 'watch';
      readonly fromRevision: number | null;
      readonly stamp?: string;
      readonly broker: string | null;
      readonly resources?: readonly string[];
      readonly otherBrokers?: false;
      readonly runs?: true;
    }
  | { readonly type: 'unwatch'; readonly watchId: number }
  | {
      readonly type: 'report';
      readonly incarnation: number;
      readonly shards: readonly ShardReportParams[];
      readonly disk?: DiskHealth;
      readonly copies?: readonly CopyReportMessage[];
      readonly loads?: readonly LoadReportMessage[];
      readonly discards?: readonly DiscardMessage[];
      readonly kept?: KeptMessage;
      readonly prepared?: readonly { readonly shard: string; readonly generation: number }[];
    }
  | {
      readonly type: 'confirm';
      readonly incarnation: number;
      readonly shards: readonly { readonly shard: string; readonly generation: number }[];
    }
  | {
      readonly type: 'resolve';
      readonly resource: string;
      readonly shard: number | null;
      readonly key: string | null;
      readonly linearizable: boolean;
    }
  | {
      readonly type: 'leave';
      readonly incarnation: number;
      readonly drain: boolean;
      readonly leaseEnded?: boolean;
    }
  | { readonly type: 'dying'; readonly incarnation: number; readonly error: string }
  | {
      readonly type: 'shutdown';
      readonly incarnation: number;
      readonly step: 'stopping' | 'stopped';
      readonly timeoutMs: number | null;
    };

type Fields = Readonly<Record<string, unknown>>;

/** A frame without a valid id or type. The connection is closed with 4002. */
export class ProtocolFault extends Error {}

/** Returns the id, type and fields of a decoded frame. Throws `ProtocolFault`. */
export function readEnvelope(message: unknown): { id: number; type: string; fields: Fields } {
  if (!isMap(message)) throw new ProtocolFault('a request must be a map');
  const { id, type } = message;
  if (!Number.isSafeInteger(id) || typeof id !== 'number')
    throw new ProtocolFault('a request must have an integer id');
  if (typeof type !== 'string') throw new ProtocolFault('a request must have a type');
  return { id, type, fields: message };
}

/**
 * Reads the fields of a request and ignores unknown ones.
 *
 * @throws `invalid_argument`, naming the field, `limit_exceeded` or `unknown_method`.
 */
export function readRequest(type: string, f: Fields): BrokerRequest {
  checkLengths(f, 'the request');
  switch (type) {
    case 'register':
      return readRegister(f);
    case 'lastStart':
      return { type, broker: string(f, 'broker'), storeId: string(f, 'storeId') };
    case 'inventory':
      return readInventory(f);
    case 'replaced':
      return readReplaced(f);
    case 'heartbeat':
      return readHeartbeat(f);
    case 'watch': {
      const filter = optional(f, 'filter', map);
      return {
        type,
        fromRevision: optional(f, 'fromRevision', integer),
        ...readStamp(f),
        broker: filter === null ? null : optional(filter, 'broker', string),
        ...(filter !== null && readResources(filter)),
        ...(filter !== null &&
          optional(filter, 'otherBrokers', boolean) === false && { otherBrokers: false }),
        ...(filter !== null && optional(filter, 'runs', boolean) === true && { runs: true }),
      };
    }
    case 'unwatch':
      return { type, watchId: integer(f, 'watchId') };
    case 'report': {
      const disk = optional(f, 'disk', () => oneOf(f, 'disk', DISK_HEALTHS));
      const copies = optional(f, 'copies', shards);
      const loads = optional(f, 'loads', shards);
      const discards = optional(f, 'discards', shards);
      const kept = optional(f, 'kept', map);
      const prepared = optional(f, 'prepared', shards);
      return {
        type,
        incarnation: integer(f, 'incarnation'),
        shards: shards(f).map(readShardReport),
        ...(disk && { disk }),
        ...(copies && { copies: copies.map(readCopy) }),
        ...(loads && { loads: loads.map(readLoad) }),
        ...(discards && { discards: discards.map(readDiscard) }),
        ...(kept && { kept: readKept(kept) }),
        ...(prepared && { prepared: prepared.map(readShard) }),
      };
    }
    case 'confirm':
      return { type, incarnation: integer(f, 'incarnation'), shards: shards(f).map(readShard) };
    case 'resolve':
      return readResolve(f);
    case 'leave':
      return readLeave(f);
    case 'dying':
      return { type, incarnation: integer(f, 'incarnation'), error: readError(f) ?? '' };
    case 'shutdown':
      return {
        type,
        incarnation: integer(f, 'incarnation'),
        step: oneOf(f, 'step', ['stopping', 'stopped']),
        timeoutMs: optional(f, 'timeoutMs', integer),
      };
    default:
      throw new EvenkeelError(
        'unknown_method',
        `the request type ${JSON.stringify(type.slice(0, 80))} is not known to this node`,
      );
  }
}

function readRegister(f: Fields): BrokerRequest {
  const lineage = optional(f, 'lineage', integer);
  const seen = optional(f, 'seen', map);
  const hasRecords = optional(f, 'hasRecords', boolean);
  const inventoryFor = optional(f, 'inventoryFor', integer);
  const highestEpoch = optional(f, 'highestEpoch', integer);
  return {
    type: 'register',
    clusterId: optional(f, 'clusterId', string),
    incarnation: optional(f, 'incarnation', integer),
    ...(lineage !== null && { lineage }),
    ...(seen !== null && { seen: { revision: integer(seen, 'revision'), ...readStamp(seen) } }),
    ...(hasRecords !== null && { hasRecords }),
    ...(inventoryFor !== null && { inventoryFor }),
    ...(highestEpoch !== null && { highestEpoch }),
    ...(optional(f, 'nonExclusive', boolean) === true && { nonExclusive: true }),
    ...readProcessToken(f, 'process'),
    ...readProcessToken(f, 'predecessor'),
    ...(optional(f, 'revivable', boolean) === true && { revivable: true }),
    ...(optional(f, 'trials', boolean) === true && { trials: true }),
    ...(optional(f, 'leaseless', boolean) === true && { leaseless: true }),
    broker: readBroker(map(f, 'broker')),
  };
}

function readReplaced(f: Fields): BrokerRequest {
  const copies = shards(f, 'copies').map(readDiscard);
  if (!copies.every(({ shard }) => isShardId(shard))) throw invalid('copies', 'a list with ids of shards');
  return { type: 'replaced', broker: string(f, 'broker'), storeId: string(f, 'storeId'), copies };
}

function readInventory(f: Fields): BrokerRequest {
  const { brokers } = f;
  if (!Array.isArray(brokers) || !brokers.every((id) => typeof id === 'string'))
    throw invalid('brokers', 'a list of broker ids');
  return {
    type: 'inventory',
    broker: string(f, 'broker'),
    storeId: string(f, 'storeId'),
    lineage: optional(f, 'lineage', integer),
    brokers,
    resources: shards(f, 'resources').map(readInventoryResource),
    copies: shards(f, 'copies').map((copy) => ({
      shard: string(copy, 'shard'),
      resourceRevision: integer(copy, 'resourceRevision'),
      lastEpoch: integer(copy, 'lastEpoch'),
    })),
  };
}

function readInventoryResource(f: Fields): InventoryResource {
  const name = optional(f, 'name', string);
  const minInSync = optional(f, 'minInSync', integer);
  return {
    id: string(f, 'id'),
    resourceRevision: integer(f, 'resourceRevision'),
    shards: integer(f, 'shards'),
    replicationFactor: integer(f, 'replicationFactor'),
    ...(name !== null && { name }),
    ...(minInSync !== null && { minInSync }),
    ...(optional(f, 'exclusive', boolean) === false && { exclusive: false }),
  };
}

function readHeartbeat(f: Fields): BrokerRequest {
  const freeBytes = optional(f, 'freeBytes', integer);
  const diskSpace = optional(f, 'diskSpace', (fields, key) => oneOf(fields, key, ['low', 'full']));
  const stalledMs = optional(f, 'stalledMs', integer);
  return {
    type: 'heartbeat',
    incarnation: integer(f, 'incarnation'),
    ...readUnserved(f),
    ...readRequestCounts(f),
    ...readKeyLoads(f),
    ...readStoreCheck(f),
    ...readAlarms(f),
    ...readUnsaved(f),
    ...(freeBytes !== null && { freeBytes }),
    ...(diskSpace !== null && { diskSpace }),
    ...(optional(f, 'checking', boolean) === true && { checking: true }),
    ...readCertificate(f),
    ...readLinks(f),
    ...(optional(f, 'leaseless', boolean) === true && { leaseless: true }),
    ...(stalledMs !== null && { stalledMs }),
  };
}

function readLinks(f: Fields): Pick<HeartbeatParams, 'links'> {
  const links = optional(f, 'links', map);
  if (links === null) return {};
  // Long lists are cut and not refused, since a refused heartbeat would cost the lease.
  const listed = (key: string): Fields[] => (optional(links, key, shards) ?? []).slice(0, MAX_LINKS);
  const target = (link: Fields): { broker: string; incarnation: number } => ({
    broker: string(link, 'broker').slice(0, MAX_ERROR_CHARS),
    incarnation: integer(link, 'incarnation'),
  });
  const failing = listed('failing').map((link) => ({
    ...target(link),
    address: readError(link, 'address') ?? '',
    reason: readError(link, 'reason') ?? '',
    forMs: integer(link, 'forMs'),
  }));
  const reached = listed('reached').map(target);
  return { links: { ...(failing.length > 0 && { failing }), ...(reached.length > 0 && { reached }) } };
}

/** The latest time that a `Date` can represent, in ms since 1970. */
const LAST_DATE_MS = 8.64e15;

function readCertificate(f: Fields): Pick<HeartbeatParams, 'certificate'> {
  const certificate = optional(f, 'certificate', map);
  if (certificate === null) return {};
  // A long text is cut and not refused, since a refused heartbeat would cost the lease.
  const problem = readError(certificate, 'problem');
  return {
    certificate: {
      expiresAtMs: Math.min(integer(certificate, 'expiresAtMs'), LAST_DATE_MS),
      ...(problem && { problem }),
    },
  };
}

function readError(f: Fields, key = 'error'): string | undefined {
  const error = optional(f, key, string)?.slice(0, MAX_ERROR_CHARS);
  return error && printable(withoutSecrets(error));
}

function readProcessToken(f: Fields, key: 'process' | 'predecessor'): Record<string, string> {
  const token = optional(f, key, string);
  if (token !== null && !/^[\w-]{16,64}$/.test(token)) throw invalid(key, '16 to 64 letters, digits, _ or -');
  return token === null ? {} : { [key]: token };
}

function readUnserved(f: Fields): Pick<HeartbeatParams, 'unserved' | 'moreUnserved'> {
  const groups = optional(f, 'unserved', shards);
  if (groups === null) return {};
  const count = groups.reduce((sum, group) => sum + Object.keys(map(group, 'shards')).length, 0);
  if (groups.length > MAX_UNSERVED_GROUPS || count > MAX_UNSERVED_SHARDS)
    throw invalid(
      'unserved',
      `at most ${MAX_UNSERVED_GROUPS} groups with ${MAX_UNSERVED_SHARDS} shards in all`,
    );
  const unserved = groups.map((group): UnservedMessage => {
    const times = map(group, 'shards');
    for (const id of Object.keys(times)) {
      if (!isShardId(id)) throw invalid('unserved.shards', 'a map from ids of shards to times');
      integer(times, id);
    }
    const error = readError(group);
    return {
      cause: oneOf(group, 'cause', REPORTED_CAUSES),
      ...(error !== undefined && { error }),
      shards: times as UnservedMessage['shards'],
    };
  });
  return { unserved, ...(optional(f, 'moreUnserved', boolean) === true && { moreUnserved: true }) };
}

function readRequestCounts(f: Fields): Pick<HeartbeatParams, 'requests'> {
  const counts = optional(f, 'requests', map);
  if (counts === null) return {};
  const hops = optional(counts, 'failedHops', shards) ?? [];
  if (hops.length > MAX_FAILED_HOPS)
    throw invalid('requests.failedHops', `at most ${MAX_FAILED_HOPS} workers`);
  const failedHops = hops.map((hop) => ({ to: string(hop, 'to'), count: integer(hop, 'count') }));
  return {
    requests: {
      ended: integer(counts, 'ended'),
      failed: integer(counts, 'failed'),
      receivedHops: integer(counts, 'receivedHops'),
      ...(optional(counts, 'neverReached', boolean) === true && { neverReached: true }),
      ...(failedHops.length > 0 && { failedHops }),
    },
  };
}

function readKeyLoads(f: Fields): Pick<HeartbeatParams, 'keyLoads'> {
  const resources = optional(f, 'keyLoads', shards);
  if (resources === null) return {};
  const keyLoads = resources.map((each) => {
    const loaded = optional(each, 'loaded', map);
    const failed = optional(each, 'failed', map);
    return {
      resource: string(each, 'resource'),
      ...(loaded && { loaded: { agoMs: integer(loaded, 'agoMs'), tookMs: integer(loaded, 'tookMs') } }),
      ...(failed && { failed: readFailedKeyLoads(failed) }),
    };
  });
  return { keyLoads };
}

function readFailedKeyLoads(f: Fields): NonNullable<KeyLoadsMessage['failed']> {
  const inARow = optional(f, 'inARow', integer);
  const mostKeys = optional(f, 'mostKeys', integer);
  const failsCallers = optional(f, 'failsCallers', boolean);
  return {
    agoMs: integer(f, 'agoMs'),
    firstAgoMs: integer(f, 'firstAgoMs'),
    keys: integer(f, 'keys'),
    shard: integer(f, 'shard'),
    error: readError(f) ?? '',
    ...(inARow !== null && { inARow }),
    ...(mostKeys !== null && { mostKeys }),
    ...(failsCallers !== null && { failsCallers }),
  };
}

function readStoreCheck(f: Fields): Pick<HeartbeatParams, 'storeCheck'> {
  const check = optional(f, 'storeCheck', map);
  if (check === null) return {};
  const error = readError(check);
  const hasValues = optional(check, 'hasValues', boolean);
  return { storeCheck: { ...(error !== undefined && { error }), ...(hasValues === true && { hasValues }) } };
}

function readAlarms(f: Fields): Pick<HeartbeatParams, 'alarms'> {
  const alarms = optional(f, 'alarms', map);
  if (alarms === null) return {};
  const failing = optional(alarms, 'failing', map);
  const late = optional(alarms, 'late', map);
  const keyOf = (fields: Fields): string => readError(fields, 'key') ?? '';
  return {
    alarms: {
      ...(failing && {
        failing: { count: integer(failing, 'count'), key: keyOf(failing), error: readError(failing) ?? '' },
      }),
      ...(late && { late: { forMs: integer(late, 'forMs'), key: keyOf(late) } }),
    },
  };
}

function readUnsaved(f: Fields): Pick<HeartbeatParams, 'unsaved'> {
  const unsaved = optional(f, 'unsaved', map);
  if (unsaved === null) return {};
  const idsIn = (key: string): string[] => {
    const ids = unsaved[key];
    if (Array.isArray(ids) && ids.length <= MAX_UNSERVED_SHARDS && ids.every(isShardId))
      return ids as string[];
    throw invalid(`unsaved.${key}`, `a list of at most ${MAX_UNSERVED_SHARDS} ids of shards`);
  };
  const error = readError(unsaved);
  const key = readError(unsaved, 'key');
  return {
    unsaved: {
      saving: idsIn('saving'),
      stuck: idsIn('stuck'),
      stuckKeys: integer(unsaved, 'stuckKeys'),
      ...(error && { error }),
      ...(key && { key }),
      ...(optional(unsaved, 'isUnproven', boolean) === true && { isUnproven: true }),
      ...((unsaved['later'] ?? null) !== null && { later: idsIn('later') }),
    },
  };
}

function isShardId(id: unknown): boolean {
  return typeof id === 'string' && parseShard(id.replace(/@\d{1,9}\//, '/')) !== null;
}

function readCopy(f: Fields): CopyReportMessage {
  const lastEpoch = optional(f, 'lastEpoch', integer);
  return {
    ...readShard(f),
    end: integer(f, 'end'),
    ...(lastEpoch !== null && { lastEpoch }),
    ...(optional(f, 'setAside', boolean) === true && { setAside: true }),
  };
}

function readDiscard(f: Fields): DiscardMessage {
  return {
    shard: string(f, 'shard'),
    resourceRevision: integer(f, 'resourceRevision'),
    lastEpoch: integer(f, 'lastEpoch'),
    end: integer(f, 'end'),
    ...(optional(f, 'cut', boolean) === true && { cut: true }),
    ...(optional(f, 'unleased', boolean) === true && { unleased: true }),
  };
}

function readKept(f: Fields): KeptMessage {
  const ids = f['shards'];
  if (!Array.isArray(ids) || ids.length > MAX_KEPT_SHARDS || !ids.every(isShardId))
    throw invalid('kept.shards', `a list of at most ${MAX_KEPT_SHARDS} ids of shards`);
  return {
    copies: integer(f, 'copies'),
    records: integer(f, 'records'),
    shards: ids,
    ...(optional(f, 'unlisted', boolean) === true && { unlisted: true }),
  };
}

function readLoad(f: Fields): LoadReportMessage {
  const { load = null, sizeBytes = null } = f;
  const report: { shard: string; load?: number; sizeBytes?: number } = { shard: string(f, 'shard') };
  if (isUpTo(load, MAX_LOAD)) report.load = load;
  else if (load !== null) throw invalid(`the load of ${quote(report.shard)}`, 'a number from 0 to 10^12');
  if (isUpTo(sizeBytes, MAX_SIZE_BYTES) && Number.isInteger(sizeBytes)) report.sizeBytes = sizeBytes;
  else if (sizeBytes !== null)
    throw invalid(`the sizeBytes of ${quote(report.shard)}`, 'an integer from 0 to 10^15');
  return report;
}

function isUpTo(value: unknown, max: number): value is number {
  return typeof value === 'number' && value >= 0 && value <= max;
}

function readResources({ resources = null }: Fields): { resources?: readonly string[] } {
  if (resources === null) return {};
  const isList = Array.isArray(resources) && resources.every((key) => typeof key === 'string');
  if (isList && resources.length <= MAX_WATCHED_RESOURCES) return { resources };
  throw invalid('resources', `a list of at most ${MAX_WATCHED_RESOURCES} keys, such as stream:orders`);
}

function readStamp(f: Fields): { stamp?: string } {
  const stamp = optional(f, 'stamp', string);
  if (stamp === null) return {};
  if (!STAMP_PATTERN.test(stamp)) throw invalid('stamp', 'the stamp of a push, unchanged');
  return { stamp };
}

const READERS = { boolean, id: string, text: string, integer, counter: integer, map: strings };

/** Checks only types; the command checks names and limits. A field that is missing or `null` gets its default. */
function readBroker(f: Fields): BrokerRegistration {
  const fields = Object.entries(registrationFields).map(([key, field]) => {
    const isGiven = f[key] !== undefined && f[key] !== null;
    return [key, isGiven || !('default' in field) ? READERS[field.type](f, key) : field.default];
  });
  return Object.fromEntries(fields) as BrokerRegistration;
}

function readShardReport(f: Fields): ShardReportParams {
  const inSync = f['inSync'];
  if (inSync !== undefined && (!Array.isArray(inSync) || !inSync.every((id) => typeof id === 'string'))) {
    throw invalid('inSync', 'a list of broker ids');
  }
  const followers = map(f, 'followers');
  for (const id of Object.keys(followers)) integer(followers, id);
  const failing = optional(f, 'failing', boolean);
  const { shard, generation } = readShard(f);
  return {
    shard,
    generation,
    inSync: inSync ?? null,
    leaderOffset: integer(f, 'leaderOffset'),
    followers: followers as Readonly<Record<string, number>>,
    drained: optional(f, 'drained', boolean) ?? false,
    ...(optional(f, 'release', boolean) === true && { release: true }),
    ...(failing !== null && { failing }),
  };
}

function readShard(f: Fields): { shard: string; generation: number } {
  return { shard: string(f, 'shard'), generation: integer(f, 'generation') };
}

function readLeave(f: Fields): BrokerRequest {
  const drain = optional(f, 'drain', boolean) ?? false;
  const leaseEnded = optional(f, 'leaseEnded', boolean) ?? false;
  if (drain && leaseEnded) throw invalid('leaseEnded', 'false with drain: a draining broker still serves');
  return { type: 'leave', incarnation: integer(f, 'incarnation'), drain, ...(leaseEnded && { leaseEnded }) };
}

function readResolve(f: Fields): BrokerRequest {
  const shard = optional(f, 'shard', integer);
  const key = optional(f, 'key', string);
  if ((shard === null) === (key === null)) {
    throw new EvenkeelError('invalid_argument', 'resolve takes either a shard or a key');
  }
  const consistency = f['consistency'];
  if (consistency !== undefined && consistency !== 'local' && consistency !== 'linearizable') {
    throw invalid('consistency', '"local" or "linearizable"');
  }
  return {
    type: 'resolve',
    resource: string(f, 'resource'),
    shard,
    key,
    linearizable: consistency === 'linearizable',
  };
}

function shards(f: Fields, key = 'shards'): Fields[] {
  const list = f[key];
  if (!Array.isArray(list)) throw invalid(key, 'a list');
  return list.map((item, i) => {
    if (!isMap(item)) throw invalid(`${key}[${i}]`, 'a map');
    return item;
  });
}

function string(f: Fields, key: string): string {
  const value = f[key];
  if (typeof value !== 'string') throw invalid(key, 'a string');
  return value;
}

function integer(f: Fields, key: string): number {
  const value = f[key];
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) {
    throw invalid(key, 'an integer from 0 to 2^53 - 1');
  }
  return value;
}

function boolean(f: Fields, key: string): boolean {
  const value = f[key];
  if (typeof value !== 'boolean') throw invalid(key, 'true or false');
  return value;
}

function oneOf<const T extends string>(f: Fields, key: string, allowed: readonly T[]): T {
  const value = allowed.find((each) => each === f[key]);
  if (value === undefined) throw invalid(key, `one of ${allowed.join(', ')}`);
  return value;
}

function map(f: Fields, key: string): Fields {
  const value = f[key];
  if (!isMap(value)) throw invalid(key, 'a map');
  return value;
}

function strings(f: Fields, key: string): Readonly<Record<string, string>> {
  const value = map(f, key);
  for (const name of Object.keys(value)) {
    if (name === '__proto__') throw invalid(key, 'a map without the name __proto__');
    string(value, name);
  }
  return value as Readonly<Record<string, string>>;
}

/** Returns `null` if the field is missing or `null`. */
function optional<T>(f: Fields, key: string, read: (f: Fields, key: string) => T): T | null {
  return f[key] === undefined || f[key] === null ? null : read(f, key);
}

function isMap(value: unknown): value is Fields {
  return (
    typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array)
  );
}

function invalid(key: string, what: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', `${key} must be ${what}`);
}
