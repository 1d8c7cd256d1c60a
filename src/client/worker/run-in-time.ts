import { within } from '../../platform/waits.ts';
import type { Admission, ScopedWork } from './scopes.ts';
import type { WorkerSession } from './session.ts';

/** The work of a request or a call that has reached this worker. */
interface Arrived<Name extends string, State, T> {
  readonly resource: Name;
  readonly key: string;
  readonly work: ScopedWork<Name, State, T>;
  readonly admission: Admission;
  /** The work does not begin after this time. */
  readonly endMs: number;
}

/**
 * Runs the work on this worker, if it can begin in time. It rejects only once the work has begun.
 *
 * @returns what the work has returned, or why it has not begun and never will.
 */
export async function runInTime<Name extends string, State, T>(
  session: WorkerSession<Name, State>,
  { resource, key, work, admission, endMs }: Arrived<Name, State, T>,
): Promise<{ readonly value: T | undefined } | 'not_owner' | 'late' | 'queue_full'> {
  const { clock } = session.connecting;
  const attempt = { isWanted: true, hasBegun: false };
  const begin: ScopedWork<Name, State, T | undefined> = (shard, request) => {
    if (!attempt.isWanted) return void request.count('skipped');
    attempt.hasBegun = true;
    return work(shard, request);
  };
  const running = session.tryRun(resource, key, begin, admission);
  if (running === null || attempt.hasBegun) return (await running) ?? 'not_owner';
  try {
    // The work waits for `onActivate`, or in the queue of its key.
    const outcome = await within(clock, endMs - clock.now(), running, async () => {
      attempt.isWanted = false;
      return attempt.hasBegun ? running : ('late' as const);
    });
    return outcome ?? 'not_owner';
  } catch (error) {
    if (attempt.hasBegun) throw error;
    return 'queue_full';
  }
}
