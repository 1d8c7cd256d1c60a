import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { socketOf } from './caller.ts';

/** The caller of an ordered request is disconnected after this long without a byte that is awaited of it, ms. */
export const SILENT_MS = 60_000;
const POLL_MS = 1_000;

/**
 * Calls `onSilent` once the caller has neither sent the rest of its request nor read its answer for `SILENT_MS`. Time in which
 * the route works, or leaves the body unread, does not count. Returns a function that ends the watch.
 */
export function watchSilence(
  clock: Clock,
  request: IncomingMessage,
  response: ServerResponse,
  onSilent: () => void,
): () => void {
  const socket = socketOf(request, response);
  if (socket === null) return () => {};
  const timer = new ResettableTimer(clock);
  let movedBytes = -1;
  let silentMs = 0;
  const look = (): void => {
    const { bytesRead, bytesWritten, writableLength } = socket;
    const isRead = !request.destroyed && request.readableLength < request.readableHighWaterMark;
    const owesBody = isRead && !request.complete;
    const owesReading = response.socket !== null && writableLength > 0;
    const before = movedBytes;
    movedBytes = bytesRead + bytesWritten - writableLength;
    // The polls are counted, and the clock is not read, so that a pause of this process is not the caller's silence.
    silentMs = (owesBody || owesReading) && movedBytes === before ? silentMs + POLL_MS : 0;
    if (silentMs >= SILENT_MS) onSilent();
    else timer.set(look, POLL_MS);
  };
  timer.set(look, POLL_MS);
  return () => timer.clear();
}
