import type { RequestRef } from '../command/index.ts';
import type { ClusterState, CommandResult } from '../state/index.ts';
import { done, type Outcome, type Sliced } from './outcome.ts';

/** Opens a session. Its number is the index of the entry, which is unique in the log. */
export function openSession(state: ClusterState, owner: string | undefined): Outcome {
  state.sessions.open(state.appliedIndex, owner);
  return done({ session: state.appliedIndex });
}

/**
 * Runs a request at most once. A retry gets the first answer. If the state no longer knows whether the request ran,
 * it is refused.
 */
export function* once(
  state: ClusterState,
  request: RequestRef | null,
  run: () => Sliced<CommandResult>,
): Sliced<CommandResult> {
  if (request === null) return yield* run();
  const { session, n, principal } = request;
  const owner = state.sessions.rows.get(session)?.owner;
  if (owner !== undefined && principal !== undefined && owner !== principal) {
    const message = `session ${session} belongs to another principal: open your own`;
    return { ok: false, revision: state.revision, error: { code: 'permission_denied', message } };
  }
  const known = state.sessions.find(session, n);
  if (known === 'expired') {
    const message = `request ${session}:${n} is too old to tell whether it ran: open a new session, and check whether it took effect`;
    return { ok: false, revision: state.revision, error: { code: 'session_expired', message } };
  }
  state.sessions.touch(session, state.appliedIndex);
  if (known !== 'new') return known;
  const result = yield* run();
  state.sessions.keep(session, n, result);
  return result;
}
