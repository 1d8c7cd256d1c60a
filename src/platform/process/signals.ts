import { constants } from 'node:os';

/**
 * A process that a signal has ended has this exit code plus the number of the signal, by the convention of
 * shells.
 */
const SIGNALLED = 128;

/**
 * Ends the process at SIGINT, SIGTERM or SIGHUP unless something else listens for the signal. The kernel does
 * that by default for every process except the first one of a container.
 */
export function endOnUnhandledSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(SIGNALLED + constants.signals[signal]);
    });
  }
}
