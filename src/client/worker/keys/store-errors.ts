import { fieldOf } from '../../../platform/thrown.ts';
import { DISCONNECTED, NOT_CONNECTED } from '../../connection-errors.ts';

/** `EAI_AGAIN` means that the name server has not answered. The last two are of `postgres` and `mysql2`. */
const CODES = new Set([
  ...NOT_CONNECTED,
  ...DISCONNECTED,
  'EAI_AGAIN',
  'CONNECTION_CLOSED',
  'PROTOCOL_CONNECTION_LOST',
]);
/** `pg` gives no code if a proxy closes its connection, or if its pool gets none in time. Knex puts the query first. */
const PG_MESSAGES = /(^| - )(Connection terminated|timeout exceeded when trying to connect)/;
/** PostgreSQL's code for a database that does not exist. With a database for each tenant, that is a missing document. */
const NO_SUCH_DATABASE = '3D000';
/** A driver, a query builder and the program may each wrap an error. The limit also ends a circle of causes. */
const MOST_CAUSES = 4;

/**
 * Whether the error, or one of its causes, says that the connection to a store has failed. PostgreSQL refuses or ends a
 * session with the severity `FATAL`.
 */
export function isConnectionError(thrown: unknown, causesLeft = MOST_CAUSES): boolean {
  const code = String(fieldOf(thrown, 'code'));
  return (
    CODES.has(code) ||
    (fieldOf(thrown, 'severity') === 'FATAL' && code !== NO_SUCH_DATABASE) ||
    PG_MESSAGES.test(String(fieldOf(thrown, 'message'))) ||
    (causesLeft > 0 && isConnectionError(fieldOf(thrown, 'cause'), causesLeft - 1))
  );
}
