import type { Clock, Timer } from '../platform/clock.ts';
import { EvenkeelError } from '../errors.ts';

/**
 * How long a former leader may still take to respond once a new one is known, ms. One that was merely deposed
 * responds at once.
 */
export const SILENT_LEADER_MS = 1_000;

/** How a member learns of a new leader. */
export interface LeadershipSource {
  readonly clock: Clock;
  leadership(): { readonly leaderId: string | null; readonly term: number };
  /** Calls the listener after each change of `leadership()`. Returns the unsubscriber. */
  onLeadership(listener: () => void): () => void;
}

/** The error for a request that a former leader has not answered, although another member now leads. */
export class SilentLeader extends EvenkeelError {
  constructor(leaderId: string) {
    const text = `${leaderId} did not respond, and is no longer the leader`;
    super('outcome_unknown', text, { outcome: 'unknown' });
  }
}

/**
 * Passes a leader's response on, or rejects with `SilentLeader` soon after another member leads. A suspended
 * leader keeps its connections open, so nothing else would end the wait.
 */
export function unlessSilent<T>(
  source: LeadershipSource,
  leaderId: string,
  response: Promise<T>,
): Promise<T> {
  const { clock } = source;
  return new Promise((resolve, reject) => {
    let timer: Timer | null = null;
    const stopTimer = (): void => {
      if (timer !== null) clock.clearTimeout(timer);
      timer = null;
    };
    const finish = (end: () => void): void => {
      unsubscribe();
      stopTimer();
      end();
    };
    const giveUp = (): void => finish(() => reject(new SilentLeader(leaderId)));
    const unsubscribe = source.onLeadership(() => {
      const now = source.leadership().leaderId;
      if (now === null || now === leaderId) stopTimer();
      else timer ??= clock.setTimeout(giveUp, SILENT_LEADER_MS);
    });
    response.then(
      (answer) => finish(() => resolve(answer)),
      (error: unknown) => finish(() => reject(error)),
    );
  });
}
