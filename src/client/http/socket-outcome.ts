import type { Duplex } from 'node:stream';
import { TIMES } from '../../../placement/service/times.ts';
import type { Clock } from '../../platform/clock.ts';
import { fieldOf } from '../../platform/thrown.ts';
import type { RequestOutcome } from '../worker/request-counts.ts';

/** The first byte of a close frame (RFC 6455, 5.5.1). */
const CLOSE_OPCODE = 0x88;
/** The WebSocket close codes that report a server error, from Internal Error to Bad Gateway. */
const SERVER_CODES = { from: 1011, to: 1014 };
/** Errors that the caller or the network has caused. */
const CALLERS_ERRORS: ReadonlySet<unknown> = new Set(['ECONNRESET', 'EPIPE', 'ETIMEDOUT']);
/** A caller who leaves sooner than this has not given the service the time to answer, ms. */
export const PATIENT_MS = 1_000;

interface WatchOptions {
  readonly clock: Clock;
  /** Aborts when the shard leaves. The shard then closes its sockets, which does not count as a failure. */
  readonly leaving: AbortSignal;
  readonly count: (outcome: RequestOutcome) => void;
}

/**
 * Counts an upgrade as a success or a failure by what becomes of its socket. The handshake says little, since
 * a service usually accepts first and loads its state afterwards. A socket that lasts for a second has
 * succeeded. One that the service refuses, never answers or closes with an error has failed, even after a
 * success was counted.
 */
export function countSocketOutcome(socket: Duplex, { clock, leaving, count }: WatchOptions): void {
  const openedAtMs = clock.now();
  const written = new Written();
  let isCounted = false;
  const write = socket.write.bind(socket) as (...args: unknown[]) => boolean;
  const end = socket.end.bind(socket) as (...args: unknown[]) => Duplex;
  socket.write = (...args: unknown[]) => (written.read(args[0]), write(...args));
  socket.end = (...args: unknown[]) => (written.read(args[0]), end(...args));
  const timer = clock.setTimeout(() => {
    isCounted = written.status !== null && !written.hasFailed;
    if (isCounted) count('succeeded');
  }, TIMES.worksAfterMs);
  socket.once('close', () => {
    clock.clearTimeout(timer);
    const isUnanswered = written.status === null;
    const hasThrown = socket.errored !== null && !CALLERS_ERRORS.has(fieldOf(socket.errored, 'code'));
    if (leaving.aborted || (isUnanswered && !hasThrown && clock.now() - openedAtMs < PATIENT_MS)) return;
    if (isUnanswered || hasThrown || written.hasFailed) count('failed');
    else if (!isCounted) count('succeeded');
  });
}

/**
 * Reads the handshake's status and the close frame's code from what a server writes to a socket. It relies on
 * each of them starting a new write.
 */
class Written {
  status: number | null = null;
  #closeCode = 0;
  /** Whether the last write was the header of a close frame, so that the next write begins with the code. */
  #awaitsCode = false;

  get hasFailed(): boolean {
    return (
      (this.status ?? 0) >= 500 ||
      (this.#closeCode >= SERVER_CODES.from && this.#closeCode <= SERVER_CODES.to)
    );
  }

  read(chunk: unknown): void {
    if (typeof chunk !== 'string' && !(chunk instanceof Uint8Array)) return;
    if (this.status === null) this.#readStatus(chunk);
    else if (typeof chunk !== 'string') this.#readFrame(chunk);
  }

  #readStatus(chunk: string | Uint8Array): void {
    const text = typeof chunk === 'string' ? chunk : String.fromCharCode(...chunk.subarray(0, 12));
    this.status = Number(/^HTTP\/1\.\d (\d{3})/.exec(text)?.[1] ?? 0);
  }

  #readFrame(chunk: Uint8Array): void {
    const codeAt = (at: number): number => 256 * (chunk[at] ?? 0) + (chunk[at + 1] ?? 0);
    const payloadBytes = chunk[1] ?? 0;
    const isClose = chunk[0] === CLOSE_OPCODE && payloadBytes >= 2;
    if (this.#awaitsCode) this.#closeCode = codeAt(0);
    else if (isClose && chunk.length === 2 + payloadBytes) this.#closeCode = codeAt(2);
    this.#awaitsCode = !this.#awaitsCode && isClose && chunk.length === 2;
  }
}
