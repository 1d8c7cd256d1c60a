import { resourceKey, type ClusterFile } from '../../../placement/model/index.ts';
import type { WhatIfEvent } from '../../../placement/index.ts';
import { MAX_BROKERS, MAX_RESOURCES, MAX_SHARDS } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';

/**
 * Checks that no event gives the simulated cluster more brokers, resources or shards than a cluster may have.
 *
 * @throws EvenkeelError `limit_exceeded`, with the first event that exceeds a limit
 */
export function checkEventLimits(file: ClusterFile, events: readonly WhatIfEvent[], name: string): void {
  const brokers = new Set(file.brokers.map((row) => row.id));
  const resources = new Map(file.resources.map((row) => [resourceKey(row), row.shards]));
  let shards = file.resources.reduce((sum, row) => sum + row.shards, 0);
  const setShards = (key: string, count: number): void => {
    shards += count - (resources.get(key) ?? 0);
    resources.set(key, count);
  };
  events.forEach(({ action }, i) => {
    if (action.type === 'join') brokers.add(action.broker.id);
    else if (action.type === 'remove') brokers.delete(action.broker);
    else if (action.type === 'create') setShards(resourceKey(action.resource), action.resource.shards);
    else if (action.type === 'delete') {
      setShards(action.resource, 0);
      resources.delete(action.resource);
    } else if (action.type === 'rename') {
      const count = resources.get(action.resource) ?? 0;
      resources.delete(action.resource);
      resources.set(action.resource.replace(/(?<=:).*/, action.to), count);
    } else if (action.type === 'setResource' && action.patch.shards !== undefined) {
      setShards(action.resource, action.patch.shards);
    } else if ('changes' in action) {
      // This event may delete any resources, so the counts restart at zero. The simulation checks the true
      // numbers.
      resources.clear();
      shards = 0;
    }
    checkLimit(`${name}[${i}].${action.type}`, 'brokers', brokers.size, MAX_BROKERS);
    checkLimit(`${name}[${i}].${action.type}`, 'resources', resources.size, MAX_RESOURCES);
    checkLimit(`${name}[${i}].${action.type}`, 'shards', shards, MAX_SHARDS);
  });
}

function checkLimit(place: string, what: string, count: number, limit: number): void {
  if (count <= limit) return;
  throw new EvenkeelError('limit_exceeded', `${place}: ${count} ${what}, at most ${limit} are allowed`);
}
