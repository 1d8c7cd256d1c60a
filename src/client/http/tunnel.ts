import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../platform/clock.ts';
import type { Caller } from './caller.ts';
import { endToEnd } from './headers.ts';
import { beforeRestart, closeForRestart, FrameEnds, isWebSocket } from './web-socket.ts';

/** A connection that another server has upgraded, with its answer and the bytes that followed that. */
export interface Upgraded {
  readonly answer: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

/** Passes the answer to an upgrade on to its caller, and then all bytes in both directions. `closeForRestart` ends that. */
export function tunnel(caller: Caller, upgraded: Upgraded, clock: Clock, dropped?: RegExp): void {
  const { answer, socket: server, head } = upgraded;
  const { request, upgrade } = caller;
  if (upgrade === null || upgrade.socket.destroyed) {
    server.destroy();
    return;
  }
  const { socket } = upgrade;
  const frames = new FrameEnds();
  const headers = {
    ...endToEnd(answer.rawHeaders, dropped),
    Connection: 'Upgrade',
    Upgrade: answer.headers.upgrade,
  };
  caller.writeHead(101, headers, answer.statusMessage);
  if (head.length > 0) server.unshift(head);
  if (upgrade.head.length > 0) socket.unshift(upgrade.head);
  beforeRestart(socket, () => {
    server.unpipe().destroy();
    return frames.isBetweenFrames;
  });
  const close = (): void => closeForRestart(socket, false, clock);
  server.on('error', close);
  // The tunnel closes only after `finish`, since the server's last bytes may still be waiting for a slow caller.
  socket.once('finish', close);
  socket.once('close', () => server.destroy());
  server.pipe(socket).pipe(server);
  if (isWebSocket(request)) server.on('data', (chunk: Buffer) => frames.read(chunk));
}
