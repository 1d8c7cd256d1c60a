import {
  assignmentFields,
  brokerFields,
  inOrder,
  moveFields,
  registrationFields,
  resourceFields,
  type BrokerRegistration,
  type DecidedAssignment,
  type FieldTable,
  type LayoutHeader,
  type Move,
  type ValueOf,
  type Assignment,
  type Broker,
  type Resource,
} from '../../placement/model/index.ts';
import type { AssignmentRow } from '../../src/state/index.ts';

type Defaults<T> = {
  readonly [K in keyof T as T[K] extends { default: unknown } ? K : never]: ValueOf<T[K]>;
};

/** Returns the fields of a table that have a default. */
function defaultsIn<T extends FieldTable>(table: T): Defaults<T> {
  const fields = Object.entries(table).filter(([, field]) => field.default !== undefined);
  return Object.fromEntries(fields.map(([key, field]) => [key, field.default])) as Defaults<T>;
}

const BROKER = defaultsIn(brokerFields);
const RESOURCE = defaultsIn(resourceFields);
const ASSIGNMENT = defaultsIn(assignmentFields);
const MOVE = defaultsIn(moveFields);
const REGISTRATION = defaultsIn(registrationFields);

// Log entries are encoded in the order of the keys, so rows have the order of their tables.
const orderBroker = inOrder(brokerFields);
const orderResource = inOrder(resourceFields);
const orderAssignment = inOrder(assignmentFields);
const orderMove = inOrder(moveFields);
const orderRegistration = inOrder(registrationFields);

/** A live broker that has registered once. */
export function broker(id: string, fields: Partial<Broker> = {}): Broker {
  const row = { ...BROKER, id, lifecycle: 'live', drain: false, incarnation: 1 } as const;
  return { ...orderBroker(row), ...fields };
}

/** A broker as a cluster file has it before the broker registers. */
export function importedBroker(id: string, fields: Partial<Broker> = {}): Broker {
  return broker(id, { incarnation: 0, ...fields });
}

/** What a broker without settings or a store sends when it registers. */
export function registration(id: string, fields: Partial<BrokerRegistration> = {}): BrokerRegistration {
  return { ...orderRegistration({ ...REGISTRATION, id, addresses: {} }), ...fields };
}

/** A stream with one copy of each shard. */
export function resource(name: string, shards = 1, fields: Partial<Resource> = {}): Resource {
  return { ...orderResource({ ...RESOURCE, name, shards }), ...fields };
}

/** A stream with two copies of each shard. */
export function replicated(name: string, shards = 1, fields: Partial<Resource> = {}): Resource {
  return resource(name, shards, { replicationFactor: 2, ...fields });
}

/** An active shard. The first copy leads, and all are in sync. */
export function assignment(
  shard: string,
  replicas: readonly string[],
  fields: Partial<Assignment> = {},
): Assignment {
  const [leader = ''] = replicas;
  const row = {
    ...ASSIGNMENT,
    shard,
    leader,
    replicas,
    inSync: replicas,
    epoch: 1,
    state: 'active',
  } as const;
  return { ...orderAssignment(row), ...fields };
}

/** The same with the fields that only the replicated state has. */
export function assignmentRow(
  shard: string,
  replicas: readonly string[],
  fields: Partial<AssignmentRow> = {},
): AssignmentRow {
  return {
    ...assignment(shard, replicas),
    drained: false,
    stagedIncarnation: null,
    served: 'leader',
    decision: null,
    revision: 1,
    ...fields,
  };
}

/** The part of a new assignment that a planner decides. The first copy leads, and all are in sync. */
export function decided(
  replicas: readonly string[],
  fields: Partial<DecidedAssignment> = {},
): DecidedAssignment {
  const [leader = ''] = replicas;
  return { leader, replicas, inSync: replicas, state: 'assigning', failedMoves: 0, move: null, ...fields };
}

/** A move of the leadership from b1 to b2, which has a copy. */
export function staged(fields: Partial<Move> = {}): Move {
  const move = { role: 'leader', from: 'b1', to: 'b2', step: 'staged', reason: 'balance' } as const;
  return {
    ...orderMove({ ...MOVE, ...move, copied: false, startedAtMs: 1_000, progressAtMs: 1_000 }),
    ...fields,
  };
}

/** The header of a layout that no operator has approved. */
export function layoutHeader(fields: Partial<LayoutHeader> = {}): LayoutHeader {
  const level = [0, 0, 0, 0, 0, 0, 0];
  return {
    ...{ id: 1, revision: 0, madeAtMs: 0, expiresAtMs: null, because: [], approved: false, discarded: false },
    ...{ leaderMoves: 0, copies: 0, minimumLeaderMoves: null, copiesLowerBound: 0, minimumCopies: null },
    objective: { before: level, after: level },
    ...fields,
  };
}

/** What the Raft leader says half-way to a layout. */
export const HALF_WAY = {
  ...{ paused: false, level: false, pending: null, movesInFlight: 1, waiting: [], timeLeftMs: 90_000 },
  layout: layoutHeader({ because: [{ event: 'broker_drained', broker: 'b2' }], leaderMoves: 2, copies: 4 }),
  leaderMoves: { done: 1, total: 2 },
  copies: { done: 2, total: 4 },
};
