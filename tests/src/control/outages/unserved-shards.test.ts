import { beforeEach, describe, expect, it } from 'vitest';
import { UnservedShards } from '../../../../src/control/outages/unserved-shards.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const [S0, S1] = ['stream:s/0', 'stream:s/1'];
const OPENING = { state: 'assigning' } as const;

let state: HandState;
let clock: VirtualClock;
let table: UnservedShards;
let nowMs: number;

beforeEach(() => {
  state = new HandState('b1', 'b2');
  clock = new VirtualClock();
  nowMs = 0;
  table = new UnservedShards(state.view, clock, () => nowMs);
});

function write(atMs: number, shard: string, fields: object, how?: { restarted: boolean }): void {
  nowMs = atMs;
  table.note(state.shard(shard, ['b1', 'b2'], fields), how);
}

function unconfirmedAt(atMs: number): string[] {
  nowMs = atMs;
  return [...table.unconfirmed(10_000).keys()];
}

describe('a leader that has not confirmed', () => {
  it('is overdue once the limit has passed, until it confirms', () => {
    write(1_000, S0, OPENING);
    expect([unconfirmedAt(10_999), unconfirmedAt(11_000)]).toEqual([[], [S0]]);
    write(12_000, S0, {});
    expect([unconfirmedAt(99_000), table.get(S0)]).toEqual([[], undefined]);
  });

  it('starts to wait again at a new epoch, but not at every write, nor when it only restarts', () => {
    write(0, S0, OPENING);
    write(5_000, S0, { ...OPENING, generation: 99 });
    write(9_000, S0, { ...OPENING, epoch: 2 }, { restarted: true });
    expect(unconfirmedAt(10_000)).toEqual([S0]);
    write(10_000, S0, { ...OPENING, epoch: 3 });
    expect(unconfirmedAt(19_999)).toEqual([]);
  });

  it('does not hide those that wait longer when it starts to wait again', () => {
    write(0, S0, OPENING);
    write(1, S1, OPENING);
    write(5_000, S0, { ...OPENING, epoch: 2 });
    expect(unconfirmedAt(10_001)).toEqual([S1]);
  });

  it('waits from the start if it was active in between, even at the same epoch', () => {
    write(0, S0, OPENING);
    write(1, S0, {});
    write(5_000, S0, OPENING);
    expect([unconfirmedAt(14_999), unconfirmedAt(15_000)]).toEqual([[], [S0]]);
  });
});

it('a fence and the opening after it are one wait, also while its owner is down', () => {
  write(0, S0, { state: 'draining' });
  write(4_000, S0, { ...OPENING, epoch: 2 });
  expect(table.get(S0)).toMatchObject({ cause: 'opening', sinceMs: 0 });
  state.broker('b1', { lifecycle: 'down' });
  write(5_000, S0, { ...OPENING, epoch: 2 });
  expect([table.get(S0), table.vacant().length]).toMatchObject([{ cause: 'owner_down', sinceMs: 0 }, 1]);
});

it('a scan reads earlier rows in slices, takes each as it is then, and names at most 1,000 as overdue', async () => {
  state.shards(12_000, ['b1'], OPENING);
  const scanned = table.scan();
  expect([...table.list()].length).toBeLessThan(11_999);
  state.shard('stream:s/11999', ['b1']);
  await clock.advance(1);
  await scanned;
  expect([[...table.list()].length, unconfirmedAt(10_000).length]).toEqual([11_999, 1_000]);
});

it('a scan finds the shards of a broker that has gone or returned, although their rows are the same', async () => {
  state.shard(S0, ['b1', 'b2']);
  for (const [lifecycle, vacant] of [
    ['live', 0],
    ['down', 1],
    ['live', 0],
  ] as const) {
    state.broker('b1', { lifecycle });
    await table.scan();
    expect(table.vacant()).toHaveLength(vacant);
  }
});

it('a shard that is not active keeps its time, whatever the causes are meanwhile', () => {
  write(1_000, S0, OPENING);
  write(5_000, S0, { ...OPENING, inSync: ['b2'] });
  write(9_000, S0, { ...OPENING, epoch: 2 });
  expect(table.get(S0)).toMatchObject({ cause: 'opening', sinceMs: 1_000 });
});
