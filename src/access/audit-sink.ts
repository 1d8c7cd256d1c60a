import { EvenkeelError } from '../errors.ts';
import { RotatingFile } from '../platform/disk/rotating-file.ts';
import type { AuditSink } from './audit.ts';
import type { AccessConfig } from './options.ts';

/** Lines that wait in memory for a slow reader of standard output, at most. Further ones are lost. */
const MAX_UNREAD_BYTES = 16 * 1024 * 1024;

/** @throws EvenkeelError `invalid_argument` if the file cannot be opened */
export function openAuditSink({ path, maxBytes }: NonNullable<AccessConfig['auditLog']>): AuditSink {
  if (path === '-') return openStandardOutput();
  try {
    return new RotatingFile(path, maxBytes);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new EvenkeelError('invalid_argument', `--audit-log: the file cannot be opened: ${why}`);
  }
}

function openStandardOutput(): AuditSink {
  // `write` throws a failure. Without a listener, its event would also end the process.
  const ignore = (): void => {};
  process.stdout.on('error', ignore);
  return { write: toStandardOutput, close: () => void process.stdout.off('error', ignore) };
}

function toStandardOutput(line: string): void {
  const { stdout } = process;
  if (stdout.writableLength > MAX_UNREAD_BYTES) throw new Error('standard output is not read');
  stdout.write(line);
  if (stdout.errored !== null) throw stdout.errored;
}
