import type { Need } from '../../access/index.ts';
import type { BrokerRequestType, Role } from '../../protocol/index.ts';
import type { BrokerRequest } from './requests.ts';

/** The role that each request needs. `broker` is the role of the broker that the request is about. */
export const BROKER_REQUEST_ROLES = {
  register: 'broker',
  lastStart: 'broker',
  heartbeat: 'broker',
  report: 'broker',
  confirm: 'broker',
  leave: 'broker',
  shutdown: 'broker',
  watch: 'view',
  'watch (own shards)': 'broker',
  unwatch: 'any',
  resolve: 'any',
} as const satisfies Record<BrokerRequestType | 'watch (own shards)', Need>;

/**
 * Returns what a request needs from a sender with this role. Requests that name no broker act for the one that has
 * registered on their connection, and a connection never changes its principal.
 */
export function needOf(request: BrokerRequest, role: Role | null): Need {
  if (request.type === 'register') return brokerRole(request.broker.id);
  if (request.type === 'lastStart') return brokerRole(request.broker);
  const isOwn = request.type === 'watch' && request.broker !== null && role === brokerRole(request.broker);
  return BROKER_REQUEST_ROLES[isOwn ? 'watch (own shards)' : request.type];
}

/** The id is not checked yet. One that is cut here is still too long to be valid. */
function brokerRole(id: string): Role {
  return `broker:${id.slice(0, 200)}`;
}
