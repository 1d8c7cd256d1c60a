import { describe, expect, it } from 'vitest';
import { setMeasures } from '../../../../src/apply/measures.ts';
import type { CommandOf } from '../../../../src/command/index.ts';
import { DEFAULT_BROKER_TIMINGS, type ControlOptions } from '../../../../src/control/index.ts';
import { ENTRY_PAUSE_MS, LoadRecorder } from '../../../../src/control/load/recorder.ts';
import type { LoadReportMessage } from '../../../../src/protocol/index.ts';
import { drained } from '../../../support/drained.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { QUIET } from '../../../support/worlds/broker-world.ts';

const WINDOW_MS = 60_000;
const INTERVAL_MS = WINDOW_MS / 6;

type Values = (shard: number) => Omit<LoadReportMessage, 'shard'>;

/** A recorder whose entries are applied at once. b1 leads every shard, and each has this load at first. */
class Rig {
  readonly clock = new VirtualClock({ thorough: true });
  readonly state = new HandState('b1', 'b2');
  readonly entries: (CommandOf<'setMeasures'> & { atMs: number })[] = [];
  readonly shards: string[];
  recorder = this.newLeader();
  isFailing = false;

  constructor(shards = 1, load?: number) {
    this.shards = this.state.shards(shards, ['b1', 'b2'], load === undefined ? {} : { load });
  }

  newLeader(): LoadRecorder {
    return new LoadRecorder({
      node: { state: this.state.view } as unknown as ControlOptions['node'],
      clock: this.clock,
      timings: DEFAULT_BROKER_TIMINGS,
      log: QUIET,
      onWritten: () => {},
      propose: async (proposed) => {
        if (this.isFailing) throw new Error('no quorum');
        const command = proposed as CommandOf<'setMeasures'>;
        this.entries.push({ ...command, atMs: this.clock.now() });
        this.state.write((state) => drained(setMeasures(state, command)));
      },
    });
  }

  row(shard = 0) {
    return this.state.view.assignments.get(this.shards[shard]!)!;
  }

  async report(times: number, values: Values, { broker = 'b1', everyMs = INTERVAL_MS } = {}) {
    for (let i = 0; i < times; i++) {
      await this.clock.advance(everyMs);
      this.recorder.note(
        broker,
        this.shards.map((shard, n) => ({ shard, ...values(n) })),
      );
    }
  }
}

function steady(load: number): Values {
  return () => ({ load });
}

/** Returns factors from 0.8 to 1.2. */
function noise(seed = 1): () => number {
  let state = seed;
  return () => 0.8 + (0.4 * (state = (state * 48_271) % 2_147_483_647)) / 2_147_483_647;
}

