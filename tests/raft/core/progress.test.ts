import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { NO_MEMBERS, type Snapshot } from '../../../raft/index.ts';
import { checkedLimits } from '../../../raft/limits.ts';
import { Progress } from '../../../raft/core/progress.ts';

function snapshotAt(index: number): Snapshot {
  const configuration = { ...NO_MEMBERS, voters: ['n1'] };
  return { meta: { index, term: 1, configuration }, bytes: 1, crc: 0 };
}

describe('progress of a peer', () => {
  test('hazard 17: after any replies in any order, next stays above match and the window is counted right', async () => {
    const step = fc.tuple(fc.nat(6), fc.nat(20), fc.nat(20));
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const progress = new Progress(5);
        for (const [kind, a, b] of steps) {
          if (kind === 0) progress.backOff(a, b);
          else if (kind === 1) progress.acknowledge(a);
          else if (kind === 2) progress.becomeReplicate();
          else if (kind === 3) progress.becomeProbe();
          else if (kind === 4) progress.becomeSnapshot(snapshotAt(a));
          else if (kind === 5) progress.startOver(a);
          else if (progress.state === 'replicate') progress.inflight.add((progress.next += 1) - 1, b);
          expect(progress.next).toBeGreaterThan(progress.match);
          expect(progress.inflight.count).toBeLessThanOrEqual(progress.next - 1 - progress.match);
        }
      }),
    );
  });

  test('an acknowledgement frees all appends up to its index', () => {
    const progress = new Progress(1);
    progress.becomeReplicate();
    for (const last of [3, 6, 9]) progress.inflight.add(last, 100);
    progress.acknowledge(6);
    expect(progress.status(true)).toMatchObject({
      match: 6,
      inflightMessages: 1,
      inflightBytes: 100,
    });
    expect(progress.isPaused(1, 1_000)).toBe(true);
    expect(progress.isPaused(2, 101)).toBe(false);
    expect(progress.isPaused(2, 100)).toBe(true);
  });

  test('after a failed snapshot the leader probes right behind it', () => {
    const progress = new Progress(4);
    progress.becomeSnapshot(snapshotAt(20));
    expect(progress.isPaused(9, 9)).toBe(true);
    progress.becomeProbe();
    expect(progress).toMatchObject({ state: 'probe', match: 0, next: 21 });
  });

  test('a snapshot stays pinned while the peer asks for it, and no longer once it has it or is idle', () => {
    const limits = checkedLimits({ snapshotIdleMs: 10_000 });
    const progress = new Progress(4);
    const snapshot = snapshotAt(20);
    progress.becomeSnapshot(snapshot);
    progress.tickSnapshot(9_000, limits);
    progress.chunkSent();
    progress.tickSnapshot(9_000, limits);
    progress.becomeProbe();
    expect(progress.pinned, 'a cut does not end the transfer').toBe(snapshot);
    progress.becomeSnapshot(snapshot);
    progress.tickSnapshot(1_000, limits);
    expect(progress.pinned, 'another offer does not count').toBeNull();
    progress.becomeSnapshot(snapshot);
    progress.acknowledge(19);
    expect(progress.pinned).toBe(snapshot);
    progress.acknowledge(20);
    expect(progress.pinned).toBeNull();
  });
});

test('the window of a peer is counted right over thousands of appends without a pause', () => {
  const progress = new Progress(1);
  progress.becomeReplicate();
  const wrong: number[] = [];
  for (let index = 1; index <= 2_500; index++) {
    progress.inflight.add(index, index);
    progress.acknowledge(index - 1);
    if (progress.inflight.count !== 1 || progress.inflight.totalBytes !== index) wrong.push(index);
  }
  expect(wrong).toEqual([]);
  progress.becomeProbe();
  expect([progress.inflight.count, progress.inflight.totalBytes]).toEqual([0, 0]);
});

describe('a probe at entry 9 of a peer that has acknowledged entry 4', () => {
  function probing(): Progress {
    const progress = new Progress(10);
    progress.acknowledge(4);
    progress.probeSent = true;
    return progress;
  }

  test('goes back no further than that, and takes one refusal for each time that it was sent', () => {
    const progress = probing();
    expect([progress.backOff(9, 2), progress.backOff(4, 2)]).toEqual([true, false]);
    expect(progress).toMatchObject({ match: 4, next: 5 });
    expect(progress.acknowledge(4)).toBe(false);
  });

  test('stays there if it starts again', () => {
    const progress = probing();
    progress.becomeProbe();
    expect(progress.next).toBe(10);
  });

  test('is not answered by a report of an earlier entry, even if it was repeated', () => {
    const progress = probing();
    progress.markProbeRepeated();
    progress.resumeAfter(8);
    expect(progress).toMatchObject({ next: 10, probeSent: true });
  });

  test('that a snapshot has followed ignores its late refusal, and goes on where a lost peer has the snapshot', () => {
    const progress = probing();
    progress.becomeSnapshot(snapshotAt(7));
    progress.probeSent = true;
    expect(progress.backOff(9, 2)).toBe(false);
    progress.resumeAfter(7);
    expect(progress).toMatchObject({ state: 'probe', next: 8 });
  });
});

test('a new window of a peer counts nothing of the one before', () => {
  const progress = new Progress(1);
  for (const bytes of [100, 7]) {
    progress.becomeReplicate();
    progress.inflight.add(1, bytes);
  }
  progress.acknowledge(1);
  expect(progress.inflight.totalBytes).toBe(0);
});
