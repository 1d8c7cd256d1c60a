import type { Assignment, Broker, BrokerRegistration, Lifecycle } from '../../placement/model/index.ts';
import type { ErrorCode } from '../errors.ts';
import { decodeFrame, encodeFrame } from '../platform/encoding/msgpack.ts';
import { parseStrictJson } from '../platform/encoding/strict-json.ts';
import type { KeptMessage } from './requests.ts';

/** The path of the protocol on every node, and its two encodings (docs/spec/protocol.md). */
export const BROKER_PATH = '/broker';
export const JSON_SUBPROTOCOL = 'evenkeel.broker.v1+json';
export const MSGPACK_SUBPROTOCOL = 'evenkeel.broker.v1+msgpack';

/** The largest frame a node accepts. */
export const MAX_BROKER_REQUEST_BYTES = 1024 * 1024;
/** The largest frame a node sends: a chunk of 1,000 rows in which every string has its maximum length. */
export const MAX_BROKER_PUSH_BYTES = 16 * 1024 * 1024;

/** In `filter.resources` of a watch, this stands for every resource. */
export const ALL_RESOURCES = '*';
/** The name under which a worker registers its address. */
export const SERVICE_ADDRESS = 'service';

/** A resource as a watch with `filter.resources` sees it. */
export interface WatchedResource {
  /** Such as `stream:orders`. */
  readonly key: string;
  readonly shards: number;
}

/** A broker as watchers see it: the fields of the cluster file, and how to reach it. */
export interface WatchedBroker extends Broker {
  readonly addresses: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly storeId: string | null;
  /** The copies that the broker keeps aside, as it last reported them. */
  readonly kept?: KeptMessage;
}

/**
 * An assignment as watchers see it: the fields of the cluster file, and the creation of the resource it
 * belongs to.
 */
export interface WatchedAssignment extends Omit<Assignment, 'load' | 'sizeBytes'> {
  /** The id of the shard, which no rename changes. Store its records under it, and use it in reports. */
  readonly shard: string;
  /** What clients and operators call the shard, if a rename has made that differ from its id. */
  readonly name?: string;
  /**
   * Identifies the creation of the resource, and changes if the resource is deleted and created again. It is
   * `null` if the resource was deleted, and this row is about to be.
   */
  readonly resourceRevision: number | null;
  /** The fewest copies in `inSync` with which the leader accepts appends. It is absent if that is 1. */
  readonly minInSync?: number;
  /**
   * Set if the resource is not exclusive. A broker that understands this serves the shard without a lease,
   * until it learns that it has lost the shard.
   */
  readonly exclusive?: false;
  /** Set if the resource is ephemeral, and is not one for workers. Its leader never resigns for a lack of followers. */
  readonly durable?: false;
  /**
   * Set if an operator has adopted the leader's copy. A leader that has set that copy aside must restore it
   * before it confirms.
   */
  readonly adopted?: true;
  /** Where the leader's log ended when this epoch began, if a restore or an adoption began it. */
  readonly resumedAt?: { readonly lastEpoch: number; readonly end: number };
}

/** A new, changed or removed assignment, broker or resource, as a watch reports it. */
export type WatchedChange =
  | { readonly kind: 'assignment'; readonly assignment: WatchedAssignment }
  | { readonly kind: 'removed'; readonly shard: string }
  | { readonly kind: 'broker'; readonly broker: WatchedBroker }
  | { readonly kind: 'brokerRemoved'; readonly id: string }
  | { readonly kind: 'resource'; readonly resource: WatchedResource }
  | { readonly kind: 'resourceRemoved'; readonly key: string };

/** A run: shards of one resource that one leader serves. A snapshot sends it in place of their rows. */
export interface WatchedRun {
  /** The resource's present key. */
  readonly resource: string;
  /** What the ids of the shards begin with, if a rename has made that differ from `resource`. */
  readonly resourceId?: string;
  readonly leader: string;
  /** The numbers of the shards. */
  readonly shards: readonly number[];
  /** The epoch of each shard, in the same order. */
  readonly epochs: readonly number[];
  readonly exclusive?: false;
}

/** A message from a node to a broker that is not the reply to a request. */
export type BrokerPush =
  | {
      readonly type: 'watch.snapshot';
      readonly watchId: number;
      readonly revision: number;
      readonly stamp?: string;
      readonly assignments: readonly WatchedAssignment[];
      readonly brokers: readonly WatchedBroker[];
      /** Only with `filter.resources`. */
      readonly resources?: readonly WatchedResource[];
      /** Only with `filter.runs`. */
      readonly runs?: readonly WatchedRun[];
      readonly done: boolean;
    }
  | {
      readonly type: 'watch.changes';
      readonly watchId: number;
      readonly revision: number;
      readonly stamp?: string;
      readonly changes: readonly WatchedChange[];
      readonly more?: true;
    }
  | {
      readonly type: 'watch.progress';
      /** For a router: how long the shards of a silent owner wait, if that is longer than by default. */
      readonly failoverMs?: number;
      readonly watchId: number;
      readonly revision: number;
      readonly stamp?: string;
    }
  /** The next snapshot has only these resources, which the watch follows from then on. */
  | { readonly type: 'watch.extended'; readonly watchId: number; readonly resources: readonly string[] }
  | { readonly type: 'watch.resync'; readonly watchId: number };

/** The fields of `register`, as a broker sends them. Fields with a default may be omitted. */
export type Registration = Pick<BrokerRegistration, 'id' | 'addresses'> & Partial<BrokerRegistration>;

/** The result for one shard of a `report` or `confirm`. */
export type ShardResult = 'accepted' | 'stale' | 'not_leader' | 'unknown_shard';

