import { EventEmitter } from 'node:events';
import type { Clock } from '../platform/clock.ts';
import type { StateMachine } from '../../raft/index.ts';
import { EvenkeelError, type ErrorCode } from '../errors.ts';

/** How a request ended. */
export type Ending = 'ok' | ErrorCode;

interface Events {
  /** A command that began on this node has its result. */
  proposed: [ending: Ending];
  /** This node, as the leader, has committed and applied an entry. */
  committed: [tookMs: number];
  /** The state machine has worked for one turn. */
  applied: [tookMs: number];
  called: [method: string, ending: Ending, tookMs: number];
  heartbeat: [ending: Ending];
}

/** A watch that this node serves. */
export interface OpenWatch {
  readonly surface: 'admin' | 'broker';
  /** Every change up to this revision was sent. */
  readonly sentRevision: number;
}

/** The parts of a node report their work here, and the metrics listen. Nothing is decided by it. */
export class Activity extends EventEmitter<Events> {
  readonly watches = new Set<OpenWatch>();
  /** When this process last sent the end of a backup, ms since 1970; 0 if it never did. */
  lastBackupAtMs = 0;
}

/** Reports how some work ends. Returns the same promise, so that its caller continues in the same turn. */
export function reported<T>(work: Promise<T>, report: (ending: Ending) => void): Promise<T> {
  work.then(
    () => report('ok'),
    (error: unknown) => report(error instanceof EvenkeelError ? error.code : 'internal'),
  );
  return work;
}

/** Makes a state machine report how long each call of `apply` takes. */
export function timeApply(machine: StateMachine, activity: Activity, clock: Clock): void {
  const apply = machine.apply.bind(machine);
  machine.apply = (entries) => {
    const beganAtMs = clock.now();
    const results = apply(entries);
    activity.emit('applied', clock.now() - beganAtMs);
    return results;
  };
}
