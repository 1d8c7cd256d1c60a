import { beforeEach, describe, expect, it } from 'vitest';
import { BrokerWorld } from '../../support/worlds/broker-world.ts';
import { resource } from '../../placement/support/rows.ts';

const MIB = 2 ** 20;
const SHARDS = [0, 1, 2, 3, 4, 5].map((n) => `stream:orders/${n}`);

describe('a copy onto a broker with little disk space', () => {
  let w: BrokerWorld;
  const state = () => w.quorum.machine.view;
  const onB2 = () => state().copies.get('b2') ?? 0;

  beforeEach(async () => {
    w = new BrokerWorld({ plans: true });
    for (const id of ['n1', 'n2', 'n3']) await w.node(id);
    w.quorum.elect('n1');
    w.broker('b1');
    await w.write({ type: 'createResource', resource: resource('orders', 6, { replicationFactor: 1 }) });
    await w.until('all are served', () =>
      SHARDS.every((shard) => state().assignments.get(shard)?.state === 'active'),
    );
    await w.write({
      type: 'setMeasures',
      shards: SHARDS.map((shard) => ({ shard, sizeBytes: 100 * MIB })),
      last: true,
    });
  });

  /** Starts b2 on a disk that each finished copy fills further. */
  function join(sizeBytes: () => number, keepFreeBytes = 0): void {
    const held = () =>
      state()
        .assignments.list()
        .filter(({ inSync }) => inSync.includes('b2')).length;
    Object.defineProperty(w.disk('b2').faults, 'freeBytes', { get: () => sizeBytes() - held() * 100 * MIB });
    w.broker('b2', { keepFreeBytes });
  }

  it.each([1, 6])(
    'starts only while it fits, with %i at once, and goes on when there is space',
    async (maxConcurrentMoves) => {
      await w.write({ type: 'setPolicy', expectedRevision: null, patch: { maxConcurrentMoves } });
      let sizeBytes = 260 * MIB;
      join(() => sizeBytes);
      await w.advance(25_000);
      expect(onB2()).toBe(2);
      const { blocked } = await w.outcome(w.nodes.get('n1')!.node.askLeader('cluster.concerns', {}, 1_000));
      expect(blocked).toEqual({
        reasons: { no_space: 1 },
        // Of its 60 MiB, the broker keeps a little over 12 for the work of its store.
        example: expect.stringContaining(
          'b2 has 47 MiB of disk space for new copies, and this one needs 125 MiB',
        ),
      });
      sizeBytes *= 2;
      await w.until('the third copy', () => onB2() === 3, 5_000);
    },
  );

  it('is not begun by a new Raft leader, or by hand', async () => {
    join(() => 1_000 * MIB, 900 * MIB);
    await w.advance(15_000);
    w.quorum.elect('n2');
    await w.advance(10_000);
    expect(onB2()).toBe(0);
    const move = { shard: SHARDS[0]!, role: 'leader', from: null, to: 'b2', request: null } as const;
    await expect(
      w.outcome(w.nodes.get('n2')!.node.askLeader('move.start', move as never, 1_000)),
    ).rejects.toThrow('b2 has 100 MiB');
  });
});
