import type { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';

/** Gives a server its own `emit` back, while `holdBack` has replaced it. */
let putBack: (() => void) | null = null;

/**
 * Keeps the event that Node is about to emit for a request from the server's listeners.
 *
 * @param onHeld Gets the event's arguments.
 */
export function holdBack(
  server: EventEmitter,
  request: IncomingMessage,
  onHeld: (args: readonly unknown[]) => void,
): void {
  putBack?.();
  const own = Object.getOwnPropertyDescriptor(server, 'emit');
  putBack = () => {
    putBack = null;
    if (own === undefined) Reflect.deleteProperty(server, 'emit');
    else Object.defineProperty(server, 'emit', own);
  };
  server.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    putBack?.();
    if (args[0] !== request) return server.emit(event, ...args);
    onHeld(args);
    return true;
  };
  // Node emits the event at once, or never if it answers the request itself.
  queueMicrotask(() => putBack?.());
}
