import type { ExitOptions, WorkerOptions } from '../client/index.ts';
import type { Clock } from '../platform/clock.ts';

/** The time limits of the program, ms. */
export interface Limits {
  readonly startMs: number;
  readonly openMs: number;
  readonly closeMs: number;
  readonly requestMs: number;
  readonly hangMs: number;
}

export interface SidecarOptions {
  /** What `joinCluster` gets unchanged. */
  readonly worker: Pick<
    WorkerOptions,
    | 'id'
    | 'clusterId'
    | 'release'
    | 'zone'
    | 'weight'
    | 'labels'
    | 'handOverMs'
    | 'moveWaitMs'
    | 'stopWaitMs'
    | 'endpoints'
    | 'token'
    | 'net'
  >;
  readonly clock: Clock;
  readonly resource: string;
  readonly shards: number;
  /** The address for callers and other sidecars, as `host:port`. */
  readonly listen: string;
  readonly advertise: string | undefined;
  readonly probeListen: string | undefined;
  readonly tlsDir: string | undefined;
  /** A pattern whose group is the key in a URL, or the name of the header that has the key. */
  readonly key: RegExp | string;
  readonly ordered: boolean;
  /** How long a request may wait for its owner, ms. */
  readonly waitMs: number | undefined;
  /** What `exitOnSignal` gets unchanged. */
  readonly exit: Pick<ExitOptions, 'lingerMs' | 'drainMs'>;
  /** The program and its arguments. It is empty if somebody else starts the program. */
  readonly command: readonly string[];
  /** The program's port, or 0 for any free one. */
  readonly programPort: number;
  readonly limits: Limits;
  /** Prints a line for the operator. */
  readonly note: (line: string) => void;
}
