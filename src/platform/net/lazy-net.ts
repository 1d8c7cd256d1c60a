import { SYSTEM_LIFETIME } from '../process/lifetime.ts';
import type { Net } from './net.ts';

/** The real network. It loads WebSockets at the first use: help and offline commands need none. */
export function lazyNet(): Net {
  return {
    connect: async (...args) => (await import('./ws-dial.ts')).connect(...args),
    listen: async (...args) => (await import('./ws-listen.ts')).listen(...args),
    lifetime: SYSTEM_LIFETIME,
  };
}
