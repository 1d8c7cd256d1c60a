import { compareShards, type FailedCopy } from '../../placement/model/index.ts';
import { inSlices } from '../platform/slices.ts';
import { counted } from '../platform/text/counted.ts';
import { perRevision, runningList } from '../views/index.ts';
import { fact, type Fact } from './facts.ts';

/** The copies of one broker that are marked as failed. `first` has been so for the longest time. */
export interface FailedOnBroker {
  readonly copies: number;
  readonly first: FailedCopy & { readonly shard: string };
}

const withFailedCopies = runningList(({ failedCopies }) => failedCopies !== undefined);

/** Returns the failed copies of each broker that has any, the oldest failure first. */
export const listFailedCopies = perRevision(async (state, clock): Promise<FailedOnBroker[]> => {
  const byBroker = new Map<string, FailedOnBroker>();
  await inSlices(await withFailedCopies(state, clock), clock, ({ shard, failedCopies = [] }) => {
    for (const failed of failedCopies) {
      const known = byBroker.get(failed.broker);
      const next = { copies: (known?.copies ?? 0) + 1, first: { ...failed, shard } };
      byBroker.set(
        failed.broker,
        known && oldestFirst(known, next) < 0 ? { ...next, first: known.first } : next,
      );
    }
  });
  return [...byBroker.values()].sort(oldestFirst);
});

function oldestFirst({ first: a }: FailedOnBroker, { first: b }: FailedOnBroker): number {
  return a.atMs - b.atMs || compareShards(a.shard, b.shard);
}

/** Returns the parts of the check `copies` that name the failed copies, and say what happens to them. */
export function failedCopiesText(failed: readonly FailedOnBroker[]): string[] {
  if (failed[0] === undefined) return [];
  const count = failed.reduce((sum, { copies }) => sum + copies, 0);
  const { shard, broker, error } = failed[0].first;
  const example = `${count > 1 ? ', such as' : ':'} ${shard} on ${broker}${error === '' ? '' : `: ${error}`}`;
  return [
    counted(count, 'copy has', 'copies have') + ` failed${example}`,
    'a failed copy is replaced after restoreAfter, unless it recovers',
  ];
}

export function failedCopyFacts(failed: readonly FailedOnBroker[]): Fact[] {
  return failed.map(({ copies, first }) => fact('copies_failed', { ...first, copies }));
}
