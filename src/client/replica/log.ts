/** Where a broker logs. A logger of pino fits. */
export interface BrokerLog {
  /** Logs an ordinary event. */
  info(fields: Readonly<Record<string, unknown>>, message: string): void;
  /** Logs a problem that an operator may need to look at. */
  warn(fields: Readonly<Record<string, unknown>>, message: string): void;
}

/** Returns the default log, which writes warnings to standard error. */
export function createWarningLog(id: string): BrokerLog {
  return {
    info: () => {},
    warn(fields, message) {
      const details = Object.keys(fields).length === 0 ? '' : ` ${JSON.stringify(fields)}`;
      process.stderr.write(`evenkeel: broker ${id}: ${message}${details}\n`);
    },
  };
}
