// What the code of a PostgreSQL error proves. After any other error, such as a timeout, the statement may have been committed.
import { fieldOf } from '../../platform/thrown.ts';

/** Bad data, a constraint, a policy, a check option, a size limit, or an exception in a trigger. */
const REFUSED = /^(22...|23...|42501|44000|54...|P0...)$/;
/** A serialization failure or a deadlock. */
const COLLIDED = /^(40001|40P01)$/;

/** Whether the database has rolled the statement back, perhaps because of one document in it. */
export function isRefusal(error: unknown): boolean {
  return REFUSED.test(String(fieldOf(error, 'code')));
}

/** Whether the database has rolled the statement back because of another transaction, so that it may simply be repeated. */
export function isCollision(error: unknown): boolean {
  return COLLIDED.test(String(fieldOf(error, 'code')));
}
