// The load and the bytes of each broker, for the two sides of a comparison.
import type { Broker } from '../../../placement/model/index.ts';
import { sum } from '../../../src/platform/sum.ts';
import { isGone } from '../brokers/state.ts';

/** How far from its bound an amount is marked while the policy has no tolerance, in percent. */
export const USUAL_TOLERANCE = 10;

/** The lists are in the order of the brokers. */
export interface Measure {
  readonly amounts: readonly number[];
  /** What each broker would have if all were level; `null` if it should have none. */
  readonly bounds: readonly (number | null)[];
  /** An amount is marked if it is further from its bound than this, in percent. */
  readonly tolerance: number;
}

interface BrokerLoad {
  readonly broker: string;
  readonly load: number;
  readonly bound: number | null;
}

/** Returns nothing if no broker has a load. */
export function loadMeasure(
  brokers: readonly Broker[],
  loads: readonly BrokerLoad[] | undefined,
  tolerance: number | null,
): Measure | undefined {
  const rows = new Map(loads?.map((row) => [row.broker, row]));
  const amounts = brokers.map(({ id }) => Math.max(0, rows.get(id)?.load ?? 0));
  return sum(amounts) > 0
    ? {
        amounts,
        bounds: brokers.map(({ id }) => rows.get(id)?.bound ?? null),
        tolerance: tolerance ?? USUAL_TOLERANCE,
      }
    : undefined;
}

/** Bytes are level if they follow the weights of the brokers that take copies. Returns nothing if there are none. */
export function sizeMeasure(
  brokers: readonly Broker[],
  bytes: Iterable<[string, number]>,
  tolerance: number | null,
): Measure | undefined {
  const byId = new Map(bytes);
  const amounts = brokers.map(({ id }) => byId.get(id) ?? 0);
  const weights = brokers.map((broker) => (isGone(broker) || broker.drain ? 0 : broker.weight));
  const perWeight = sum(amounts) / Math.max(1, sum(weights));
  return perWeight > 0
    ? {
        amounts,
        bounds: weights.map((weight) => weight * perWeight),
        tolerance: tolerance ?? USUAL_TOLERANCE,
      }
    : undefined;
}
