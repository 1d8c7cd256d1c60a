// The load and the bytes of each broker, for the two sides of a comparison.
import type { Assignment, Broker, PlannedMove } from '../../../placement/model/index.ts';
import type { Loads } from '../brokers/reads.ts';
import { isGone } from '../brokers/state.ts';
import { sum } from '../ui/text.ts';
import type { Side } from './comparison.tsx';

export type Measures = Pick<Side, 'load' | 'size'>;

export interface Amounts {
  load: number;
  sizeBytes: number;
  /** Of its load. */
  readonly bound: number | null;
}

/** Bytes are level if they follow the weights of the brokers that take copies. */
export function measuresOf(brokers: readonly Broker[], byId: ReadonlyMap<string, Amounts>): Measures {
  const rows = brokers.map(({ id }) => byId.get(id) ?? { load: 0, sizeBytes: 0, bound: null });
  const [loads, sizes] = [
    rows.map(({ load }) => Math.max(0, load)),
    rows.map(({ sizeBytes }) => Math.max(0, sizeBytes)),
  ];
  const weights = brokers.map((broker) => (isGone(broker) || broker.drain ? 0 : broker.weight));
  const perWeight = sum(sizes) / Math.max(1, sum(weights));
  return {
    ...(sum(loads) > 0 && { load: { amounts: loads, bounds: rows.map(({ bound }) => bound) } }),
    ...(sum(sizes) > 0 && { size: { amounts: sizes, bounds: weights.map((weight) => weight * perWeight) } }),
  };
}

/**
 * Returns the amounts of the brokers once the moves are made.
 *
 * @param shards - the rows of the shards that move.
 * @returns `null` if a row is missing, as it is while the layout is only a preview.
 */
export function amountsAfter(
  now: Loads['brokers'],
  moves: readonly PlannedMove[],
  shards: readonly Assignment[],
): Map<string, Amounts> | null {
  const amounts = new Map(now.map((row): [string, Amounts] => [row.broker, { ...row }]));
  const rows = new Map(shards.map((row) => [row.shard, row]));
  const add = (broker: string | null, key: 'load' | 'sizeBytes', amount: number): void => {
    const row = amounts.get(broker ?? '');
    if (row !== undefined) row[key] += amount;
  };
  for (const { shard, role, from, to, drops, copies, state } of moves) {
    const row = rows.get(shard);
    if (row === undefined) return null;
    const { load = 0, sizeBytes = 0 } = row;
    // The destination of a move in flight is counted as a copy already.
    if (copies && state !== 'in_flight') add(to, 'sizeBytes', sizeBytes);
    add(drops, 'sizeBytes', -sizeBytes);
    if (role !== 'leader') continue;
    add(from, 'load', -load);
    add(to, 'load', load);
  }
  return amounts;
}
