import { vi } from 'vitest';
import { Offers } from '../../../placement/layout/flow/offers.ts';

/** Runs some work, and counts how often its flows read the costs of a position. */
export async function countingSteps<T>(work: () => T): Promise<{ result: Awaited<T>; steps: number }> {
  const read = vi.spyOn(Offers.prototype, 'read');
  try {
    return { result: await work(), steps: read.mock.calls.length };
  } finally {
    read.mockRestore();
  }
}
