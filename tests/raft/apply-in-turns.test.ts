import { describe, expect, test } from 'vitest';
import { Applier } from '../../raft/node/applier.ts';
import type { RaftCore } from '../../raft/core/core.ts';
import { checkedLimits } from '../../raft/limits.ts';
import {
  NO_MEMBERS,
  type Entry,
  type RestoreSteps,
  type Snapshot,
  type StateMachine,
} from '../../raft/index.ts';
import { VirtualClock } from '../support/fakes/virtual-clock.ts';

/** Takes `turnsOf(index)` calls to finish an entry, and one turn for each chunk of a restore. */
class SlowMachine implements StateMachine {
  readonly #turnsOf: (index: number) => number;
  #left = 0;
  state = 0;
  calls = 0;

  constructor(turnsOf: (index: number) => number) {
    this.#turnsOf = turnsOf;
  }

  get isPartWay(): boolean {
    return this.#left > 0;
  }

  apply([entry]: readonly Entry[]): unknown[] {
    if (entry === undefined) return [];
    this.calls += 1;
    this.#left = (this.#left || this.#turnsOf(entry.index)) - 1;
    if (this.#left > 0) return [];
    this.state = entry.index;
    return [`applied ${entry.index}`];
  }

  snapshot(): Uint8Array {
    return Uint8Array.of(this.state);
  }

  restore(_data: Uint8Array, index: number): void {
    this.state = index;
  }

  *restoreInSteps(index: number): RestoreSteps {
    while ((yield 'chunk') !== null) yield 'turn';
    this.state = index;
  }
}

class WatchedClock extends VirtualClock {
  /** Runs at the start of each turn. */
  onTurn: () => void = () => {};

  override defer(callback: () => void): void {
    super.defer(() => {
      this.onTurn();
      callback();
    });
  }
}

function fixture(turnsOf: (index: number) => number, commitIndex: number, snapshotEveryEntries = 1) {
  const log = { commitIndex, snapshotIndex: 0, snapshot: snapshotAt(0, 0) };
  const entry = (index: number): Entry => ({ index, term: 1, kind: 'command', data: new Uint8Array(1) });
  const core = {
    log,
    committedEntries: (after: number, { maxEntries }: { maxEntries: number }): Entry[] =>
      Array.from({ length: Math.min(log.commitIndex - after, maxEntries) }, (_, i) => entry(after + 1 + i)),
  };
  const stateMachine = new SlowMachine(turnsOf);
  const clock = new WatchedClock();
  const applied: string[] = [];
  const applier = new Applier({
    core: core as unknown as RaftCore,
    stateMachine,
    storage: { readChunk: () => Promise.resolve(Uint8Array.of(1)) },
    clock,
    limits: checkedLimits({ snapshotEveryEntries, trailingEntries: 0, snapshotAtRestBytes: 10 }),
    onApplied: ({ index }, result) => void applied.push(`${index}: ${String(result)}`),
  });
  return { applier, stateMachine, applied, log, clock };
}

/** A snapshot in chunks of one byte. */
function snapshotAt(index: number, bytes: number): Snapshot {
  const configuration = { ...NO_MEMBERS, voters: ['n1'] };
  return { meta: { index, term: 1, configuration }, bytes, crc: 0 };
}

describe('work that takes more than one turn', () => {
  test('an unfinished entry continues in later turns, resolves once, and no snapshot is taken in between', () => {
    const { applier, stateMachine, applied } = fixture((index) => (index === 2 ? 3 : 1), 3);
    const seen: [number, boolean, boolean][] = [];
    while (applier.isBehind) {
      applier.applySlice();
      seen.push([applier.appliedIndex, stateMachine.isPartWay, applier.snapshotIsDue]);
    }
    expect(seen).toEqual([
      [1, false, true],
      [1, true, false],
      [1, true, false],
      [2, false, true],
      [3, false, true],
    ]);
    expect(applied).toEqual(['1: applied 1', '2: applied 2', '3: applied 3']);
  });

  test('a slice ends where a snapshot is due, so that all members take it at the same index', () => {
    const { applier, log, stateMachine } = fixture(() => 1, 25, 10);
    stateMachine.apply = (entries) => entries.map(({ index }) => index);
    const due: number[] = [];
    while (applier.isBehind) {
      applier.applySlice();
      if (!applier.snapshotIsDue) continue;
      due.push(applier.appliedIndex);
      log.snapshotIndex = applier.appliedIndex;
    }
    expect(due).toEqual([10, 20]);
    log.commitIndex = 31;
    log.snapshotIndex = 23;
    while (!applier.snapshotIsDue) applier.applySlice();
    expect(applier.appliedIndex, 'another one in between does not move the next').toBe(30);
  });

  test.each([
    { bytes: 9, snapshotBytes: 0, isDue: false },
    { bytes: 10, snapshotBytes: 40, isDue: true },
    { bytes: 10, snapshotBytes: 41, isDue: false },
  ])(
    'after $bytes bytes behind a snapshot of $snapshotBytes, a rest makes another due: $isDue',
    async ({ bytes, snapshotBytes, isDue }) => {
      const { applier, log, clock } = fixture(() => 1, bytes, 100);
      log.snapshot = snapshotAt(0, snapshotBytes);
      while (applier.isBehind) {
        applier.applySlice();
        await clock.advance(999);
        expect(applier.snapshotIsDue).toBe(false);
      }
      await clock.advance(1);
      expect(applier.snapshotIsDue).toBe(isDue);
    },
  );

  test('a short entry that took many turns makes a snapshot due at rest, and only one', async () => {
    const { applier, log, clock } = fixture((index) => (index === 1 ? 3 : 1), 1, 100);
    const isDueAtRest = async (): Promise<boolean> => {
      while (applier.isBehind) applier.applySlice();
      await clock.advance(1_000);
      return applier.snapshotIsDue;
    };
    expect(await isDueAtRest()).toBe(true);
    applier.takeParts();
    Object.assign(log, { snapshotIndex: 1, commitIndex: 2 });
    expect(await isDueAtRest()).toBe(false);
  });

  test('a snapshot is restored one step per turn, and nothing is applied or snapshotted meanwhile', async () => {
    const { applier, stateMachine, log, clock } = fixture(() => 1, 1);
    applier.applySlice();
    expect(applier.snapshotIsDue).toBe(true);
    clock.onTurn = () => {
      applier.applySlice();
      expect([applier.appliedIndex, stateMachine.calls]).toEqual([1, 1]);
      expect([applier.snapshotIsDue, applier.isBehind]).toEqual([false, false]);
    };
    const restored = applier.restore(snapshotAt(5, 4));
    log.commitIndex = 6;
    await clock.settle();
    await restored;
    expect([applier.appliedIndex, stateMachine.state, clock.turns]).toEqual([5, 5, 4]);
    applier.applySlice();
    expect([applier.appliedIndex, stateMachine.calls, applier.isBehind]).toEqual([6, 2, false]);
  });

  test('a newer snapshot replaces the one being restored', async () => {
    const { applier, stateMachine, log, clock } = fixture(() => 1, 0);
    const first = applier.restore(snapshotAt(5, 3));
    await Promise.resolve();
    log.commitIndex = 9;
    const second = applier.restore(snapshotAt(9, 2));
    await clock.settle();
    await Promise.all([first, second]);
    expect([applier.appliedIndex, stateMachine.state, stateMachine.calls]).toEqual([9, 9, 0]);
  });
});
