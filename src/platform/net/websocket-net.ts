import { SYSTEM_LIFETIME } from '../process/lifetime.ts';
import type { Net } from './net.ts';
import { connect } from './ws-dial.ts';
import { listen } from './ws-listen.ts';

/** The real network: WebSockets without compression, and HTTP on the same port. `withTls` makes it dial with TLS. */
export function createWebSocketNet(): Net {
  return { connect, listen, lifetime: SYSTEM_LIFETIME };
}
