import { fieldOf, hasCode } from '../../../platform/thrown.ts';
import { DISCONNECTED, NOT_CONNECTED } from '../../connection-errors.ts';

/** `EAI_AGAIN` means that the name server has not answered. */
const CODES = [...NOT_CONNECTED, ...DISCONNECTED, 'EAI_AGAIN'];
/** `pg` gives no code if a proxy closes its connection, or if its pool gets none in time. */
const PG_MESSAGES = /^(Connection terminated|timeout exceeded when trying to connect)/;
/** PostgreSQL's code for a database that does not exist. With a database for each tenant, that is a missing document. */
const NO_SUCH_DATABASE = '3D000';

/**
 * Whether the error, or its cause, says that the connection to a store has failed. PostgreSQL refuses or ends a session
 * with the severity `FATAL`.
 */
export function isConnectionError(thrown: unknown): boolean {
  const isOfPostgres = (error: unknown): boolean =>
    (fieldOf(error, 'severity') === 'FATAL' && fieldOf(error, 'code') !== NO_SUCH_DATABASE) ||
    PG_MESSAGES.test(String(fieldOf(error, 'message')));
  return hasCode(thrown, CODES) || [thrown, fieldOf(thrown, 'cause')].some(isOfPostgres);
}
