import type { Guard, Authorization, Need } from '../../access/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { readRequest, type BrokerRequest } from './requests.ts';
import type { BrokerRequestType, PrincipalRole } from '../../protocol/index.ts';

/** For the pace, this many shards of a report or a confirmation count as one more request. */
const SHARDS_PER_REQUEST = 20;
/** A request that is a line of the audit log counts as this many more. */
const AUDITED_COST = 20;
const CATCH_UP_MS = 5_000;

/**
 * Reads a broker's request, and runs it if its principal may and has not reached a limit. Registrations and
 * departures go to the audit log; other requests are counted.
 */
export async function runGuarded<T extends object>(
  { type, fields }: { readonly type: string; readonly fields: Readonly<Record<string, unknown>> },
  { guard, authorization }: { readonly guard: Guard; readonly authorization: Authorization },
  run: (request: BrokerRequest) => Promise<T>,
): Promise<T> {
  const method = `broker/${type}`;
  if (authorization.principal === null) authorization.require('any', { method });
  const request = readRequest(type, fields);
  const { type: _named, ...params } = request;
  const audited = { method, params: { requestId: String(fields['id']), ...flat(request, params) } };
  authorization.require(needOf(request, authorization.principal?.role ?? null), audited);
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

/** A registration's fields stand alone, so that long labels do not hide the id. */
function flat(request: BrokerRequest, params: object): object {
  return request.type === 'register' ? { ...request.broker, incarnation: request.incarnation } : params;
}

/** The role that each request needs. `broker` is the role of the broker that the request is about. */
export const BROKER_REQUEST_ROLES = {
  register: 'broker',
  lastStart: 'broker',
  inventory: 'broker',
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
export function needOf(request: BrokerRequest, role: PrincipalRole | null): Need {
  if (request.type === 'register') return brokerRole(request.broker.id);
  if (request.type === 'lastStart' || request.type === 'inventory') return brokerRole(request.broker);
  const isOwn = request.type === 'watch' && request.broker !== null && role === brokerRole(request.broker);
  return BROKER_REQUEST_ROLES[isOwn ? 'watch (own shards)' : request.type];
}

/** The id is not checked yet. One that is cut here is still too long to be valid. */
function brokerRole(id: string): PrincipalRole {
  return `broker:${id.slice(0, 200)}`;
}
