import type { BrokerStorage, DiskSpace } from './storage.ts';

/**
 * Asks a storage how much room it has. A storage that only offers `freeBytes` can reach `low`, but never
 * `full`.
 */
export function judgeSpace(storage: Pick<BrokerStorage, 'space' | 'freeBytes'>): DiskSpace {
  return storage.space?.() ?? ((storage.freeBytes?.() ?? Infinity) <= 0 ? 'low' : 'ok');
}

export const refusesAppends = (space: DiskSpace | undefined): boolean =>
  space === 'full' || space === 'exhausted';
