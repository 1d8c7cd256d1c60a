import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

const queued = new WeakMap<Socket, Set<ServerResponse>>();

/**
 * Node tells only the current response that its connection has closed. This tells those of pipelined requests too,
 * which would else keep their memory and their principal's quota for ever.
 */
export function closeWithConnection({ socket }: IncomingMessage, response: ServerResponse): void {
  if (response.socket !== null) return;
  const waiting = queued.get(socket) ?? new Set();
  if (!queued.has(socket)) {
    queued.set(socket, waiting);
    socket.once('close', () => {
      for (const each of waiting) each.destroy().emit('close');
    });
  }
  waiting.add(response);
  response.once('socket', () => waiting.delete(response));
}
