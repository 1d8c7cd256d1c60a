import { describe, expect, test } from 'vitest';
import { Applier } from '../../../raft/node/applier.ts';
import { checkedLimits, MemoryStorage, type RaftLimits } from '../../../raft/index.ts';
import { storeData, wholeSnapshot } from '../../support/snapshot-data.ts';
import { diskOf } from '../support/core-cluster.ts';
import { bytes, ListMachine } from '../support/node-cluster.ts';
import { OneCore, snapshotAt } from '../support/one-core.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

/** Nine entries of two bytes are committed, and none is applied. */
async function applying(limits: Partial<RaftLimits>) {
  const b = new OneCore({ disk: diskOf([1, 1, 1, 1, 1, 1, 1, 1, 1], 1, 9) });
  const [stateMachine, storage, clock] = [new ListMachine(), new MemoryStorage(), new VirtualClock()];
  await storage.load();
  const applier = new Applier({
    core: b.core,
    stateMachine,
    storage,
    clock,
    limits: checkedLimits({ trailingEntries: 0, ...limits }),
    onApplied: () => {},
  });
  /** Applies everything. Returns the indexes at which a snapshot was due, and not taken. */
  const dueAt = (): number[] => {
    const due: number[] = [];
    while (applier.isBehind) {
      applier.applySlice();
      if (applier.snapshotIsDue) due.push(applier.appliedIndex);
    }
    return due;
  };
  return { b, applier, stateMachine, storage, clock, dueAt };
}

test('one turn applies no more bytes than the limit', async () => {
  const { applier } = await applying({ maxApplyBytes: 7 });
  applier.applySlice();
  expect(applier.appliedIndex).toBe(3);
});

test('a state machine that returns more results than it got entries stops the node', async () => {
  const { applier, stateMachine } = await applying({ maxApplyEntries: 1 });
  stateMachine.apply = () => [1, 2];
  expect(() => applier.applySlice()).toThrow('2 results for 1 entries');
});

test('a snapshot whose data are missing stops the node', async () => {
  const { applier } = await applying({});
  await expect(applier.restore(snapshotAt(5))).rejects.toThrow('the storage has no byte 0 of snapshot 5');
});

test('a snapshot whose data are missing because a newer one has replaced it is given up without an error', async () => {
  const { applier, storage } = await applying({});
  const newer = await storeData(storage, wholeSnapshot(7, 1, bytes('[]')));
  await Promise.all([applier.restore(snapshotAt(5)), applier.restore(newer)]);
  expect(applier.appliedIndex).toBe(7);
});

describe('a snapshot is due', () => {
  test('at each multiple, and at every index once two of them were missed', async () => {
    const { b, applier, dueAt } = await applying({ snapshotEveryEntries: 3, maxApplyEntries: 1 });
    applier.applySlice();
    b.core.compact(snapshotAt(1));
    expect(dueAt()).toEqual([3, 6, 7, 8, 9]);
  });

  test.each([{ snapshotEveryBytes: 18 }, { snapshotAtRestBytes: 18 }])(
    'by %j only if something was applied since the last one, and bytes count from when that began',
    async (limits) => {
      const [covered, begun] = [await applying(limits), await applying(limits)];
      for (const { dueAt, clock } of [covered, begun]) {
        dueAt();
        clock.jump(1_000);
      }
      expect(begun.applier.snapshotIsDue).toBe(true);
      covered.b.compact();
      begun.applier.takeParts();
      expect([covered.applier.snapshotIsDue, begun.applier.snapshotIsDue]).toEqual([false, false]);
    },
  );

  test('by the bytes applied since a restore, not by those before it', async () => {
    const { applier, storage, dueAt } = await applying({ snapshotEveryBytes: 6, maxApplyEntries: 1 });
    applier.applySlice();
    await applier.restore(await storeData(storage, wholeSnapshot(4, 1, bytes('[]'))));
    expect(dueAt()).toEqual([7, 8, 9]);
  });

  test('after a rest, which turns without entries do not interrupt', async () => {
    const { applier, clock, dueAt } = await applying({ snapshotAtRestBytes: 1 });
    dueAt();
    clock.jump(1_000);
    applier.applySlice();
    expect(applier.snapshotIsDue).toBe(true);
  });

  test('for the highest index that a caller has asked for, until a snapshot covers it', async () => {
    const { b, applier, dueAt } = await applying({ snapshotEveryEntries: 9 });
    dueAt();
    b.compact();
    applier.askForSnapshot(9);
    expect(applier.snapshotIsDue).toBe(false);
    for (const index of [10, 9]) applier.askForSnapshot(index);
    expect(applier.snapshotIsDue).toBe(true);
  });
});
