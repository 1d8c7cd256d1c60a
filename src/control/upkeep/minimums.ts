import {
  lacksMinimum,
  SAFE_COPIES,
  SAFE_MIN_IN_SYNC,
  shardKey,
  type Resource,
} from '../../../placement/model/index.ts';
import type { Command } from '../../command/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';

/** The most commands that one call returns, because each rewrites all rows of a resource. */
const MAX_RAISED_AT_ONCE = 16;

type IsConnected = (broker: BrokerRow) => boolean;

/**
 * Returns the commands that give resources the `minInSync` that they lack, once that stops no append. Only copies on connected
 * brokers count, because an imported file or a cluster that was stopped may name brokers that never start.
 */
export function dueMinimums(state: StateView, isConnected: IsConnected): Command[] {
  const commands: Command[] = [];
  for (const resource of state.resources.values()) {
    if (!lacksMinimum(resource) || !hasSafeCopies(state, resource, isConnected)) continue;
    const { kind, name, revision: expectedRevision } = resource;
    commands.push({ type: 'alterResource', kind, name, expectedRevision, minInSync: SAFE_MIN_IN_SYNC });
    if (commands.length === MAX_RAISED_AT_ONCE) break;
  }
  return commands;
}

function hasSafeCopies(state: StateView, resource: Resource, isConnected: IsConnected): boolean {
  const serves = (id: string): boolean => {
    const broker = state.brokers.get(id);
    return broker !== undefined && isConnected(broker);
  };
  for (let number = 0; number < resource.shards; number++) {
    const inSync = state.assignments.get(shardKey(resource, number))?.inSync ?? [];
    if (inSync.filter(serves).length < SAFE_COPIES) return false;
  }
  return true;
}
