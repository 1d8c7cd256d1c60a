import { expect, it } from 'vitest';
import { BrokerClient } from '../../../../src/client/index.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { resource } from '../../../support/rows.ts';

it('a shard is placed again each time its broker dies before it has served the shard', async () => {
  const w = new BrokerWorld({ plans: true });
  await w.node('n1');
  w.quorum.elect('n1');
  const { view } = w.quorum.machine;
  await w.write({ type: 'createResource', resource: resource('orders', 1) });
  for (const id of ['b1', 'b2', 'b3']) {
    const process = w.process(id);
    const registration = { id, addresses: {} };
    // It never confirms the shard.
    new BrokerClient({ ...w.clientOptions(process), registration, handlers: {} }).start();
    await w.until(`${id} is to lead it`, () => view.assignments.get('stream:orders/0')?.leader === id);
    process.kill();
  }
  expect(view.assignments.get('stream:orders/0')).toMatchObject({ replicas: ['b3'], served: 'never' });
});
