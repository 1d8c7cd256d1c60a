import { describe, expect, it } from 'vitest';
import { runCli } from '../../../support/worlds/cli.ts';
import { EngineWorld } from '../../../support/worlds/engine-world.ts';

const ONE = { shards: 2, replicationFactor: 1 };
const REFUSAL = {
  code: 'refused',
  message: expect.stringContaining('stream:kv cannot get more shards: broker h1'),
};

describe('more shards', () => {
  it('are refused by default, by every call and its dry run', async () => {
    const world = await EngineWorld.open(['h1'], ONE);
    for (const dryRun of [false, true]) {
      const more = { shards: 3, dryRun };
      await expect(world.call('resource.alter', { name: 'kv', ...more })).rejects.toMatchObject(REFUSAL);
      await expect(world.call('resources.alter', { all: true, ...more })).rejects.toMatchObject(REFUSAL);
      await expect(
        world.call('resources.apply', { resources: [{ name: 'kv', shards: 3 }], dryRun }),
      ).rejects.toMatchObject(REFUSAL);
    }
    await world.call('resource.alter', { name: 'kv', shards: 2, labels: { team: 'web' } });
    expect(world.state.resources.get('stream:kv')).toMatchObject({ shards: 2, labels: { team: 'web' } });
  });

  it('are refused in an import that keeps the records', async () => {
    const world = await EngineWorld.open(['h1'], ONE);
    await world.advance(1_000);
    const { clock, net, endpoints } = world.connection(world.process('operator'));
    const options = { env: { EVENKEEL_ENDPOINTS: endpoints.join() }, environment: { net, clock } };
    const file = JSON.parse((await world.outcome(runCli(['export'], options))).out);
    file.resources[0].shards = 3;
    const files = { 'c.json': JSON.stringify(file) };
    const { note } = await world.outcome(
      runCli(['import', '-f', 'c.json', '--overwrite', '--yes'], { ...options, files }),
    );
    expect(note).toContain('stream:kv cannot get more shards');
  });

  it('are refused while the broker is down, and if an operator has replaced its labels', async () => {
    const world = await EngineWorld.open(['h1'], ONE);
    await world.call('broker.set', { id: 'h1', labels: { disk: 'ssd', 'evenkeel/fixed-shards': null } });
    await world.outcome(world.agents.get('h1')!.copies!.close({ timeoutMs: 0 }));
    await expect(world.call('resource.alter', { name: 'kv', shards: 3 })).rejects.toMatchObject(REFUSAL);
  });

  it('are allowed for a resource whose constraints keep it off such brokers', async () => {
    const world = await EngineWorld.open(['h1'], ONE, 1, { labels: { engine: 'kv' } });
    world.options = { fixedShards: false };
    await world.startHost('h2');
    await world.call('resource.create', {
      name: 'log',
      ...ONE,
      constraints: { notBrokers: { engine: 'kv' } },
    });
    await world.call('resource.alter', { name: 'log', shards: 3 });
    expect(world.state.resources.get('stream:log')!.shards).toBe(3);
  });

  it('are allowed with `fixedShards: false`', async () => {
    const world = await EngineWorld.open(['h1'], ONE, 1, { fixedShards: false });
    await world.call('resource.alter', { name: 'kv', shards: 3 });
    await world.until('the new shard', () => world.agents.get('h1')!.copies!.shards().length === 3);
  });
});

it('a dropped copy is deleted after keepDroppedMs', async () => {
  const world = await EngineWorld.open(['h1'], ONE, 1, { keepDroppedMs: 10_000 });
  const aside = () =>
    world
      .filesOf('h1')
      .below('data/aside')
      .filter((path) => path.endsWith('/log')).length;
  world.isWriting = false;
  await world.call('resource.delete', { name: 'kv' });
  await world.advance(8_000);
  const before = aside();
  await world.advance(5_000);
  expect({ before, after: aside() }).toEqual({ before: 2, after: 0 });
});
