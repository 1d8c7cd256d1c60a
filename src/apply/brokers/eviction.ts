import {
  evicted,
  EvictionCost,
  evictionUnderWay,
  isServing,
  readmitted,
} from '../../../placement/model/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { BrokerRow, ClusterState } from '../../state/index.ts';
import { silenceCopies, unknownBroker } from './lifecycle.ts';
import { done, refuse, type Outcome, type Sliced } from '../outcome.ts';
import { resourceOf } from '../resource.ts';
import { rowsOn } from '../row.ts';

/**
 * Evicts a broker. The check for shards that depend on it runs here, so two concurrent evictions cannot take
 * the last two copies of a shard. It removes no copy, and leaves a last copy in the in-sync set.
 */
export function* evictBroker(state: ClusterState, command: CommandOf<'evictBroker'>): Sliced<Outcome> {
  const { broker, unresponsive, force } = command;
  const row = state.brokers.get(broker);
  if (row === undefined) return unknownBroker(broker);
  const spared = unresponsive === null ? null : whySpared(state, row, unresponsive);
  if (spared !== null) return refuse('refused', spared);
  const { text: loss, refusal } = yield* measureCost(state, command);
  if (row.evicted === 'operator') return done({ loss });
  if (refusal !== null && !force) return refuse('refused', refusal);
  state.putBroker(evicted(row, unresponsive === null ? 'operator' : 'unresponsive', state.timeMs));
  yield* silenceCopies(state, command, { mayStillCopy: true });
  return done({ loss });
}

function whySpared(state: ClusterState, row: BrokerRow, incarnation: number): string | null {
  if (row.incarnation !== incarnation || !isServing(row)) return `incarnation ${incarnation} has ended`;
  return evictionUnderWay(state.brokers.values(), (id) => state.copies.has(id));
}

function* measureCost(state: ClusterState, command: CommandOf<'evictBroker'>): Sliced<EvictionCost> {
  const cost = new EvictionCost(command.broker, state.brokers, new Set(command.unheard));
  for (const row of yield* rowsOn(state, command.broker)) {
    const resource = resourceOf(state, row.shard);
    // A shard that no leader ever confirmed has no records.
    if (resource !== undefined && row.served !== 'never') cost.add(row, resource);
    yield;
  }
  return cost;
}

/** Lets an evicted broker register again. Its lifecycle stays `left` until it does. */
export function readmitBroker(state: ClusterState, { broker }: CommandOf<'readmitBroker'>): Outcome {
  const row = state.brokers.get(broker);
  if (row === undefined) return unknownBroker(broker);
  if (row.evicted !== undefined) state.putBroker(readmitted(row));
  return done({});
}
