import { pino } from 'pino';
import { LogDestination } from './destination.ts';
import type { LogLevel } from './levels.ts';
import { printable } from '../text/printable.ts';
import { withoutSecrets } from '../text/secrets.ts';

/**
 * Writes log lines for operators: first the fields, then a sentence. Include `term` and `index` if they are
 * known.
 */
export interface Logger {
  /** Logs details for somebody who investigates a problem. */
  debug(fields: object, message: string): void;
  /** Logs something that an operator may want to know later. */
  info(fields: object, message: string): void;
  /** Logs a problem that the node copes with, but that an operator should know about. */
  warn(fields: object, message: string): void;
  /** Logs a failure. */
  error(fields: object, message: string): void;
  /** Logs the reason why the node stops. */
  fatal(fields: object, message: string): void;
  /** Returns a logger that adds these fields to every line. */
  child(fields: Record<string, unknown>): Logger;
}

/**
 * Creates a logger of JSON lines, on stderr by default. It writes each line at once, so that none is lost in
 * a crash. While stderr takes no lines, they wait or are lost, and the process continues.
 */
export function createLogger(options: {
  readonly level: LogLevel;
  readonly node: string;
  readonly destination?: { write(line: string): void };
}): Logger {
  const destination = options.destination ?? new LogDestination(process.stderr);
  const logger = pino(
    {
      level: options.level,
      base: { node: options.node },
      timestamp: pino.stdTimeFunctions.isoTime,
      // Control characters are escaped here, because JSON escapes only the first 32 of them.
      hooks: { streamWrite: (line) => `${printable(withoutSecrets(line).trimEnd())}\n` },
      formatters: { level: (label) => ({ level: label }) },
    },
    destination,
  );
  if (destination instanceof LogDestination)
    destination.onRecovered = (lost) =>
      logger.warn({ lost }, 'the log can be written again, but lines were lost');
  return logger;
}

/** Drops every line. */
export const SILENT_LOGGER: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  fatal() {},
  child: () => SILENT_LOGGER,
};
