import { expect, it } from 'vitest';
import { BrokerWorld } from '../../support/worlds/broker-world.ts';
import { DataClient } from '../../support/worlds/data-client.ts';
import { replicated } from '../../support/rows.ts';

async function start(seedRecords = 0) {
  const w = new BrokerWorld({ plans: true });
  await w.node('n1');
  w.quorum.elect('n1');
  const { broker } = w.broker('b1', { seedRecords, copyRate: 10 });
  await w.write({ type: 'setPolicy', expectedRevision: null, patch: { settleMs: 0, moveStallMs: 5_000 } });
  const create = async (name: string): Promise<void> => {
    const count = broker.serving.length;
    await w.write({ type: 'createResource', resource: replicated(name, 1, { replicationFactor: 1 }) });
    await w.until('its shard', () => broker.serving.length > count);
  };
  const rename = async (name: string, to: string): Promise<void> => {
    await w.write({ type: 'renameResource', kind: 'stream', name, to, expectedRevision: null });
    await w.advance(100);
  };
  await create('a');
  return { w, broker, create, rename };
}

it('serves a renamed shard under its new name and its id, and a new shard under the old name', async () => {
  const { w, broker, create, rename } = await start();
  const client = new DataClient(w, 'b1:1');
  const append = (target: object) => w.outcome(client.request('append', { ...target, records: ['x'] }));
  const { epoch } = await append({ shard: 'stream:a/0' });
  await rename('a', 'b');
  expect(await append({ shard: 'stream:b/0' })).toMatchObject({ offset: 1, epoch });
  expect(await append({ shard: 'stream:a/0' })).toMatchObject({ error: { code: 'unavailable' } });
  await create('a');
  expect(await append({ shard: 'stream:a/0' })).toMatchObject({ offset: 0 });
  expect(await append({ shardId: 'stream:a/0' })).toMatchObject({ offset: 2, epoch });
  expect(await append({ shard: 'stream:b/0', shardId: 'stream:a/0' })).toMatchObject({
    error: { code: 'invalid_argument' },
  });
  await w.write({ type: 'deleteResource', kind: 'stream', name: 'a', expectedRevision: null });
  await w.advance(100);
  expect([broker.offsets('stream:a/0')?.end, broker.offsets('stream:a@2/0')]).toEqual([3, null]);
});

it('goes on with a long copy through a rename', async () => {
  const { w, rename } = await start(200);
  w.broker('b2');
  await w.write({
    type: 'alterResource',
    kind: 'stream',
    name: 'a',
    expectedRevision: null,
    replicationFactor: 2,
  });
  await w.advance(12_000);
  const row = (name: string) => w.quorum.machine.view.assignments.get(`stream:${name}/0`);
  const move = row('a')?.move;
  expect(move?.to).toBe('b2');
  await rename('a', 'b');
  await w.advance(2_000);
  expect(row('b')?.move).toEqual(move);
  await w.until('the copy', () => row('b')?.inSync.length === 2, 10_000);
});
