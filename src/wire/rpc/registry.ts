import { AUDIT_METHODS } from './methods/audit.ts';
import { BACKUP_METHODS } from './methods/backup.ts';
import { BROKER_METHODS } from './methods/broker.ts';
import { BROKER_MODE_METHODS } from './methods/broker-modes.ts';
import { CLUSTER_METHODS } from './methods/cluster.ts';
import { describing } from './methods/describe.ts';
import { EPOCH_METHODS } from './methods/epochs.ts';
import { HEALTH_METHODS } from './methods/health.ts';
import { HISTORY_METHODS } from './methods/history.ts';
import { IMPORT_METHODS } from './methods/import.ts';
import { MEMBER_METHODS } from './methods/member.ts';
import { MOVE_METHODS } from './methods/move.ts';
import { PARK_METHODS } from './methods/park.ts';
import { PLACEMENT_METHODS } from './methods/placement.ts';
import { RAFT_METHODS } from './methods/raft.ts';
import { RESOLVE_METHODS } from './methods/resolve.ts';
import { RESOURCE_METHODS } from './methods/resource.ts';
import { SECURITY_METHODS } from './methods/security.ts';
import { SESSION_METHODS } from './methods/session.ts';
import { SHARD_METHODS } from './methods/shard.ts';
import type { z } from 'zod';
import type { RpcMethod } from './method.ts';
import { VERSION_METHODS } from './methods/version.ts';
import { WATCH_METHODS } from './methods/watch.ts';

const ADMIN_METHODS = [
  ...CLUSTER_METHODS,
  ...HEALTH_METHODS,
  ...VERSION_METHODS,
  ...EPOCH_METHODS,
  ...RAFT_METHODS,
  ...MEMBER_METHODS,
  ...BROKER_METHODS,
  ...BROKER_MODE_METHODS,
  ...RESOURCE_METHODS,
  ...SHARD_METHODS,
  ...PARK_METHODS,
  ...RESOLVE_METHODS,
  ...MOVE_METHODS,
  ...PLACEMENT_METHODS,
  ...HISTORY_METHODS,
  ...SESSION_METHODS,
  ...IMPORT_METHODS,
  ...BACKUP_METHODS,
  ...SECURITY_METHODS,
  ...AUDIT_METHODS,
  ...WATCH_METHODS,
];

/** Every method, once: JSON-RPC over WebSocket, JSON-RPC by POST and plain HTTP are made from this list. */
export const RPC_METHODS: readonly RpcMethod[] = [...ADMIN_METHODS, ...describing(ADMIN_METHODS)];

const byName = new Map<string, RpcMethod>(RPC_METHODS.map((method) => [method.name, method]));

export function findMethod(name: string): RpcMethod | undefined {
  return byName.get(name);
}

type Registered = (typeof ADMIN_METHODS)[number];

/** Each method by name: whether it writes, the params it takes and the answer it gives, as its schemas have them. */
export type AdminMethods = {
  readonly [M in Registered as M['name']]: {
    readonly kind: M['kind'];
    /** The parameters, without those that the client fills in for every call. */
    readonly params: Omit<z.input<M['params']>, 'deadlineMs' | 'requestId'>;
    /** The result, without the envelope `{revision, term, leaderId}`. */
    readonly answer: z.output<M['answer']>;
  };
};
