import { describe, expect, it } from 'vitest';
import { shardOfKey } from '../../../../src/protocol/index.ts';
import { decided } from '../../../support/rows.ts';
import { surfaceRig } from './surface-rig.ts';

function placed() {
  const rig = surfaceRig();
  const { harness } = rig.node;
  for (const id of ['b1', 'b2']) harness.register(id);
  harness.create('s', { shards: 3 });
  for (const n of [0, 1, 2]) harness.place({ shard: `stream:s/${n}`, next: decided(['b2', 'b1']) });
  return { ...rig, ...rig.connect(), harness };
}

describe('resolve', () => {
  it.each([
    ['local', 'resolve.ok'],
    ['linearizable', undefined],
  ])('with the consistency %s on a node without a quorum gets %s', async (consistency, type) => {
    const { barrier, ask } = placed();
    barrier.block();
    expect((await ask('resolve', { resource: 's', shard: 0, consistency }))?.['type']).toBe(type);
  });

  it('finds the shard that every client computes for a key', async () => {
    const { ask } = placed();
    for (const key of ['', 'a', 'b', 'c', 'd', 'e', 'f'])
      expect(await ask('resolve', { resource: 's', key })).toMatchObject({
        shard: `stream:s/${shardOfKey(key, 3)}`,
      });
  });

  it('returns the addresses of the leader, and the epoch apart from the generation', async () => {
    const { harness, ask } = placed();
    harness.confirm('b2');
    harness.report('b2', [{ inSync: ['b2'] }]);
    const { epoch, generation } = harness.assignment();
    expect(epoch).not.toBe(generation);
    expect(await ask('resolve', { resource: 's', shard: 0 })).toMatchObject({
      ...{ shardId: 'stream:s/0', leader: 'b2', addresses: { client: 'b2:9000' } },
      ...{ epoch, generation },
    });
  });
});
