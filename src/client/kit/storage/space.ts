import type { BrokerStorage, DiskSpace } from './storage.ts';

/** Asks a storage how much room it has. A storage that only counts its free bytes gets a warning, and never a refusal. */
export function judgeSpace(storage: Pick<BrokerStorage, 'space' | 'freeBytes'>): DiskSpace {
  return storage.space?.() ?? ((storage.freeBytes?.() ?? Infinity) <= 0 ? 'low' : 'ok');
}

export const refusesAppends = (space: DiskSpace | undefined): boolean =>
  space === 'full' || space === 'exhausted';
