import type {
  Assignment,
  Broker,
  Failure,
  Move,
  PlacementSnapshot,
  Policy,
  Reports,
  Resource,
} from '../model/index.ts';

/**
 * The part of a pass that the rules for services can see. The counts include the steps that the pass has
 * decided so far.
 */
export interface PassView {
  readonly nowMs: number;
  readonly policy: Policy;
  readonly reports: Reports;
  readonly written: ReadonlyMap<string, Assignment>;
  readonly cluster: {
    readonly facts: Omit<PlacementSnapshot, 'nowMs' | 'brokers' | 'resources' | 'assignments'>;
    readonly brokers: ReadonlyMap<string, Broker>;
    readonly resources: ReadonlyMap<string, Resource>;
    readonly assignments: ReadonlyMap<string, Assignment>;
    readonly failing: ReadonlyMap<string, Assignment>;
    readonly workersOf: ReadonlyMap<string, readonly Broker[]>;
    hasOwnPace(shard: string): boolean;
    leaderServes(row: Assignment): boolean;
    leadershipsIn(resource: string, id: string): number;
    leadershipsOf(id: string): number;
  };
  readonly ephemeralSlots: {
    readonly isSpent: boolean;
    allows(resource: string, move: Pick<Move, 'copied' | 'from' | 'to'>): boolean;
  };
  readonly stopped: {
    by(move: { row: Assignment; from: string; to: string; drops: string }): object | undefined;
  };
  gained(resource: string | null, id: string): number;
  serves(id: string): boolean;
  isHeard(id: string): boolean;
  isLate(id: string): boolean;
  mayHold(row: Assignment, id: string): boolean;
  hasCapacity(id: string): boolean;
  freeCapacity(id: string): number;
  failures(row: Assignment): readonly Failure[];
  wait(row: Assignment, reason: 'handler_failed', detail: string): void;
  wakeAt(atMs: number): void;
}

/**
 * A hand-over of a shard to another worker. A rule yields these moves one by one, and the pass writes each
 * move before the rule goes on.
 */
export interface ServiceMove {
  readonly row: Assignment;
  readonly to: string;
  readonly rule: 'trial' | 'handler_failed' | 'suspect' | 'bound';
  /** The reason for the move, for people. */
  readonly detail: string;
}
