import { hasWorkerLabel } from '../../../placement/model/broker/workers.ts';
import { hasRole, type Guard, type Authorization, type Need, type Principal } from '../../access/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { ControlNode } from '../../node/index.ts';
import type { StateView } from '../../state/index.ts';
import { reachOfRequest } from './reach.ts';
import { readRequest, type BrokerRequest } from './requests.ts';
import type { BrokerRequestType, PrincipalRole } from '../../protocol/index.ts';

/** For the rate limit, this many shards in a report or a confirmation count as one more request. */
const SHARDS_PER_REQUEST = 20;
/** For the rate limit, a request that is written to the audit log counts as this many more requests. */
const AUDITED_COST = 20;
const CATCH_UP_MS = 5_000;

/**
 * Reads a broker's request, and runs it if its principal may and has not reached a limit. Registrations and
 * departures go to the audit log; other requests are counted.
 */
export async function runGuarded<T extends object>(
  { type, fields }: { readonly type: string; readonly fields: Readonly<Record<string, unknown>> },
  {
    guard,
    node,
    authorization,
  }: { readonly guard: Guard; readonly node: ControlNode; readonly authorization: Authorization },
  run: (request: BrokerRequest) => Promise<T>,
): Promise<T> {
  const method = `broker/${type}`;
  if (authorization.principal === null) authorization.require('any', { method });
  const request = readRequest(type, fields);
  const { type: _named, ...params } = request;
  const audited = { method, params: { requestId: String(fields['id']), ...auditedParams(request, params) } };
  const { principal } = authorization;
  // What a limited principal may register or watch depends on rows that this node may not have applied yet,
  // so the node catches up first.
  if (
    principal?.limited !== undefined &&
    (type === 'register' || (request.type === 'watch' && request.broker !== null))
  )
    await authorization.readBarrier(CATCH_UP_MS);
  authorization.require(requiredRole(request, principal, node.state), audited, () =>
    reachOfRequest(request, node.state),
  );
  if ('shards' in request) authorization.quota.throttle?.charge(request.shards.length / SHARDS_PER_REQUEST);
  let release = (): void => {};
  try {
    release = authorization.quota.take('calls');
    if (!isAudited(type)) {
      guard.count('routine', request.type);
      return await run(request);
    }
    authorization.quota.throttle?.charge(AUDITED_COST);
    if (request.type === 'register' && request.incarnation === null) authorization.quota.register();
    if (authorization.mayBeRevoked()) await authorization.readBarrier(CATCH_UP_MS);
    const answer = await run(request);
    authorization.record(audited, 'ok', 'revision' in answer ? Number(answer.revision) : undefined);
    return answer;
  } catch (error) {
    if (isAudited(type))
      authorization.record(audited, error instanceof EvenkeelError ? error.code : 'internal');
    throw error;
  } finally {
    release();
  }
}

export function isAudited(type: string): boolean {
  return type === 'register' || type === 'leave' || type === 'shutdown';
}

/**
 * Returns the parameters for the audit log. A registration's fields are lifted to the top level, so that long
 * labels do not crowd out the id.
 */
function auditedParams(request: BrokerRequest, params: object): object {
  return request.type === 'register' ? { ...request.broker, incarnation: request.incarnation } : params;
}

/** The role that each request needs. `broker` is the role of the broker that the request is about. */
export const BROKER_REQUEST_ROLES = {
  register: 'broker',
  lastStart: 'broker',
  inventory: 'broker',
  replaced: 'broker',
  heartbeat: 'broker',
  report: 'broker',
  confirm: 'broker',
  leave: 'broker',
  shutdown: 'broker',
  dying: 'broker',
  watch: 'view',
  'watch (own shards)': 'broker',
  'watch (routes of services)': 'any',
  extendWatch: 'view',
  'extendWatch (routes of services)': 'any',
  unwatch: 'any',
  resolve: 'any',
} as const satisfies Record<
  BrokerRequestType | 'watch (own shards)' | `${'watch' | 'extendWatch'} (routes of services)`,
  Need
>;

/**
 * Returns what a request needs from its sender. Requests that name no broker act for the one that has
 * registered on their connection, and a connection never changes its principal.
 */
export function requiredRole(request: BrokerRequest, sender: Principal | null, state: StateView): Need {
  if (request.type === 'register') return brokerRole(request.broker.id);
  if (request.type === 'lastStart' || request.type === 'inventory' || request.type === 'replaced')
    return brokerRole(request.broker);
  if (request.type !== 'watch' && request.type !== 'extendWatch') return BROKER_REQUEST_ROLES[request.type];
  if (request.type === 'watch' && request.broker !== null && hasRole(sender, brokerRole(request.broker)))
    return BROKER_REQUEST_ROLES['watch (own shards)'];
  // Any principal may watch the routes of services. A worker forwards requests by these routes, and `resolve`
  // would reveal them one by one anyway.
  const isService = (key: string): boolean => hasWorkerLabel(state.resources.get(key)?.constraints?.brokers);
  const { resources = [] } = request;
  return BROKER_REQUEST_ROLES[
    resources.length > 0 && resources.every(isService)
      ? (`${request.type} (routes of services)` as const)
      : request.type
  ];
}

/**
 * Returns the role that may act for the broker with this id. The id is not validated yet, so it is cut to 200
 * characters, which is still too long to match a valid one.
 */
function brokerRole(id: string): PrincipalRole {
  return `broker:${id.slice(0, 200)}`;
}
