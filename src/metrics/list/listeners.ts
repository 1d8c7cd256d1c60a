import { REFUSAL_KINDS } from '../../platform/net/net.ts';
import { gauge, total } from '../metric.ts';

const PORTS = ['client', 'peer'] as const;

export const LISTENER_METRICS = [
  gauge(
    'certificate_expiry_timestamp_seconds',
    'When the certificate of this node expires. 0 without TLS',
    ({ listeners }) => (listeners.keys?.expiresAtMs ?? 0) / 1_000,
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
