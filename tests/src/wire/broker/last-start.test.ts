import { expect, it } from 'vitest';
import { surfaceRig } from './surface-rig.ts';

it.each([
  ['b1', 'store-b1', 4],
  ['b1', 'another', 0],
  ['b2', 'store-b1', 0],
])(
  'the last start of %s with the store %s is %d, once the node has caught up',
  async (broker, storeId, starts) => {
    const { node, clock, barrier, connect } = surfaceRig();
    const { socket, ask } = connect();
    barrier.block();
    await ask('lastStart', { broker, storeId });
    node.harness.register('b1', { starts: 4 });
    barrier.release();
    await clock.settle();
    expect(socket.sent).toEqual([{ id: 1, type: 'lastStart.ok', starts }]);
  },
);
