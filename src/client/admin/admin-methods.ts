import type { AdminMethods } from '../../wire/index.ts';
import type { AdminAnswer } from './admin-link.ts';

/** The name of an admin method: `broker.drain`. `docs/reference/api.md` lists them. */
export type AdminMethod = keyof AdminMethods;

/** The params of an admin method. The client adds `deadlineMs` and `requestId` itself. */
export type AdminParams<M extends AdminMethod> = AdminMethods[M]['params'];

/** What an admin method returns: the method's own fields, and those that every answer has. */
export type AdminResult<M extends AdminMethod> = AdminAnswer & AdminMethods[M]['answer'];

/** The argument list of a call. The params may be left out if the method needs none. */
export type AdminArguments<M extends AdminMethod> =
  object extends AdminParams<M>
    ? [params?: AdminParams<M> & OwnDeadline]
    : [params: AdminParams<M> & OwnDeadline];

interface OwnDeadline {
  /** The time limit of a call that needs longer than the client's `timeoutMs`, ms. At most 60,000. */
  readonly deadlineMs?: number;
}

type WriteMethod = {
  [M in AdminMethod]: AdminMethods[M]['kind'] extends 'write' ? M : never;
}[AdminMethod];

/**
 * The methods that change the cluster. The type makes the compiler refuse a list that differs from the method
 * registry.
 */
const WRITES: Readonly<Record<WriteMethod, true>> = {
  'broker.cordon': true,
  'broker.dismiss': true,
  'broker.drain': true,
  'broker.endMaintenance': true,
  'broker.maintenance': true,
  'broker.evict': true,
  'broker.readmit': true,
  'broker.remove': true,
  'broker.set': true,
  'broker.uncordon': true,
  'broker.undamp': true,
  'broker.undrain': true,
  'cluster.epochs.raise': true,
  'cluster.epochs.widen': true,
  'cluster.version.hold': true,
  'cluster.version.raise': true,
  'cluster.version.release': true,
  'import.abort': true,
  'import.begin': true,
  'import.commit': true,
  'import.part': true,
  'member.add': true,
  'member.promote': true,
  'member.remove': true,
  'member.replace': true,
  'member.update': true,
  'move.cancel': true,
  'move.cancelAll': true,
  'move.start': true,
  'placement.approve': true,
  'placement.discard': true,
  'placement.pause': true,
  'placement.rebalance': true,
  'placement.policy.set': true,
  'placement.resume': true,
  'raft.snapshot': true,
  'raft.transfer': true,
  'resource.alter': true,
  'resource.rename': true,
  'resource.create': true,
  'resource.delete': true,
  'resources.alter': true,
  'resources.delete': true,
  'resources.apply': true,
  'security.token.create': true,
  'security.token.revoke': true,
  'session.open': true,
  'shard.abandon': true,
  'shard.discardUnsaved': true,
  'shard.park': true,
  'shard.resume': true,
  'shard.adopt': true,
};

/** Whether a call changes something, and so needs a session. A dry run does not. */
export function isWrite(method: AdminMethod, params: Readonly<Record<string, unknown>>): boolean {
  return Object.hasOwn(WRITES, method) && params['dryRun'] !== true;
}
