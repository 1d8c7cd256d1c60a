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
  /** The revision up to which every change has been sent to the watcher. */
  readonly sentRevision: number;
}

/** The events by which the parts of a node report their work to the metrics. No decision depends on them. */
export class Activity extends EventEmitter<Events> {
  readonly watches = new Set<OpenWatch>();
  /** When this process last sent the end of a backup, ms since 1970; 0 if it never did. */
  lastBackupAtMs = 0;
}

/**
 * Reports how some work ends. It returns the original promise, so that the caller's continuation is not
 * delayed.
 */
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
