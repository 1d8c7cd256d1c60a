import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../../placement/model/index.ts';
import type { Liveness } from '../../../../src/control/leases/liveness.ts';
import { OffsetBook } from '../../../../src/control/reports/offset-book.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../../../src/control/leases/timings.ts';
import { Unresponsive } from '../../../../src/control/outages/unresponsive.ts';
import type { StateView } from '../../../../src/state/index.ts';
import { assignmentRow, staged } from '../../../support/rows.ts';
import { LoadedWorld } from '../../../support/worlds/loaded-world.ts';

const STREAM = { shards: 8, replicationFactor: 3 };

/** The broker sends none of these requests any more, and a drain fences its shards. */
async function hang(w: LoadedWorld, broker: string, swallowed = ['report', 'confirm']): Promise<void> {
  w.of(broker).line.swallowed = new Set(swallowed);
  await w.write({ type: 'setDrain', broker, drain: true });
}

/** The broker restarts, and confirms nothing. */
async function restartMute(w: LoadedWorld, id: string): Promise<void> {
  await w.outcome(w.of(id).broker.stop());
  w.add(id);
  w.of(id).line.swallowed = new Set(['confirm']);
}

const evicted = (w: LoadedWorld): string[] =>
  [...w.state.brokers.values()].filter((row) => row.evicted).map(({ id }) => id);
const spared = async (w: LoadedWorld) => (await w.ask('cluster.concerns', {}, 1_000)).spared;
const policy = { settleMs: 0, maxConcurrentHandovers: 8, maxConcurrentMoves: 8 };

describe('a leader that sends heartbeats and nothing else', () => {
  it('is evicted at its third miss, loses no record, and may return after ten minutes', async () => {
    const w = await LoadedWorld.start(4, STREAM, policy);
    w.startLoad(1_000);
    await hang(w, 'b1');
    await w.advance(29_000);
    expect(evicted(w)).toEqual([]);
    await w.until('it is evicted', () => w.row('b1').evicted === 'unresponsive', 2_000);
    await w.verify();
    expect(w.longestGapMs).toBeLessThan(39_000);
    await w.advance(580_000);
    expect(evicted(w)).toEqual(['b1']);
    await w.until('it is back', () => evicted(w).length === 0, 30_000);
  });

  it('is evicted if it confirms but never drains', async () => {
    const w = await LoadedWorld.start(4, STREAM, policy);
    await hang(w, 'b1', ['report']);
    await w.until('it is evicted', () => evicted(w).length > 0);
  });

  it('starts from zero once it has responded', async () => {
    const w = await LoadedWorld.start(4, STREAM, policy);
    for (const shard of w.ledBy('b1')) {
      const to = w.state.assignments.get(shard)!.inSync.find((id) => id !== 'b1')!;
      const move = {
        shard,
        role: 'leader',
        from: null,
        to,
        dryRun: false,
        expectedGeneration: null,
        request: null,
      } as const;
      w.of('b1').line.swallowed = new Set(['report', 'confirm']);
      await w.ask('move.start', move, 1_000);
      await w.advance(1_000);
      await w.ask('move.cancel', move, 1_000);
      await w.advance(21_000);
      w.of('b1').line.swallowed = new Set();
      await w.calm();
    }
    expect(evicted(w)).toEqual([]);
  });

  it('stays if the policy says so', async () => {
    const w = await LoadedWorld.start(4, STREAM, { ...policy, evictUnresponsive: false });
    await hang(w, 'b1');
    await w.advance(60_000);
    expect(await spared(w)).toEqual([{ broker: 'b1', why: 'evictUnresponsive is off' }]);
  });

  it('stays if it has the last copy of a shard', async () => {
    const w = await LoadedWorld.start(2, { shards: 2 });
    await restartMute(w, 'b1');
    await w.advance(60_000);
    expect((await spared(w))?.[0]?.why).toContain('b1 has the last copy in sync');
  });

  it('gets no new shard after a missed confirmation, and its share once it confirms', async () => {
    const w = await LoadedWorld.start(2, { shards: 2 }, policy);
    await restartMute(w, 'b1');
    await w.advance(12_000);
    const [{ kind, name }] = w.state.resources.values();
    await w.write({ type: 'alterResource', kind, name, expectedRevision: null, shards: 8 });
    await w.advance(30_000);
    expect([w.ledBy('b1').length, w.ledBy('b2').length]).toEqual([1, 7]);
    w.of('b1').line.swallowed = new Set();
    await w.until('b1 has its share', () => w.ledBy('b1').length === 4);
  });

  it('stays if another broker is late too', async () => {
    const w = await LoadedWorld.start(5, STREAM, policy);
    await hang(w, 'b1');
    await hang(w, 'b2');
    await w.advance(90_000);
    expect(evicted(w)).toEqual([]);
    expect(await spared(w)).toHaveLength(2);
  });

  it('stays while another broker is evicted, also under a new Raft leader', async () => {
    const w = await LoadedWorld.start(5, STREAM, policy);
    await hang(w, 'b1');
    await w.until('b1 is replaced', () => !w.state.copies.has('b1'));
    w.quorum.elect('n2');
    await hang(w, 'b2');
    await w.advance(60_000);
    expect(await spared(w)).toEqual([{ broker: 'b2', why: 'b1 is evicted already' }]);
    await w.write({ type: 'removeBroker', broker: 'b1', incarnation: null });
    await w.until('b2 is evicted', () => evicted(w).includes('b2'), 11_000);
  });
});

it('a leader is not evicted for fences that time out because a copy does not reach it', async () => {
  const w = await LoadedWorld.start(3, { replicationFactor: 3 }, { paused: true });
  const { shard, leader, replicas } = w.rows[0]!;
  const to = replicas[1]!;
  for (let times = 1; times <= 4; times++) {
    w.network.setCut(to, leader, true);
    await w.ask(
      'move.start',
      { shard, role: 'leader', from: null, to, dryRun: false, expectedGeneration: null, request: null },
      1_000,
    );
    await w.advance(11_000);
    expect(w.rows[0]?.failedMoves).toBe(times);
    w.network.setCut(to, leader, false);
    await w.advance(3_000);
  }
  expect(evicted(w)).toEqual([]);
});

it.each([
  [['b1', 'b2'], 0],
  [['b1'], 1],
])(
  'a fence whose destination has just caught up, and began with %j in sync, counts %i misses',
  (inSync, misses) => {
    const brokers = new Map(
      ['b1', 'b2'].map((id) => [id, { id, incarnation: 1, disk: 'failed', lifecycle: 'live' }]),
    );
    const state = { brokers, policy: DEFAULT_POLICY } as unknown as StateView;
    const book = new OffsetBook(0);
    const liveness = { sessionLives: () => true } as unknown as Liveness;
    const unresponsive = new Unresponsive(state, liveness, book, DEFAULT_BROKER_TIMINGS);
    const move = staged({ step: 'fenced' });
    const fenced = assignmentRow('stream:s/0', ['b1', 'b2'], { state: 'draining', move, inSync: ['b1'] });
    const report = {
      shard: fenced.shard,
      generation: fenced.generation,
      leaderOffset: 9,
      followers: { b2: 9 },
    };
    book.note(report, { ...fenced, inSync }, { destination: undefined, nowMs: 0, policy: DEFAULT_POLICY });
    unresponsive.changed(fenced, { ...fenced, epoch: fenced.epoch + 1, failedMoves: 1 }, 0);
    expect(unresponsive.takeDue([], 0)).toHaveLength(misses);
  },
);
