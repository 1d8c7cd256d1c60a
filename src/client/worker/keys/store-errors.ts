import { fieldOf, hasCode } from '../../../platform/thrown.ts';
import { DISCONNECTED, NOT_CONNECTED } from '../../connection-errors.ts';

/** `EAI_AGAIN` means that the name server has not answered. */
const CODES = [...NOT_CONNECTED, ...DISCONNECTED, 'EAI_AGAIN'];
/** `pg` gives no code if a proxy closes its connection, or if its pool gets none in time. */
const PG_MESSAGES = /^(Connection terminated|timeout exceeded when trying to connect)/;

/**
 * Whether the error, or its cause, says that the connection to a store has failed. PostgreSQL refuses or ends a session
 * with the severity `FATAL`.
 */
export function isConnectionError(thrown: unknown): boolean {
  const isOfPostgres = (error: unknown): boolean =>
    fieldOf(error, 'severity') === 'FATAL' || PG_MESSAGES.test(String(fieldOf(error, 'message')));
  return hasCode(thrown, CODES) || [thrown, fieldOf(thrown, 'cause')].some(isOfPostgres);
}
