import { QUOTAS, type Guard } from '../../access/index.ts';
import { gauge, total, type Metric } from '../metric.ts';

function counted(
  name: string,
  help: string,
  of: keyof Guard['counts'],
  label: string,
  values: string[],
): Metric {
  return total(
    name,
    help,
    ({ guard }) => [...guard.counts[of]].map(([value, n]) => [{ [label]: value }, n]),
    { [label]: values },
  );
}

export const ACCESS_METRICS: readonly Metric[] = [
  counted(
    'access_logins_total',
    'WebSockets and HTTP requests that were let in, by their credentials',
    'logins',
    'kind',
    ['anonymous', 'token', 'cert', 'jwt'],
  ),
  counted('access_denied_total', 'Failed logins and denied requests', 'denied', 'code', [
    'unauthenticated',
    'permission_denied',
  ]),
  counted(
    'access_limited_total',
    'Requests that a limit of their principal refused, or that its pace delayed',
    'limited',
    'limit',
    [...Object.keys(QUOTAS), 'registrations', 'pace'],
  ),
  gauge('access_tokens', 'Tokens in the state, including expired ones', ({ node }) => node.state.tokens.size),
  counted(
    'audit_routine_requests_total',
    'Requests of brokers that are counted instead of logged',
    'routine',
    'type',
    ['heartbeat', 'report', 'confirm', 'watch', 'extendWatch', 'unwatch', 'resolve', 'lastStart'],
  ),
  total(
    'audit_lost_lines_total',
    'Lines that could not be written to the audit log',
    ({ guard }) => guard.audit.lost,
  ),
];
