import { expect, test } from 'vitest';
import { epochsWith, searchEpochs } from '../../../../../src/client/kit/storage/epochs.ts';

test.each([[[]], [[3]], [[1, 2, 3]], [[1, 1, 1, 1, 4, 4, 9]], [[2, 5, 5, 5, 5, 5, 5, 5]]])(
  'a search finds where each epoch of %j begins',
  async (epochs: number[]) => {
    const records = epochs.map((epoch) => ({ epoch, payload: new Uint8Array() }));
    expect(await searchEpochs(epochs.length, async (at) => epochs[at]!)).toEqual(epochsWith([], 0, records));
  },
);
