import { describe, expect, it } from 'vitest';
import type { Change, ChangeSet } from '../../../src/state/index.ts';
import { ChangeRing } from '../../../src/watch/index.ts';

const set = (revision: number, rows = 1): ChangeSet => ({
  revision,
  changes: Array.from({ length: rows }, (): Change => ({ kind: 'brokerRemoved', id: `b${revision}` })),
});

function follow(ring: ChangeRing, after: number) {
  const seen: number[] = [];
  let lost = 0;
  const stop = ring.subscribe(
    after,
    ({ revision }) => seen.push(revision),
    () => lost++,
  );
  return { seen, stop, lost: () => lost };
}

describe('a subscription', () => {
  it('gets the changes after its revision, then each new one, in order and once', () => {
    const ring = new ChangeRing();
    for (const revision of [2, 3, 7]) ring.push(set(revision));
    const { seen, stop } = follow(ring, 2);
    expect(seen).toEqual([3, 7]);
    ring.push(set(9));
    expect(seen).toEqual([3, 7, 9]);
    stop();
    ring.push(set(10));
    expect(seen).toEqual([3, 7, 9]);
  });

  it('that starts between two revisions continues with the later one', () => {
    const ring = new ChangeRing();
    for (const revision of [2, 3, 7]) ring.push(set(revision));
    expect(follow(ring, 5).seen).toEqual([7]);
    expect(follow(ring, 7).seen).toEqual([]);
  });

  it('that is ahead of this node gets only changes it has not seen', () => {
    const ring = new ChangeRing();
    ring.push(set(3));
    const { seen } = follow(ring, 5);
    for (const revision of [4, 5, 6]) ring.push(set(revision));
    expect(seen).toEqual([6]);
  });

  it('may unsubscribe itself or another one during a delivery', () => {
    const ring = new ChangeRing();
    const seen: string[] = [];
    let stopB: () => void = () => undefined;
    const stopA = ring.subscribe(
      0,
      ({ revision }) => {
        seen.push(`a${revision}`);
        stopA();
        stopB();
      },
      () => undefined,
    );
    stopB = ring.subscribe(
      0,
      ({ revision }) => seen.push(`b${revision}`),
      () => undefined,
    );
    ring.push(set(1));
    ring.push(set(2));
    expect(seen).toEqual(['a1']);
  });
});

describe('the ring', () => {
  it('keeps a limited number of sets; a watcher behind its floor is lost, one at the floor continues', () => {
    const ring = new ChangeRing({ maxSets: 3, maxRows: 100 });
    for (let revision = 1; revision <= 6; revision++) ring.push(set(revision));
    expect(ring.floor).toBe(3);
    expect(follow(ring, 3)).toMatchObject({ seen: [4, 5, 6] });
    const behind = follow(ring, 2);
    expect(behind.seen).toEqual([]);
    expect(behind.lost()).toBe(1);
    ring.push(set(7));
    expect(behind.seen).toEqual([]);
  });

  it('keeps a limited number of rows; it delivers a larger set but does not keep it', () => {
    const ring = new ChangeRing({ maxSets: 100, maxRows: 10 });
    const { seen } = follow(ring, 0);
    ring.push(set(1, 6));
    ring.push(set(2, 6));
    expect(ring.floor).toBe(1);
    ring.push(set(3, 11));
    expect(ring.floor).toBe(3);
    expect(seen).toEqual([1, 2, 3]);
    expect(follow(ring, 3).seen).toEqual([]);
    expect(follow(ring, 2).lost()).toBe(1);
  });

  it('stays correct after many pushes', () => {
    const ring = new ChangeRing({ maxSets: 5, maxRows: 1_000 });
    for (let revision = 1; revision <= 500; revision++) {
      ring.push(set(revision));
      const from = Math.max(0, revision - 5);
      expect(ring.floor).toBe(from);
      expect(follow(ring, from).seen).toEqual(
        Array.from({ length: revision - from }, (_, i) => from + 1 + i),
      );
    }
  });

  it('becomes empty when a snapshot is installed, and tells each subscriber once', () => {
    const ring = new ChangeRing();
    ring.push(set(1));
    const { seen, lost } = follow(ring, 0);
    ring.reset(40);
    expect(lost()).toBe(1);
    expect(ring).toMatchObject({ floor: 40, revision: 40 });
    ring.push(set(41));
    expect(seen).toEqual([1]);
    expect(follow(ring, 39).lost()).toBe(1);
    expect(follow(ring, 40).seen).toEqual([41]);
  });

  it('refuses a revision that is not newer', () => {
    const ring = new ChangeRing();
    ring.push(set(4));
    expect(() => ring.push(set(4))).toThrow(/came after those of 4/);
  });
});

describe('a ring that changes during a delivery', () => {
  it('gives a set once to a watcher that subscribes while it is delivered', () => {
    const ring = new ChangeRing();
    const late: number[][] = [];
    ring.subscribe(
      0,
      () => late.push(follow(ring, 0).seen),
      () => undefined,
    );
    ring.push(set(1));
    expect(late).toEqual([[1]]);
  });

  it('sends no more of a backlog once it is reset', () => {
    const ring = new ChangeRing();
    for (const revision of [1, 2]) ring.push(set(revision));
    const events: unknown[] = [];
    const take = ({ revision }: ChangeSet): void => {
      events.push(revision);
      ring.reset(9);
    };
    ring.subscribe(0, take, () => events.push('lost'));
    expect(events).toEqual([1, 'lost']);
  });
});

it('a ring that was full has room for exactly its limits again after a snapshot', () => {
  const ring = new ChangeRing({ maxSets: 3, maxRows: 6 });
  for (const revision of [1, 2, 3, 4]) ring.push(set(revision, 2));
  ring.reset(10);
  for (const revision of [11, 12, 13]) ring.push(set(revision, 2));
  expect([ring.floor, follow(ring, 10).seen]).toEqual([10, [11, 12, 13]]);
});

it('a ring keeps to its limit of rows after it has dropped many sets', () => {
  const ring = new ChangeRing({ maxSets: 100, maxRows: 6 });
  for (let revision = 1; revision <= 30; revision++) {
    ring.push(set(revision, 2));
    expect(ring.floor).toBe(Math.max(0, revision - 3));
  }
});
