import type { Entry } from '../../../raft/index.ts';
import { decodeStored } from '../../platform/encoding/msgpack.ts';
import { OLD_LIMITS, type OldEnvelope } from './commands.ts';
import { encodeCarriedEntry } from './entry.ts';
import type { OldSnapshot } from './snapshot.ts';

interface Session {
  /** The lowest request number that the session still accepts. */
  floor: number;
  readonly answered: Set<number>;
}

/**
 * Turns the entries of 0.0.0 into carried entries, in the order of the log. It empties those that did not run: retries,
 * requests of forgotten sessions, and decisions of an earlier term. That depends only on the log up to the entry, so all
 * members translate an entry alike, whether they know it to be committed or not.
 */
export class Translator {
  /** The sessions, in the order of their last use. */
  readonly #sessions = new Map<number, Session>();

  /** @param snapshot the state before the first entry; null at the start of the log */
  constructor(snapshot: OldSnapshot | null) {
    for (const { session, floor } of snapshot?.sessions ?? [])
      this.#sessions.set(session, { floor, answered: new Set() });
    for (const { session, n } of snapshot?.answers ?? []) this.#sessions.get(session)?.answered.add(n);
  }

  /**
   * Translates one entry, and keeps its index and term. Release 0.0.0 wrote only commands and no-ops, since
   * its members could not change.
   */
  translate(entry: Entry): Entry {
    if (entry.kind !== 'command') return { ...entry, kind: 'command', data: encodeCarriedEntry(0, null) };
    const { timeMs, request, inTerm, command } = decodeStored(entry.data) as OldEnvelope;
    const runs = (inTerm === null || inTerm === entry.term) && (request === null || this.#admit(request));
    if (runs && command.type === 'openSession') this.#open(entry.index);
    return { ...entry, data: encodeCarriedEntry(timeMs, runs ? command : null) };
  }

  #open(session: number): void {
    const [oldest] = this.#sessions.keys();
    if (oldest !== undefined && this.#sessions.size >= OLD_LIMITS.sessions) this.#sessions.delete(oldest);
    this.#sessions.set(session, { floor: 0, answered: new Set() });
  }

  /** Notes a request, and returns whether it runs. */
  #admit({ session: id, n }: NonNullable<OldEnvelope['request']>): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined || n < session.floor) return false;
    this.#sessions.delete(id);
    this.#sessions.set(id, session);
    const { answered } = session;
    if (answered.has(n)) return false;
    answered.add(n);
    if (answered.size > OLD_LIMITS.sessionWindow) {
      const oldest = Math.min(...answered);
      answered.delete(oldest);
      session.floor = oldest + 1;
    }
    return true;
  }
}
