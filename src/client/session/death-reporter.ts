import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import type { LifeLock } from '../../platform/process/life-lock.ts';
import type { Lifetime } from '../../platform/process/lifetime.ts';
import type { Lease } from './lease.ts';
import type { ReconnectingConnection } from './reconnecting-connection.ts';

interface Session {
  readonly clock: Clock;
  readonly lease: Lease;
  readonly link: ReconnectingConnection;
  readonly registrar: { readonly incarnation: number | null };
  /**
   * Called if the process survives its exit, because a later exit handler threw. The broker must then stop,
   * so that its shards still move.
   */
  readonly onSurvived: (error: EvenkeelError) => void;
}

/**
 * Gives the cluster proof that this process has died, so that a failover need not wait for its lease
 * (docs/internals/workers.md).
 */
export class DeathReporter {
  readonly #stopListening: () => void;
  readonly #locking: Promise<void>;
  #lock: LifeLock | null = null;
  #isClosed = false;

  /** @param name The name of the lock, which must be the same for a process and its successor. */
  constructor(lifetime: Lifetime, name: string, session: Session) {
    this.#stopListening = lifetime.onExit((cause) => sendLastMessage(session, cause));
    this.#locking = lifetime.lock(name).then((lock) => {
      this.#lock = lock;
      if (this.#isClosed) lock?.release();
    });
  }

  /**
   * Returns the fields of `register` that identify this process, and its dead predecessor if there is one.
   */
  async fields(): Promise<{ process?: string; predecessor?: string }> {
    await this.#locking;
    if (this.#lock === null) return {};
    const { token, predecessor } = this.#lock;
    return { process: token, ...(predecessor !== null && { predecessor }) };
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopListening();
    this.#lock?.release();
  }
}

function sendLastMessage(
  { clock, lease, link, registrar: { incarnation }, onSurvived }: Session,
  cause: string,
): void {
  lease.giveUp();
  if (incarnation !== null) link.current?.sendLast('dying', { incarnation, error: cause });
  const message = 'the process began to exit, and has given its lease up for good';
  clock.setTimeout(() => onSurvived(new EvenkeelError('refused', message, { reason: 'exiting' })), 0);
}
