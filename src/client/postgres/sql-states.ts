// What the code of a PostgreSQL error proves. After any other error, such as a timeout, the statement may have been committed.
import { causesOf, fieldOf } from '../../platform/thrown.ts';

/** Bad data, a constraint, a policy, a check option, a size limit, or an exception in a trigger. */
const REFUSED = /^(22...|23...|42501|44000|54...|P0...)$/;
/** Bad data, a constraint, or an exception in a trigger. */
const ABOUT_ROW = /^(22...|23...|P0...)$/;
/** A broken connection, a rollback, a lack of resources, a shutdown or timeout, or an internal error. No document causes these. */
const SERVER_FAULT = /^(08|40|53|57|58|XX)/;
/** A serialization failure or a deadlock. */
const COLLIDED = /^(40001|40P01)$/;
const TOO_MANY_CONNECTIONS = '53300';

/** Thrown for a write of several changes that has taken no effect, because the table has a rule that must see each of them. */
export class GroupRefused extends Error {}

/** Whether the database has rolled the statement back, perhaps because of one document in it. */
export function isRefusal(thrown: unknown): boolean {
  if (thrown instanceof GroupRefused) return true;
  const code = String(fieldOf(driverErrorOf(thrown), 'code'));
  // A trigger may raise any code.
  return REFUSED.test(code) || (isFromServer(thrown) && !SERVER_FAULT.test(code));
}

/** Whether the server has sent the error, and so has ended the statement. Only such an error has a severity. */
export function isFromServer(thrown: unknown): boolean {
  const error = driverErrorOf(thrown);
  return fieldOf(error, 'severity') !== undefined && /^[\dA-Z]{5}$/.test(String(fieldOf(error, 'code')));
}

export function isOutOfConnections(thrown: unknown): boolean {
  return fieldOf(driverErrorOf(thrown), 'code') === TOO_MANY_CONNECTIONS;
}

/** Whether the database has rolled the statement back because of another transaction, so that it may simply be repeated. */
export function isCollision(thrown: unknown): boolean {
  return COLLIDED.test(String(fieldOf(driverErrorOf(thrown), 'code')));
}

/** Whether the database has refused the statement for what a row contains, so that other rows can still be written. */
export function isAboutRow(thrown: unknown): boolean {
  return ABOUT_ROW.test(String(fieldOf(driverErrorOf(thrown), 'code')));
}

/** A query builder keeps the driver's error as the cause of its own. An error with several causes proves nothing. */
function driverErrorOf(thrown: unknown): unknown {
  return causesOf(thrown).find(
    (each) => each instanceof AggregateError || fieldOf(each, 'code') !== undefined,
  );
}
