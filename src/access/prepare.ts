import type { Clock } from '../platform/clock.ts';
import { EvenkeelError } from '../errors.ts';
import type { Disk } from '../platform/disk/disk.ts';
import type { Logger } from '../platform/logging/logger.ts';
import { decodeLeniently } from '../platform/encoding/text-file.ts';
import { openAuditSink } from './audit-sink.ts';
import type { GuardOptions } from './guard.ts';
import { createJwtVerifier } from './jwt.ts';
import type { AccessConfig } from './options.ts';
import { idOfVerifier } from './token.ts';

export type PreparedAccess = Pick<GuardOptions, 'config' | 'adminVerifier' | 'verifyJwt' | 'auditSink'>;

/**
 * Opens the files that the options name, so that a wrong one stops the node before it joins its cluster.
 * @throws EvenkeelError `invalid_argument`, which names the option
 */
export async function prepareAccess(
  config: AccessConfig,
  around: { readonly clock: Clock; readonly disk: Disk; readonly logger: Logger },
): Promise<PreparedAccess> {
  const { adminVerifierFile, jwt, auditLog } = config;
  return {
    config,
    ...(adminVerifierFile !== null && { adminVerifier: await readVerifier(adminVerifierFile, around.disk) }),
    ...(jwt !== null && { verifyJwt: await createJwtVerifier(jwt, around) }),
    ...(auditLog !== null && { auditSink: openAuditSink(auditLog) }),
  };
}

async function readVerifier(path: string, disk: Disk): Promise<string> {
  const bytes = await disk.readFile(path).catch(() => null);
  const verifier = bytes === null ? '' : decodeLeniently(bytes).trim();
  if (idOfVerifier(verifier) !== null) return verifier;
  const problem = bytes === null ? 'cannot be read' : 'is not the hash of a token';
  throw new EvenkeelError(
    'invalid_argument',
    `--admin-verifier-file: ${path} ${problem}: give the admin.verifier of \`evenkeel security init\``,
  );
}