/** The fields of each response, by request. */
export interface BrokerAnswers {
  readonly register: {
    /**
     * Tells this cluster from others with the same id. It is `null` if the cluster has none yet, until its
     * next new registration.
     */
    readonly lineage: number | null;
    readonly incarnation: number;
    readonly heartbeatMs: number;
    readonly leaseMs: number;
    readonly expiryMs: number;
    /** The allowed drift between the broker's wall clock and monotonic clock within a lease. */
    readonly marginMs: number;
    readonly lifecycle: Lifecycle;
    readonly revision: number;
    /** A connected worker of the same resource that has the same address `service`. */
    readonly sharesAddressWith?: string;
  };
  readonly lastStart: { readonly starts: number };
  /** `keep`: the copies that come too late to be compared. The broker sets them aside, and never deletes them. */
  readonly inventory: { readonly keep: readonly string[] };
  /** `keep`: the copies that have records which their shards lack. The process sets them aside before it exits. */
  readonly replaced?: { readonly keep: readonly string[] };
  readonly heartbeat: {
    readonly lifecycle: Lifecycle;
    readonly leaseMs: number;
    /**
     * The interval between heartbeats, ms. It is given while leases are longer than usual, and after a change of the
     * Raft leader. If absent, the interval from `register` applies.
     */
    readonly heartbeatMs?: number;
    /** The margin of this lease, ms. If absent, the margin from `register` applies. */
    readonly marginMs?: number;
    readonly term: number;
    /** How often to report loads and sizes, ms. It is absent if the cluster takes no such reports. */
    readonly loadReportMs?: number;
    /** A `revivable` worker whose lease has ended takes a new one only once its watch has reached this revision. */
    readonly leaseFromRevision?: number;
    /** For a broker that is `checking`: whether an operator waits for that check, in order to stop another broker. */
    readonly checkAwaited?: boolean;
    /** For a broker that sends `links`: the brokers whose addresses it should check. */
    readonly checkLinks?: readonly string[];
    /** For a broker that sends `links`: the brokers that have been unable to reach it for several seconds. */
    readonly cutOff?: readonly string[];
    /** For a worker that counts requests: whether the rollout of its release is halted. */
    readonly halted?: boolean;
    /** Whether the cluster has found that this worker, or its release, cannot load keys. */
    readonly cannotLoad?: boolean;
    /** Whether the rollout of the worker's release is halted because it cannot save keys. */
    readonly cannotSave?: boolean;
    /** The ids of the shards whose unsavable values an operator has given up. */
    readonly discardUnsaved?: readonly string[];
  };
  readonly watch: {
    readonly watchId: number;
    readonly revision: number;
    readonly failoverMs?: number;
    /** Set if the node follows `filter.ownBrokers`. */
    readonly ownBrokers?: true;
  };
  readonly extendWatch: Readonly<Record<string, never>>;
  readonly unwatch: Readonly<Record<string, never>>;
  readonly report: BrokerAnswers['confirm'] & {
    /** The shards of `discards` whose copies the broker must keep aside. */
    readonly keep?: readonly string[];
  };
  readonly confirm: {
    readonly results: readonly {
      readonly shard: string;
      readonly result: ShardResult;
      /** Why the shard was not accepted, for people. It is absent if it was. */
      readonly detail?: string;
      /** For how long an earlier leader of the shard may still have a lease, ms. Only a broker with `confirmsReads` gets it. */
      readonly leasedForMs?: number;
    }[];
  };
  readonly resolve: {
    readonly shard: string;
    /** The shard's id, which is the `shard` of its row in a watch. No rename changes it. */
    readonly shardId: string;
    readonly leader: string;
    readonly addresses: Readonly<Record<string, string>>;
    readonly epoch: number;
    readonly generation: number;
    readonly revision: number;
  };
  readonly leave: { readonly lifecycle: Lifecycle };
  readonly dying?: Readonly<Record<string, never>>;
  readonly shutdown: {
    readonly revision: number;
    /** Only for a worker at the step `stopping`: whether some shard is still to be handed over from or to it. */
    readonly needed?: boolean;
  };
}

/** A broker's usual time limit for its hand-over at a shutdown, ms. It is below the 30 s after which Kubernetes kills a process. */
export const DEFAULT_STOP_MS = 20_000;

export type BrokerRequestType = keyof BrokerAnswers;

export interface BrokerErrorBody {
  readonly code: ErrorCode;
  readonly message: string;
  readonly retriable: boolean;
  readonly data?: Readonly<Record<string, unknown>>;
}

/** Encodes and decodes the frames of one subprotocol. */
export interface BrokerCodec {
  encode(message: object): string | Uint8Array;
  /** @throws if the frame is of the other kind or malformed */
  decode(frame: string | Uint8Array): unknown;
}

const jsonCodec: BrokerCodec = {
  encode: (message) => JSON.stringify(message),
  decode(frame) {
    if (typeof frame !== 'string') throw new Error('a binary frame arrived on a JSON connection');
    return parseStrictJson(frame, 'the frame');
  },
};

const msgpackCodec: BrokerCodec = {
  encode: encodeFrame,
  decode(frame) {
    if (typeof frame === 'string') throw new Error('a text frame arrived on a MessagePack connection');
    return decodeFrame(frame);
  },
};

/** Returns the codec of the subprotocol that both ends agreed on. */
export function brokerCodec(subprotocol: string): BrokerCodec {
  return subprotocol === MSGPACK_SUBPROTOCOL ? msgpackCodec : jsonCodec;
}

/** A link that has failed for this long is logged and shown, ms. A broker that has died is known as such by then. */
export const LINK_REPORTED_AFTER_MS = 5_000;