describe('the recorder of loads', () => {
  it('writes the first loads once, and nothing more in hours of noise of ±20 %', async () => {
    const rig = new Rig(200);
    const factor = noise();
    await rig.report(1_000, (n) => ({ load: (n + 1) * 10 * factor() }));
    expect(rig.entries).toHaveLength(1);
    for (const n of rig.shards.keys())
      expect(Math.abs(rig.row(n).load! / ((n + 1) * 10) - 1)).toBeLessThan(0.15);
  });

  it('writes nothing for noise that stays at one end for several windows', async () => {
    const rig = new Rig(1, 80);
    for (let i = 0; i < 5; i++) {
      await rig.report(40, steady(120));
      await rig.report(40, steady(80));
    }
    expect(rig.entries).toEqual([]);
  });

  it.each([0, 1e12])('writes nothing for a load of %d that touches seven reports', async (load) => {
    const rig = new Rig(1, 100);
    await rig.report(20, steady(100));
    await rig.report(7, steady(load));
    await rig.report(100, steady(100));
    expect(rig.entries).toEqual([]);
  });

  it('writes a shift once, within two windows, although it reaches the shards at different times', async () => {
    const rig = new Rig(3, 100);
    await rig.report(20, steady(100));
    await rig.report(1, (n) => ({ load: [300, 100, 100][n]! }));
    await rig.report(11, (n) => ({ load: [1_000, 10, 120][n]! }));
    expect(rig.entries).toHaveLength(1);
    await rig.report(200, (n) => ({ load: [1_000, 10, 120][n]! }));
    expect(rig.entries).toHaveLength(1);
    expect([0, 1, 2].map((n) => rig.row(n).load)).toEqual([1_000, 10, 120]);
  });

  it('does not write the burst of one shard along with the shift of another', async () => {
    const rig = new Rig(2, 100);
    await rig.report(7, (n) => ({ load: n === 0 ? 500 : 100 }));
    await rig.report(6, (n) => ({ load: n === 0 ? 500 : 1e6 }));
    expect(rig.entries).toMatchObject([{ shards: [{ shard: 'stream:s/0', load: 500 }] }]);
  });

  it('writes a change of a third after about eleven windows, and one of a fifth never', async () => {
    const third = new Rig(1, 100);
    await third.report(60, steady(133));
    expect(third.entries).toEqual([]);
    await third.report(10, steady(133));
    expect(third.row().load).toBe(133);
    const fifth = new Rig(1, 100);
    await fifth.report(200, steady(120));
    expect(fifth.entries).toEqual([]);
  });

  it('writes the mean of traffic that comes in regular batches', async () => {
    const rig = new Rig();
    let turn = 0;
    await rig.report(200, () => ({ load: turn++ % 4 === 0 ? 400 : 0 }));
    expect(rig.entries).toHaveLength(1);
    expect(rig.row().load).toBe(100);
  });

  it('keeps the values when a new leader of the shard counts from zero, and under a new Raft leader', async () => {
    const rig = new Rig(1, 100);
    await rig.report(20, steady(100));
    rig.state.shard('stream:s/0', ['b2', 'b1'], { load: 100, generation: 9 });
    await rig.report(2, steady(0), { broker: 'b2' });
    await rig.report(20, steady(100), { broker: 'b2' });
    rig.recorder.close();
    rig.recorder = rig.newLeader();
    await rig.report(100, steady(110), { broker: 'b2' });
    expect(rig.entries).toEqual([]);
  });

  it('writes nothing for idle shards, missing values, or a broker that does not lead', async () => {
    const rig = new Rig();
    await rig.report(100, () => ({ load: 0, sizeBytes: 0 }));
    await rig.report(100, () => ({}));
    await rig.report(100, () => ({ load: 1e12, sizeBytes: 1e15 }), { broker: 'b2' });
    rig.recorder.note('b1', [
      { shard: 'stream:gone/0', load: 1 },
      { shard: 'nonsense', load: 1 },
    ]);
    await rig.clock.advance(10 * WINDOW_MS);
    expect(rig.entries).toEqual([]);
  });

  it('does not let frequent reports shorten the window', async () => {
    const rig = new Rig(1, 100);
    await rig.report(WINDOW_MS / 200, steady(1e6), { everyMs: 200 });
    await rig.report(WINDOW_MS / 100, steady(100), { everyMs: 200 });
    expect(rig.entries).toEqual([]);
  });

  it('does not join reports across a long silence', async () => {
    const rig = new Rig(1, 100);
    await rig.report(7, steady(500));
    await rig.clock.advance(4 * WINDOW_MS);
    await rig.report(2, steady(500));
    await rig.clock.advance(WINDOW_MS);
    expect(rig.entries).toEqual([]);
  });

  it('writes at most once a window for a broker whose values never rest', async () => {
    const rig = new Rig(4, 1);
    let load = 1;
    await rig.report(100, () => ({ load: (load *= 1.05) }));
    expect(rig.entries.length).toBeGreaterThan(5);
    for (const [i, { atMs }] of rig.entries.slice(1).entries())
      expect(atMs - rig.entries[i]!.atMs).toBeGreaterThanOrEqual(WINDOW_MS);
  });

  it('writes a large round in paced parts, with the loads last', async () => {
    const rig = new Rig(1_200);
    await rig.report(12, (n) => (n === 0 ? { load: 1 / 3 } : { sizeBytes: 123_456 }));
    expect(
      rig.entries.map(({ shards, last, atMs }) => [shards.length, last, atMs - rig.entries[0]!.atMs]),
    ).toEqual([
      [500, false, 0],
      [500, false, 100],
      [200, true, 200],
    ]);
    expect(rig.entries[2]!.shards.at(-1)).toEqual({ shard: 'stream:s/0', load: 0.333 });
    expect(rig.row(1).sizeBytes).toBe(123_000);
  });

  it('asks for a layout under the next Raft leader if a round was cut short', async () => {
    const rig = new Rig(501, 100);
    const shifted: Values = (n) => ({ load: n === 0 ? 900 : 115 });
    await rig.report(11, shifted);
    await rig.clock.advance(ENTRY_PAUSE_MS / 2);
    rig.isFailing = true;
    await rig.clock.advance(INTERVAL_MS);
    expect(rig.entries).toMatchObject([{ last: false }]);
    rig.recorder.close();
    rig.recorder = rig.newLeader();
    rig.isFailing = false;
    await rig.report(12, shifted);
    expect(rig.entries).toMatchObject([{ last: false }, { last: true, shards: [{ load: 900 }] }]);
  });

  it('writes a size again once it has changed by a quarter and by 64 KiB', async () => {
    const rig = new Rig();
    const stored = [];
    for (const sizeBytes of [1_000, 60_000, 1e6, 1.2e6, 1.3e6, 0]) {
      await rig.report(20, () => ({ sizeBytes }));
      stored.push(rig.row().sizeBytes);
    }
    expect(stored).toEqual([1_000, 1_000, 1e6, 1e6, 1.3e6, 0]);
  });

  it('tries again after an entry has failed', async () => {
    const rig = new Rig();
    rig.isFailing = true;
    await rig.report(14, steady(5));
    rig.isFailing = false;
    await rig.report(4, steady(5));
    expect(rig.row().load).toBe(5);
  });
});
