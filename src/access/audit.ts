import type { Clock } from '../platform/clock.ts';
import type { Logger } from '../platform/logging/logger.ts';
import { auditedRequest } from './audit-params.ts';

/** How many lines a node keeps in memory for `audit.tail`. */
export const AUDIT_TAIL_LINES = 1_000;
const STRANGER_TAIL_LINES = 100;
/**
 * The most lines in one write. That is far less than the smallest audit file, which can rotate only between
 * writes.
 */
const MAX_LINES_PER_WRITE = 32;

/** Takes the lines of the audit log. `write` gets whole lines, and may throw. */
export interface AuditSink {
  write(lines: string): void;
  close(): void;
}

/** A request as the caller sent it. */
export interface AuditedRequest {
  /** A method of the registry, `broker/<type>`, or the verb and path of an HTTP request. */
  readonly method: string;
  readonly params?: unknown;
}

interface AuditEvent extends AuditedRequest {
  readonly principal: string | null;
  /** The id of the caller's token. It tells tokens apart, since a name can be reused after a revocation. */
  readonly tokenId?: string | undefined;
  readonly address: string;
  /** `ok`, or the code of the error. */
  readonly result: string;
  readonly revision: number;
  /** For a failed login, how many failures the address has had in this minute. */
  readonly failures?: number;
}

/** An event that has been recorded. It becomes a line only when somebody reads it, or when a sink takes it. */
interface AuditRecord extends Omit<AuditEvent, 'method' | 'params' | 'failures'> {
  readonly timeMs: number;
  readonly sequence: number;
  /** The request as `auditedRequest` returns it. The original may be large, and may contain secrets. */
  readonly request: string;
  readonly failures: number | undefined;
}

interface AuditOptions {
  readonly nodeId: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly sink: AuditSink | null;
}

/** The record of who did what through this node, a JSON line for each event (docs/guides/secure.md). */
export class AuditLog {
  /** How many lines the sink has failed to take. */
  lost = 0;
  readonly #options: AuditOptions;
  readonly #recent: AuditRecord[] = [];
  /**
   * The recent events of callers without a principal. They are kept apart, so that they cannot push out the
   * lines of known callers.
   */
  readonly #ofStrangers: AuditRecord[] = [];
  #unwritten: string[] = [];
  #sequence = 0;
  #isFailing = false;

  constructor(options: AuditOptions) {
    this.#options = options;
  }

  record({ principal, address, method, params, result, revision, tokenId, failures }: AuditEvent): void {
    const timeMs = Math.floor(this.#options.clock.wallNow());
    // The sequence number follows the clock, so that it also grows across a restart.
    const sequence = (this.#sequence = Math.max(this.#sequence + 1, timeMs * 1_000));
    const request = auditedRequest(method, params);
    const record = { timeMs, sequence, principal, address, request, result, revision, tokenId, failures };
    const recent = principal === null ? this.#ofStrangers : this.#recent;
    if (recent.push(record) > (principal === null ? STRANGER_TAIL_LINES : AUDIT_TAIL_LINES)) recent.shift();
    if (this.#options.sink === null) return;
    const waiting = this.#unwritten.push(this.#format(record));
    // Calls that were applied together finish together, so they share one write. The microtask runs before
    // the first of them is answered.
    if (result !== 'ok' || waiting >= MAX_LINES_PER_WRITE) this.#write();
    else if (waiting === 1) queueMicrotask(() => this.#write());
  }

  /** Returns the newest `limit` lines with a sequence number above `after`, the oldest first. */
  tail({ after, limit }: { readonly after: number; readonly limit: number }): string[] {
    const newer = [...this.#recent, ...this.#ofStrangers].filter(({ sequence }) => sequence > after);
    return newer
      .sort((a, b) => a.sequence - b.sequence)
      .slice(-limit)
      .map((record) => this.#format(record));
  }

  #format(record: AuditRecord): string {
    const { timeMs, sequence, principal, address, request, result, revision, tokenId, failures } = record;
    const node = this.#options.nodeId;
    const head = JSON.stringify({ time: new Date(timeMs).toISOString(), node, sequence, principal, address });
    const outcome = JSON.stringify({ result, revision, tokenId, failures });
    return `${head.slice(0, -1)},${request},${outcome.slice(1)}`;
  }

  /**
   * Writes the pending lines. A failure only loses them, since a full disk under the audit log must not stop
   * failovers.
   */
  #write(): void {
    const { sink, logger } = this.#options;
    const lines = this.#unwritten;
    if (lines.length === 0) return;
    this.#unwritten = [];
    try {
      sink?.write(`${lines.join('\n')}\n`);
      if (this.#isFailing) logger.warn({ lost: this.lost }, 'the audit log is written again');
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing)
        logger.error({ error: String(error) }, 'the audit log cannot be written: lines are lost');
      this.#isFailing = true;
      this.lost += lines.length;
    }
  }
}
