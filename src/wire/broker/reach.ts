import type { Reach } from '../../access/index.ts';
import { ALL_RESOURCES } from '../../protocol/index.ts';
import type { StateView } from '../../state/index.ts';
import { keyOfResource, keyOfShard, reachOfBroker } from '../reach.ts';
import type { BrokerRequest } from './requests.ts';

/** Returns the resources that a broker's request concerns, for credentials that are limited. */
export function reachOfRequest(request: BrokerRequest, state: StateView): Reach {
  switch (request.type) {
    case 'register': {
      // Limited credentials may not register a store. Workers keep no records, and a refused store would make
      // the cluster's health fail.
      if (request.broker.storeId !== null) return null;
      // The resources of the broker that has this id now count too. Otherwise a team could end another team's
      // worker by taking its id.
      const before = state.brokers.get(request.broker.id);
      const named = reachOfBroker(request.broker.labels);
      const taken = before ? reachOfBroker(before.labels) : [];
      return named && taken && [...named, ...taken];
    }
    case 'watch':
      if (request.resources !== undefined)
        return request.resources.includes(ALL_RESOURCES) ? null : request.resources;
      return request.broker === null ? null : reachOfOwner(request.broker, state);
    case 'extendWatch':
      return request.resources;
    case 'heartbeat':
      // Workers copy no records, so limited credentials may not report on the links between brokers.
      if (request.links !== undefined || request.lostLeaders !== undefined) return null;
      return request.unserved?.flatMap(({ shards }) => Object.keys(shards).map(keyOfShard)) ?? [];
    case 'confirm':
      return request.shards.map(({ shard }) => keyOfShard(shard));
    case 'report': {
      const { shards, copies = [], loads = [], discards = [], prepared = [], work = [], kept } = request;
      // Workers keep no records, so limited credentials may not report kept copies.
      if (kept !== undefined) return null;
      return [...shards, ...copies, ...loads, ...discards, ...prepared, ...work].map(({ shard }) =>
        keyOfShard(shard),
      );
    }
    case 'resolve':
      return [keyOfResource(request.resource)];
    case 'inventory':
    case 'replaced':
      return null;
    case 'lastStart':
    case 'leave':
    case 'shutdown':
    case 'dying':
    case 'unwatch':
      return [];
  }
}

/**
 * Returns the resources that a watch of one broker's shards concerns. An unregistered id concerns the whole
 * cluster, because the watch would show the shards of whichever team takes that id later.
 */
function reachOfOwner(broker: string, state: StateView): Reach {
  return reachOfBroker(state.brokers.get(broker)?.labels);
}
