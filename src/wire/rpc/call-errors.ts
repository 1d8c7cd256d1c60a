import { ERRORS, type ErrorCode } from '../../errors.ts';

/**
 * The error codes that no admin call can return. They occur only for brokers, between members, at a node's
 * start or within a client.
 */
const NOT_FOR_ADMIN_CALLS: ReadonlySet<ErrorCode> = new Set([
  'must_register',
  'stale_incarnation',
  'wrong_cluster',
  'not_member',
  'member_removed',
  'directory_in_use',
  'wrong_directory',
  'old_directory',
  'corrupt',
  'address_in_use',
  'insecure_listen',
  'unreachable',
] as const);

/** The errors with which an admin call can end. */
export const CALL_ERRORS = (Object.keys(ERRORS) as ErrorCode[]).filter(
  (code) => !NOT_FOR_ADMIN_CALLS.has(code),
);
