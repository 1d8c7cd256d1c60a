import { rowWithZeros } from '../../placement/layout/index.ts';
import type { Levels } from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { madeLater } from '../platform/encoding/json-in-slices.ts';
import { inSlices } from '../platform/slices.ts';

/**
 * Gives each resource in `leaders` a count for every broker, for an answer in JSON. That costs resources times brokers,
 * so each row is made only when it is written, and then forgotten.
 */
export async function addZerosLater(levels: Levels, clock: Clock): Promise<Levels> {
  const leaders: Record<string, Levels['leaders'][string]> = {};
  await inSlices(Object.entries(levels.leaders), clock, ([key, row]) => {
    leaders[key] = madeLater(() => rowWithZeros(levels, row));
  });
  return { ...levels, leaders };
}
