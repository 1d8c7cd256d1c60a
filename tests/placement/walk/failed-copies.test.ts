import { describe, expect, it } from 'vitest';
import { CopyWorld } from '../../support/worlds/copy-world.ts';

const BROKERS = ['b1', 'b2', 'b3'];
const failsOn =
  (...ids: string[]): CopyWorld['stateOf'] =>
  (id) =>
    ids.includes(id) ? { state: 'failed', error: 'its files are gone' } : null;

async function withFailedFollower(
  brokers: Parameters<typeof CopyWorld.open>[0]['brokers'],
): Promise<CopyWorld> {
  const world = await CopyWorld.open({ brokers, shards: [['b1', 'b2']] });
  world.stateOf = failsOn('b2');
  await world.advance(3_000);
  return world;
}

describe('the replacement of a failed copy', () => {
  it('starts after restoreAfter, and drops the copy only once the new one is in sync', async () => {
    const world = await withFailedFollower(BROKERS);
    world.hangs = (id) => id === 'b3';
    await world.advance(20_000);
    expect(world.row.move).toBeNull();
    expect(await world.said('cluster health')).toMatch(
      /1 copy has failed: stream:s\/0 on b2: its files are gone/,
    );
    expect(await world.said('shard explain s/0')).toContain('the copy on b2 has failed: its files are gone');
    await world.advance(30_000);
    expect(world.row).toMatchObject({ replicas: BROKERS, move: { from: 'b2', to: 'b3', reason: 'restore' } });
    world.hangs = () => false;
    await world.advance(60_000);
    expect(world.row).toMatchObject({ replicas: ['b1', 'b3'], inSync: ['b1', 'b3'], move: null });
    expect(await world.said('cluster health')).not.toContain('[-]');
  });

  it('is called off if the copy returns first', async () => {
    const world = await withFailedFollower(BROKERS);
    world.hangs = (id) => id === 'b3';
    await world.until('the move', () => world.row.move !== null, 60_000);
    world.stateOf = failsOn();
    await world.advance(10_000);
    expect(world.row).toMatchObject({ replicas: ['b1', 'b2'], inSync: ['b1', 'b2'], move: null });
  });

  it.each([
    ['placement pause', 'placement resume'],
    ['broker maintenance b2 on', 'broker maintenance b2 off'],
    ['broker cordon b3', 'broker uncordon b3'],
  ])('waits after `%s`', async (stop, resume) => {
    const world = await withFailedFollower(BROKERS);
    expect((await world.cli(stop)).code).toBe(0);
    await world.advance(60_000);
    expect(world.row.replicas).toEqual(['b1', 'b2']);
    await world.cli(resume);
    await world.advance(10_000);
    expect(world.row.replicas).toEqual(['b1', 'b3']);
  });

  it('keeps the shard in two zones', async () => {
    const zones = { b1: 'a', b2: 'b', b3: 'a', b4: 'b' };
    const world = await withFailedFollower(Object.entries(zones).map(([id, zone]) => ({ id, zone })));
    await world.until('the move', () => world.row.move !== null, 60_000);
    expect(world.row.move?.to).toBe('b4');
  });

  it('drops nothing without a destination, and says why', async () => {
    const world = await withFailedFollower(['b1', 'b2']);
    await world.advance(60_000);
    expect(world.row.replicas).toEqual(['b1', 'b2']);
    expect(await world.said('shard explain s/0')).toContain('no other broker can take a copy');
  });
});

describe('a release that calls every copy failed', () => {
  it('costs no copy, and the cluster recovers with the next release', async () => {
    const brokers = [...BROKERS, 'b4'];
    const shards = brokers.map((id, i) => [id, brokers[(i + 1) % 4]!, brokers[(i + 2) % 4]!]);
    const world = await CopyWorld.open({ brokers, shards });
    for (let count = 1; count <= 4; count++) {
      world.stateOf = failsOn(...brokers.slice(0, count));
      await world.advance(3_000);
    }
    await world.advance(400_000);
    expect(world.rows.map(({ replicas }) => replicas)).toEqual(
      shards.map((ids) => expect.arrayContaining(ids)),
    );
    expect(world.rows.map(({ inSync }) => inSync.length)).toEqual([1, 1, 1, 1]);
    expect([...world.state.brokers.values()].filter(({ evicted }) => evicted)).toEqual([]);
    world.stateOf = failsOn();
    await world.advance(30_000);
    expect(world.rows.map(({ inSync }) => inSync.length)).toEqual([3, 3, 3, 3]);
    expect(await world.said('cluster health')).not.toContain('[-]');
  });
});

describe('a shard whose last copy in sync has failed', () => {
  async function withoutSoundCopy(): Promise<CopyWorld> {
    const world = await withFailedFollower(['b1', 'b2']);
    world.stateOf = failsOn('b1');
    await world.advance(5_000);
    return world;
  }

  it('shows the error, and lets an operator adopt another copy', async () => {
    const world = await withoutSoundCopy();
    expect(await world.said('cluster health')).toMatch(
      /last available copy in sync has failed: its files are gone.*shard adopt/,
    );
    expect(await world.said('shard adopt s/0 --from b1 --yes')).toContain('b1 reports its copy as failed');
    expect((await world.cli('shard adopt s/0 --from b2 --yes')).code).toBe(0);
    await world.advance(3_000);
    expect(world.row).toMatchObject({ leader: 'b2', state: 'active', inSync: ['b2'] });
  });

  it('can be abandoned', async () => {
    const world = await withoutSoundCopy();
    expect(await world.cli('shard abandon s/0 --yes')).toMatchObject({ code: 0 });
  });

  it('goes to a copy in sync that returns, if its leader says only `handler_fails`', async () => {
    const world = await CopyWorld.open({ brokers: ['b1', 'b2'], shards: [['b1', 'b2']] });
    world.hangs = (id, { leader }) => id === 'b2' && leader === 'b2';
    world.unservedOf = (id, row) =>
      world.hangs(id, row) ? { cause: 'handler_fails', error: 'no files' } : null;
    world.clients.get('b1')!.stop();
    await world.advance(20_000);
    expect(world.row).toMatchObject({ leader: 'b2', failedCopies: [{ broker: 'b2', error: 'no files' }] });
    world.startBroker('b1');
    await world.advance(5_000);
    expect(world.row).toMatchObject({ leader: 'b1', state: 'active' });
  });
});

describe('a copy that stays behind without a word', () => {
  it('gets the advice to move it', async () => {
    const world = await CopyWorld.open({ brokers: BROKERS, shards: [['b1', 'b2']] });
    world.hangs = (id) => id === 'b2';
    await world.advance(5_000);
    expect(await world.said('cluster health')).toContain(
      'evenkeel move start SHARD --role follower --from b2 --to BROKER',
    );
  });
});
