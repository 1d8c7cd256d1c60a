import { constants } from 'node:os';

/** Shells report a process that a signal has ended as this number plus that of the signal. */
const SIGNALLED = 128;

/**
 * Ends the process at SIGINT, SIGTERM or SIGHUP unless something else listens for the signal. The kernel does that for
 * every process but the first one of a container.
 */
export function endOnUnhandledSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(SIGNALLED + constants.signals[signal]);
    });
  }
}
