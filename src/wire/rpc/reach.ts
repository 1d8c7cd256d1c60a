import { namedResources } from '../../../placement/model/broker/workers.ts';
import type { Reach } from '../../access/index.ts';
import type { StateView } from '../../state/index.ts';
import { keyOfResource, keyOfShard, reachOfBroker } from '../reach.ts';

/** The parameters by which methods name what they concern. Each method's schema has checked those that it takes. */
interface Naming {
  readonly kind?: string;
  readonly name?: string;
  readonly to?: string;
  readonly price?: boolean;
  readonly id?: string;
  readonly broker?: string;
  readonly shard?: string;
  readonly resource?: string;
  readonly constraints?: { readonly brokers?: Readonly<Record<string, string>> } | null;
}

type ReachOf = (params: Naming, state: StateView) => Reach;

const nothing: ReachOf = () => [];
/**
 * The reach of a list. Without a filter it needs no resource, because the handler leaves out what is not in
 * the caller's `Scope`.
 */
const filtered: ReachOf = ({ resource }) => (resource === undefined ? [] : [keyOfResource(resource)]);
/**
 * The reach of a call on one resource. It includes the resources that the constraints name, because
 * constraints could put shards on their workers. A price concerns the whole cluster.
 */
const named: ReachOf = ({ kind, name, constraints, price }) =>
  price === true
    ? null
    : [`${kind}:${name}`, ...namedResources(constraints?.brokers).map(({ resource }) => resource)];
const ofShard: ReachOf = ({ shard = '' }) => [keyOfShard(shard)];
const ofWorker: ReachOf = ({ id = '' }, { brokers }) => reachOfBroker(brokers.get(id)?.labels);
/**
 * The reach of a list that is filtered by a resource's name. Without a kind, the list has both the stream and
 * the cache of that name.
 */
const listed: ReachOf = ({ kind, resource }, { resources }) => {
  if (resource === undefined) return [];
  if (kind !== undefined) return [`${kind}:${resource}`];
  const existing = [`stream:${resource}`, `cache:${resource}`].filter((key) => resources.has(key));
  return existing.length > 0 ? existing : [`stream:${resource}`];
};
const paused: ReachOf = ({ resource, broker }) =>
  resource === undefined || broker !== undefined ? null : [keyOfResource(resource)];

/** The methods that limited credentials may call, and what each call concerns. All others concern the whole cluster. */
export const METHOD_REACH: ReadonlyMap<string, ReachOf> = new Map(
  Object.entries<ReachOf>({
    'resource.show': named,
    'resource.create': named,
    'resource.alter': named,
    'resource.delete': named,
    'resource.rename': ({ kind, name, to }) => [`${kind}:${name}`, `${kind}:${to}`],
    resolve: named,
    'shard.list': listed,
    'shard.show': ofShard,
    'shard.explain': ofShard,
    'shard.park': ofShard,
    'shard.resume': ofShard,
    'shard.adopt': ofShard,
    'shard.abandon': ofShard,
    'shard.discardUnsaved': ofShard,
    'move.list': listed,
    'move.start': ofShard,
    'move.cancel': ofShard,
    'placement.pause': paused,
    'placement.resume': paused,
    'broker.show': ofWorker,
    'broker.drain': ofWorker,
    'broker.undrain': ofWorker,
    'broker.cordon': ofWorker,
    'broker.uncordon': ofWorker,
    'broker.undamp': ofWorker,
    'history.list': ({ shard, resource }) => [
      ...(shard === undefined ? [] : [keyOfShard(shard)]),
      ...(resource === undefined ? [] : [keyOfResource(resource)]),
    ],
    'resource.list': filtered,
    'broker.list': filtered,
    'cluster.health': filtered,
    'placement.replication': filtered,
    'placement.shares': ({ resource }) => (resource === undefined ? null : [keyOfResource(resource)]),
    'session.open': nothing,
    'security.whoami': nothing,
  }),
);
