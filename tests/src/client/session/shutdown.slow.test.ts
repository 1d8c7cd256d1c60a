import { describe, expect, it } from 'vitest';
import { DEFAULT_BROKER_TIMINGS } from '../../../../src/control/index.ts';
import { MAX_STOPPING_MS } from '../../../../placement/model/index.ts';
import { LoadedWorld } from '../../../support/worlds/loaded-world.ts';

const TWO_COPIES = { shards: 6, replicationFactor: 2 };

/** Returns how long the shutdown took, virtual ms. */
async function close(w: LoadedWorld, id: string, timeoutMs?: number): Promise<number> {
  const fromMs = w.world.nowMs;
  await w.outcome(w.of(id).broker.close({ timeoutMs }));
  return w.world.nowMs - fromMs;
}

describe('a controlled shutdown', () => {
  it.each([TWO_COPIES, { shards: 8, replicationFactor: 3, minInSync: 2 }])(
    'of each broker in turn, without waiting for copies, loses nothing, copies nothing and stalls no shard: %o',
    async (stream) => {
      const w = await LoadedWorld.start(4, stream);
      w.startLoad(20);
      for (const id of ['b1', 'b2', 'b3', 'b4']) {
        await close(w, id);
        expect(w.row(id)).toMatchObject({ lifecycle: 'down', shutdown: 'stopped' });
        expect(w.ledBy(id)).toEqual([]);
        await w.advance(500);
        w.add(id);
        await w.until('it is back', () => w.row(id).lifecycle === 'live');
      }
      await w.verify();
      await w.advance(30_000);
      expect(w.longestGapMs).toBeLessThan(150);
      expect([w.copiesMade, w.unknownAppends]).toEqual([0, 0]);
      expect(w.ledBy('b4')).not.toEqual([]);
    },
  );

  it.each([2, 5, 100])(
    'drains a leader whose write of %i ms is under way when the fence arrives',
    async (syncMs) => {
      const w = await LoadedWorld.start(3, { replicationFactor: 3 });
      const { shard, leader: broker } = w.rows[0]!;
      Object.assign(w.disk(broker).faults, { syncMinMs: syncMs, syncMaxMs: syncMs });
      await w.outcome(w.request('append', shard, { records: ['first'] }));
      const stopping = w.quorum.leader!.propose(
        { type: 'setCondition', broker, incarnation: w.row(broker).incarnation, stopping: true },
        { deadlineMs: 1_000 },
      );
      const [, ...answers] = await w.outcome(
        Promise.all([
          stopping,
          ...['a', 'b', 'c', 'd'].map((record) => w.request('append', shard, { records: [record] })),
        ]),
        150,
      );
      expect(answers[0]).toMatchObject({ type: 'append.ok', offset: 1 });
      expect(JSON.stringify(answers)).not.toContain('outcome_unknown');
      await w.advance(100);
      expect(w.ledBy(broker)).toEqual([]);
      expect(await w.outcome(w.request('append', shard, { records: ['last'] }))).toMatchObject({
        type: 'append.ok',
      });
      expect(w.rows[0]).toMatchObject({ decision: { reason: 'shutdown' }, inSync: { length: 3 } });
    },
  );

  it.each([1, 2])(
    'finishes the appends of shards that it cannot hand over (%i copies)',
    async (replicationFactor) => {
      const w = await LoadedWorld.start(2, { shards: 4, replicationFactor });
      await w.write({ type: 'setMode', broker: 'b2', mode: 'maintenance', forMs: 60_000, reason: '' });
      Object.assign(w.disk('b1').faults, { syncMinMs: 100, syncMaxMs: 100 });
      await w.advance(10_000);
      const appends = Promise.all(
        w.ledBy('b1').map((shard) => w.request('append', shard, { records: ['r'] })),
      );
      await w.advance(20);
      // The mark of a clean stop is one of the writes that take 100 ms each.
      expect(await close(w, 'b1')).toBeLessThan(400);
      expect(new Set((await w.outcome(appends)).map(({ type }) => type))).toEqual(new Set(['append.ok']));
    },
  );

  it('ends the lease after a second if such an append hangs', async () => {
    const w = await LoadedWorld.start(1, {});
    Object.assign(w.disk('b1').faults, { syncMinMs: 5_000, syncMaxMs: 5_000 });
    w.startLoad(10_000);
    await w.advance(20);
    const closed = w.of('b1').broker.close();
    await w.until('the lease has ended', () => w.row('b1').shutdown === 'stopped', 1_100);
    await w.outcome(closed);
  });

  it.each([2, 3])(
    'hands over to a cordoned broker only if no other has a copy (%i copies)',
    async (copies) => {
      const w = await LoadedWorld.start(copies, { shards: 6, replicationFactor: copies });
      await w.write({ type: 'setMode', broker: 'b2', mode: 'cordon', forMs: 60_000, reason: '' });
      const led = w.ledBy('b1');
      await close(w, 'b1');
      for (const shard of led)
        expect(w.state.assignments.get(shard)).toMatchObject({
          leader: `b${copies}`,
          decision: { reason: 'shutdown' },
        });
    },
  );

  it('hands over 600 leaderships in two waves, despite a pause, approvals and one slot', async () => {
    const policy = {
      paused: true,
      approval: 'rebalance',
      maxConcurrentHandovers: 1,
      settleMs: 60_000,
    } as const;
    const w = await LoadedWorld.start(2, { shards: 1_200, replicationFactor: 2 }, policy);
    let most = 0;
    w.world.afterStep = () => void (most = Math.max(most, w.state.moving.size));
    expect(await close(w, 'b1')).toBeLessThan(1_000);
    expect([w.ledBy('b1').length, most]).toEqual([0, 500]);
  });

  it('ends the lease at its time limit, and what it still leads fails over at once', async () => {
    const w = await LoadedWorld.start(3, TWO_COPIES);
    w.of('b1').line.swallowed = new Set(['report']);
    expect(Math.floor((await close(w, 'b1', 2_000)) / 100)).toBe(20);
    await w.until('others lead', () => w.ledBy('b1').length === 0, 100);
  });

  it('does not end the lease of the process that this one has just replaced', async () => {
    const w = await LoadedWorld.start(3, TWO_COPIES);
    const stoppedAtMs = w.world.nowMs;
    await w.outcome(w.of('b1').broker.stop());
    w.add('b1');
    await w.until('it serves', () => w.of('b1').broker.serving.length === 2);
    await close(w, 'b1', 0);
    await w.until('another broker leads', () => w.ledBy('b1').length < 2, 7_000);
    expect(w.world.nowMs - stoppedAtMs).toBeGreaterThan(DEFAULT_BROKER_TIMINGS.leaseMs);
    await w.until('others lead', () => w.ledBy('b1').length === 0, 1_000);
  });

  it('does not wait for shards without another copy, which keep their records', async () => {
    const w = await LoadedWorld.start(2, { shards: 2 });
    w.startLoad(50);
    expect(await close(w, 'b1')).toBeLessThan(100);
    w.add('b1');
    await w.verify();
  });

  it('of all brokers at once ends at once, and every shard is served again though one of them does not return', async () => {
    const w = await LoadedWorld.start(3, TWO_COPIES);
    w.startLoad(50);
    await w.advance(200);
    const ids = ['b1', 'b2', 'b3'];
    await w.outcome(Promise.all(ids.map((id) => w.of(id).broker.close())), 500);
    for (const id of ids.slice(1)) w.add(id);
    await w.verify();
  });

  it('ends with the lease if no node answers', async () => {
    const w = await LoadedWorld.start(3, TWO_COPIES);
    for (const { process } of w.nodes.values()) process.kill();
    expect(await close(w, 'b1')).toBeLessThan(4_100);
  });

  it('does not count as a flap', async () => {
    const w = await LoadedWorld.start(2, TWO_COPIES);
    for (let restarts = 0; restarts < 3; restarts++) {
      await close(w, 'b1');
      w.add('b1');
      await w.until('it leads again', () => w.ledBy('b1').length === 3, 15_000);
    }
  });

  it('continues under a new Raft leader', async () => {
    const w = await LoadedWorld.start(3, TWO_COPIES);
    const closed = w.of('b1').broker.close();
    await w.until('it is stopping', () => w.row('b1').shutdown === 'stopping');
    w.quorum.elect('n2');
    await w.outcome(closed, 2_000);
    expect([w.row('b1').shutdown, w.ledBy('b1')]).toEqual(['stopped', []]);
  });

  it('comes before a leave, and the copies are replaced without waiting for the lease', async () => {
    const w = await LoadedWorld.start(3, TWO_COPIES);
    w.startLoad(20);
    await w.outcome(w.of('b1').broker.leave({ drain: false }));
    expect([w.row('b1').lifecycle, w.ledBy('b1')]).toEqual(['left', []]);
    await w.until('its copies are replaced', () => !w.state.copies.has('b1'), 3_000);
    await w.verify();
    expect(w.longestGapMs).toBeLessThan(150);
  });

  it('that is announced and never finished ends after five minutes', async () => {
    const w = await LoadedWorld.start(2, TWO_COPIES);
    await w.write({
      type: 'setCondition',
      broker: 'b1',
      incarnation: w.row('b1').incarnation,
      stopping: true,
    });
    await w.advance(MAX_STOPPING_MS - 1_000);
    expect(w.ledBy('b1')).toEqual([]);
    await w.until('it leads again', () => w.ledBy('b1').length === 3, 15_000);
  });

  it('refuses a time limit beyond five minutes, and the broker goes on', async () => {
    const w = await LoadedWorld.start(1, {});
    await expect(close(w, 'b1', MAX_STOPPING_MS + 1)).rejects.toMatchObject({ code: 'invalid_argument' });
    expect(w.of('b1').broker.serving).toHaveLength(1);
  });
});
