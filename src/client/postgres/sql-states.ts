// What the code of a PostgreSQL error proves. After any other error, such as a timeout, the statement may have been committed.
import { fieldOf } from '../../platform/thrown.ts';

/** Bad data, a constraint, a policy, a check option, a size limit, or an exception in a trigger. */
const REFUSED = /^(22...|23...|42501|44000|54...|P0...)$/;
/** A broken connection, a rollback, a lack of resources, a shutdown or timeout, or an internal error. No document causes these. */
const SERVER_FAULT = /^(08|40|53|57|58|XX)/;
/** A serialization failure or a deadlock. */
const COLLIDED = /^(40001|40P01)$/;

/** Whether the database has rolled the statement back, perhaps because of one document in it. */
export function isRefusal(error: unknown): boolean {
  const code = String(fieldOf(error, 'code'));
  // A trigger may raise any code. Only an error that the server has sent has a severity.
  const isFromServer = fieldOf(error, 'severity') !== undefined && /^[\dA-Z]{5}$/.test(code);
  return REFUSED.test(code) || (isFromServer && !SERVER_FAULT.test(code));
}

/** Whether the database has rolled the statement back because of another transaction, so that it may simply be repeated. */
export function isCollision(error: unknown): boolean {
  return COLLIDED.test(String(fieldOf(error, 'code')));
}
