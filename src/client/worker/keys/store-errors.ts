import { fieldOf } from '../../../platform/thrown.ts';
import { DISCONNECTED, NOT_CONNECTED } from '../../connection-errors.ts';

const CODES = new Set([
  ...NOT_CONNECTED,
  ...DISCONNECTED,
  'EAI_AGAIN', // The name server has not answered.
  'CONNECTION_CLOSED', // The driver `postgres` has lost its connection.
  'PROTOCOL_CONNECTION_LOST', // The driver `mysql2` has lost its connection.
  '25P02', // A session of PostgreSQL is stuck in an aborted transaction, and refuses every query.
  '57014', // PostgreSQL has cancelled the query, as it does at `statement_timeout`.
]);
const NAMES = new Set([
  'TimeoutError',
  'MongoNetworkError',
  'MongoNetworkTimeoutError',
  'MongoServerSelectionError',
  'MongoPoolClearedError',
]);
/** The errors of `pg`, `mysql2`, `ioredis` and `redis` that have no code. Only the start counts, since a message may quote a key. */
const MESSAGES = [
  'Connection terminated',
  'timeout exceeded when trying to connect',
  'Query read timeout',
  'Client has encountered a connection error',
  'Client was closed',
  "Can't add new command when connection is in closed state",
  'Command timed out',
  'Connection is closed',
  'Reached the max retries per request limit',
  "Stream isn't writeable",
  'The client is closed',
  'The client is offline',
  'Socket closed unexpectedly',
];
/** Knex puts the query before the driver's message. */
const QUERY_OF_KNEX = /^\s*(select|insert|update|with)\b.* - /is;
/** PostgreSQL's code for a database that does not exist. With a database for each tenant, that is a missing document. */
const NO_SUCH_DATABASE = '3D000';
/** PostgreSQL's codes for an unknown column and an unknown function. An unknown table may be that of a missing tenant. */
const WRONG_QUERY = new Set(['42703', '42883']);
/** A driver, a query builder and the program may each wrap an error. The limit also ends a circle of causes. */
const MOST_CAUSES = 4;

/**
 * Whether the error, or one of its causes, says that the connection to a store has failed, or that the store has not
 * answered in time. PostgreSQL refuses or ends a session with the severity `FATAL`.
 */
export function isStoreAway(thrown: unknown): boolean {
  return withCauses(thrown).some((error) => {
    const code = String(fieldOf(error, 'code'));
    const message = String(fieldOf(error, 'message')).replace(QUERY_OF_KNEX, '');
    return (
      CODES.has(code) ||
      NAMES.has(String(fieldOf(error, 'name'))) ||
      (fieldOf(error, 'severity') === 'FATAL' && code !== NO_SUCH_DATABASE) ||
      MESSAGES.some((start) => message.startsWith(start))
    );
  });
}

/** Whether the error, or one of its causes, shows a mistake in the program, such as a query that needs a forgotten migration. */
export function isMistake(thrown: unknown): boolean {
  return withCauses(thrown).some(
    (error) => WRONG_QUERY.has(String(fieldOf(error, 'code'))) || fieldOf(error, 'name') === 'ReferenceError',
  );
}

function withCauses(thrown: unknown, causesLeft = MOST_CAUSES): unknown[] {
  const cause = causesLeft > 0 ? fieldOf(thrown, 'cause') : undefined;
  return cause === undefined ? [thrown] : [thrown, ...withCauses(cause, causesLeft - 1)];
}
