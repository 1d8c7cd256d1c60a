import type {
  Aim,
  Assignment,
  Broker,
  Cause,
  Move,
  PendingEvent,
  Policy,
  Reason,
  Reports,
  Resource,
  ShardReport,
  PlacementSnapshot,
  Stop,
} from '../../../placement/model/index.ts';
import { Cluster, Pass } from '../../../placement/walk/index.ts';
import { assignment, broker, replicated, staged } from '../../support/rows.ts';
import { snapshot } from './rows.ts';

export const SHARD = 'stream:s/0';
export const MODE = { untilMs: 9_000_000, reason: '' };
export const DOWN = { lifecycle: 'down', downSinceMs: 0 } as const;
export const DRAINING = { lifecycle: 'draining', drain: true } as const;

/** What differs from five live brokers, b1 to b5, and a stream `s` with two copies of each shard. */
export interface Scene {
  readonly brokers?: Readonly<Record<string, Partial<Broker>>>;
  readonly rules?: Partial<Resource>;
  /** Changes to the row of `SHARD`, which b1 leads and b2 follows. */
  readonly row?: Partial<Assignment>;
  readonly others?: readonly Assignment[];
  readonly policy?: Partial<Policy>;
  readonly facts?: Partial<Pick<PlacementSnapshot, 'nowMs' | 'stops' | 'layout' | 'events'>>;
  /** The leader's report on `SHARD`. */
  readonly report?: Partial<ShardReport>;
  readonly unheard?: readonly string[];
  readonly leasedUntilMs?: Readonly<Record<string, number>>;
  readonly unconfirmed?: 'never' | 'before' | 'leader';
}

export function brokersOf(changes: Scene['brokers'] = {}): Map<string, Broker> {
  return new Map(['b1', 'b2', 'b3', 'b4', 'b5'].map((id) => [id, broker(id, changes[id])]));
}

export function rowOf(changes: Partial<Assignment> = {}): Assignment {
  return assignment(SHARD, changes.replicas ?? ['b1', 'b2'], changes);
}

export function snapshotOf(scene: Scene): PlacementSnapshot {
  const others = scene.others ?? [];
  return snapshot({
    brokers: [...brokersOf(scene.brokers).values()],
    resources: [replicated('s', 1 + others.length, scene.rules)],
    assignments: [rowOf(scene.row), ...others],
    policy: scene.policy ?? {},
    ...scene.facts,
  });
}

export function reportsOf({ report, unheard, leasedUntilMs = {}, unconfirmed }: Scene): Reports {
  const blank = {
    generation: 1,
    lagRecords: null,
    copiedPerSecond: null,
    drained: false,
    progressAtMs: null,
  };
  return {
    shards: new Map(report && [[SHARD, { ...blank, ...report }]]),
    leasedUntilMs: new Map(Object.entries(leasedUntilMs)),
    unheard: new Set(unheard),
    unconfirmed: new Map(unconfirmed && [[SHARD, unconfirmed]]),
  };
}

/** A pass that has decided nothing yet, and the row of `SHARD`. */
export function passOver(scene: Scene = {}): { pass: Pass; row: Assignment } {
  const rows = snapshotOf(scene);
  return { pass: new Pass(new Cluster(rows), rows.nowMs, reportsOf(scene)), row: rows.assignments[0]! };
}

/** The row of another shard of `s`. */
export function other(
  number: number,
  replicas: readonly string[],
  fields: Partial<Assignment> = {},
): Assignment {
  return assignment(`stream:s/${number}`, replicas, fields);
}

/** The first broker is to lead. */
export function aimAt(replicas: readonly string[], reason: Reason = 'balance'): Aim {
  return { leader: replicas[0]!, replicas, reason };
}

/** A copy joins on b3 to replace that on b2. */
export function joining(fields: Partial<Move> = {}): Move {
  return staged({
    role: 'follower',
    step: 'joining',
    from: 'b2',
    to: 'b3',
    drops: 'b2',
    copied: true,
    ...fields,
  });
}

export function paused(scope: Stop['scope'], name: string, untilMs = 9_000): Stop {
  return { kind: 'paused', scope, name, untilMs, reason: '' };
}

export function cancelled(scope: Stop['scope'], name = ''): Stop {
  return { kind: 'cancelled', scope, name, untilMs: null, reason: '' };
}

export function pending(event: Cause['event'], atMs = 0, serial = 1): PendingEvent {
  return { serial, atMs, cause: { event } };
}
