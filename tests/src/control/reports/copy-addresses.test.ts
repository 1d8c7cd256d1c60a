import { describe, expect, it } from 'vitest';
import { CopyWorld } from '../../../support/worlds/copy-world.ts';

const shard = 'stream:s/0';
const open = (): Promise<CopyWorld> =>
  CopyWorld.open({ brokers: ['b1', 'b2', 'b3'], shards: [['b1', 'b2']] });
const report = (world: CopyWorld, broker: string, address: string): Promise<void> =>
  world.outcome(world.clients.get(broker)!.reportAddresses([{ shard, address }]));

describe('the address of a copy', () => {
  it('reaches the other brokers without a new generation, and is written only once', async () => {
    const world = await open();
    const { generation } = world.row;
    await report(world, 'b2', 'b2:7001');
    await world.advance(100);
    expect(world.clients.get('b1')!.view.assignments.get(shard)).toMatchObject({
      generation,
      copyAddresses: [{ broker: 'b2', address: 'b2:7001' }],
    });
    const { appliedIndex } = world.state;
    await report(world, 'b2', 'b2:7001');
    await report(world, 'b3', 'b3:7001');
    expect(world.state.appliedIndex).toBe(appliedIndex);
  });

  it('outlasts a restart and a move, and goes with its copy or its store', async () => {
    const world = await open();
    for (const id of ['b1', 'b2']) await report(world, id, `${id}:7001`);
    world.startBroker('b1');
    await world.advance(10_000);
    await world.cli('move start s/0 --role follower --from b2 --to b3');
    await world.until('the move', () => !world.row.replicas.includes('b2'));
    expect(world.row.copyAddresses).toEqual([{ broker: 'b1', address: 'b1:7001' }]);
    world.startBroker('b1', 'another');
    await world.advance(10_000);
    expect(world.row.copyAddresses).toBeUndefined();
  });

  it.each(['', 'a\nb', 'ä'.repeat(129)])(
    'is refused if it is empty, has a control character or is too long (%#)',
    async (address) => {
      await expect(report(await open(), 'b1', address)).rejects.toMatchObject({ code: 'invalid_argument' });
    },
  );
});
