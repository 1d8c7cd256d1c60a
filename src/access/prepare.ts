import { EvenkeelError } from '../errors.ts';
import type { Disk } from '../platform/disk/disk.ts';
import { decodeText } from '../platform/encoding/decode-text.ts';
import { unawaited } from '../platform/unawaited.ts';
import type { GuardOptions } from './guard.ts';
import type { Surroundings } from './jwt-keys.ts';
import { createJwtVerifier } from './jwt.ts';
import type { AccessConfig } from './options.ts';
import { idOfVerifier } from './token.ts';
import { RotatingFile } from '../platform/disk/rotating-file.ts';
import { messageOf } from '../platform/thrown.ts';
import type { AuditSink } from './audit.ts';

export type PreparedAccess = Pick<GuardOptions, 'config' | 'adminVerifier' | 'verifyJwt' | 'auditSink'>;

/**
 * Opens the files that the options name, so that a wrong one stops the node before it joins its cluster.
 * @throws EvenkeelError `invalid_argument`, which names the option
 */
export async function prepareAccess(
  config: AccessConfig,
  around: Surroundings & { readonly disk: Disk },
): Promise<PreparedAccess> {
  const { adminVerifierFile, jwt, auditLog } = config;
  return {
    config,
    ...(adminVerifierFile !== null && {
      adminVerifier: await followVerifier(adminVerifierFile, around.disk),
    }),
    ...(jwt !== null && { verifyJwt: await createJwtVerifier(jwt, around) }),
    ...(auditLog !== null && { auditSink: openAuditSink(auditLog) }),
  };
}

/**
 * Returns a function that gives the last valid content of the verifier file. Each call also starts a new read
 * in the background. So a new token needs no restart, and a hanging disk delays no login.
 */
async function followVerifier(path: string, disk: Disk): Promise<() => string> {
  let verifier = await readVerifier(path, disk);
  let isReading = false;
  const readAgain = async (): Promise<void> => {
    isReading = true;
    verifier = await readVerifier(path, disk).catch(() => verifier);
    isReading = false;
  };
  return () => {
    if (!isReading) unawaited(readAgain());
    return verifier;
  };
}

async function readVerifier(path: string, disk: Disk): Promise<string> {
  const bytes = await disk.readFile(path).catch(() => null);
  const verifier = bytes === null ? '' : decodeText(bytes, path).trim();
  if (idOfVerifier(verifier) !== null) return verifier;
  const problem = bytes === null ? 'cannot be read' : 'is not the hash of a token';
  throw new EvenkeelError(
    'invalid_argument',
    `--admin-verifier-file: ${path} ${problem}: give the admin.verifier of \`evenkeel security init\``,
  );
}

/**
 * The most bytes of audit lines that wait in memory for a slow reader of standard output. Further lines are
 * lost.
 */
const MAX_UNREAD_BYTES = 16 * 1024 * 1024;

/** @throws EvenkeelError `invalid_argument` if the file cannot be opened */
function openAuditSink({ path, maxBytes }: NonNullable<AccessConfig['auditLog']>): AuditSink {
  if (path === '-') return openStandardOutput();
  try {
    return new RotatingFile(path, maxBytes);
  } catch (error) {
    const why = messageOf(error);
    throw new EvenkeelError('invalid_argument', `--audit-log: the file cannot be opened: ${why}`);
  }
}

function openStandardOutput(): AuditSink {
  // The listener keeps a failed write from ending the process. `write` reports the failure by throwing.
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
