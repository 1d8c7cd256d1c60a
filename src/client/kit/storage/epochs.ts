import type { EpochStarts, StoredRecord } from './storage.ts';

/** Returns the epoch of the record before `offset`; 0 if there is none. */
export function epochBefore(epochs: EpochStarts, offset: number): number {
  return epochs.findLast(([, start]) => start < offset)?.[0] ?? 0;
}

/** Returns the epochs of a log that ends at `end`, after these records are appended. Throws if an epoch decreases. */
export function epochsWith(epochs: EpochStarts, end: number, records: readonly StoredRecord[]): EpochStarts {
  let all = epochs;
  records.forEach(({ epoch }, i) => {
    const last = all.at(-1)?.[0] ?? 0;
    if (epoch < last) throw new Error(`cannot append a record of epoch ${epoch} after epoch ${last}`);
    if (epoch > last) all = [...all, [epoch, end + i]];
  });
  return all;
}

/** Returns the epochs of a log that is cut at `end`. */
export function epochsBelow(epochs: EpochStarts, end: number): EpochStarts {
  return epochs.filter(([, start]) => start < end);
}

/** Returns the epochs of the records from `start` to `end`. The first of them then begins at `start`. */
export function epochsFrom(epochs: EpochStarts, start: number, end: number): EpochStarts {
  if (start >= end) return [];
  return [[epochBefore(epochs, start + 1), start], ...epochs.filter(([, offset]) => offset > start)];
}

/** Finds where each epoch of a log begins. Epochs never decrease, so a binary search does that. */
export async function searchEpochs(
  end: number,
  epochAt: (offset: number) => Promise<number>,
  first = 0,
): Promise<EpochStarts> {
  const epochs: [number, number][] = [];
  for (let start = first; start < end;) {
    const epoch = await epochAt(start);
    epochs.push([epoch, start++]);
    for (let later = end; start < later;) {
      const middle = Math.floor((start + later) / 2);
      if ((await epochAt(middle)) === epoch) start = middle + 1;
      else later = middle;
    }
  }
  return epochs;
}
