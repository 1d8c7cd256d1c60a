import { CALL_ERRORS, RPC_METHODS } from '../../wire/index.ts';
import { counter, gauge, histogram, type Reading, total } from '../metric.ts';
import type { Scrape } from '../sources.ts';
import { REFUSAL_KINDS } from '../../platform/net/net.ts';

const METHODS = RPC_METHODS.map(({ name }) => name);
const SURFACES = ['admin', 'broker'];
/**
 * The histogram buckets for admin calls, in seconds. They are few, because each method has a series for each.
 */
const CALL_BUCKETS = [0.001, 0.01, 0.1, 1, 10];

function watchLag({ node: { activity, feed } }: Scrape): Reading {
  const most = new Map<string, number>();
  for (const { surface, sentRevision } of activity.watches) {
    most.set(surface, Math.max(most.get(surface) ?? 0, feed.revision - sentRevision));
  }
  return Array.from(most, ([surface, lag]) => [{ surface }, lag]);
}

export const CLIENT_METRICS = [
  counter({
    name: 'rpc_calls_total',
    help: 'Admin calls over WebSocket and HTTP, by method and by `ok` or error code',
    labels: { method: METHODS, code: ['ok', ...CALL_ERRORS] },
    follow: ({ node }, count) => node.activity.on('called', (method, code) => count({ method, code })),
  }),
  histogram({
    name: 'rpc_call_seconds',
    help: 'Time from the start of an admin call until its answer is ready to send',
    labels: { method: METHODS },
    buckets: CALL_BUCKETS,
    follow: ({ node }, observe) =>
      node.activity.on('called', (method, _code, tookMs) => observe(tookMs, { method })),
  }),
  gauge('state_sessions', 'Client sessions that keep answers for retries', ({ storage }) =>
    storage.sessions(),
  ),
  gauge(
    'watches',
    'Watches that this node serves',
    ({ node }) => Array.from(node.activity.watches, ({ surface }) => [{ surface }, 1]),
    { surface: SURFACES },
  ),
  gauge('watch_lag_revisions', 'Revisions not yet sent to the slowest watch', watchLag, {
    surface: SURFACES,
  }),
];

const PORTS = ['client', 'peer'] as const;

export const LISTENER_METRICS = [
  gauge(
    'certificate_expiry_timestamp_seconds',
    'When the certificate of this node expires. 0 without TLS',
    ({ listeners }) => (listeners.keys?.expiresAtMs ?? 0) / 1_000,
  ),
  gauge(
    'certificate_files_unusable',
    '1 if the TLS files have changed and do not work, so that this node could not start again',
    ({ listeners }) => Number(listeners.keys?.areFilesUnusable === true),
  ),
  total(
    'connections_refused_total',
    'Connections and requests that a port turned away before any handler saw them',
    ({ listeners }) =>
      PORTS.flatMap((port) =>
        Array.from(listeners.refusals[port].counts, ([reason, count]) => [{ port, reason }, count] as const),
      ),
    { port: PORTS, reason: REFUSAL_KINDS },
  ),
];
