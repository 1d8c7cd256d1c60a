import { describe, expect, it } from 'vitest';
import { CopyWorld } from '../../../support/worlds/copy-world.ts';

const BROKERS = ['b1', 'b2', 'b3', 'b4'];
const LOADING = { state: 'loading' } as const;
/** Two pairs of brokers, each of which shares its shards with nobody else. */
const pairs = (shards: number): string[][] =>
  Array.from({ length: shards }, (_, i) => [BROKERS[i % 4]!, BROKERS[(i % 4) ^ 1]!]);
const copiesOf = (world: CopyWorld): string[] => world.rows.map(({ replicas }) => replicas.toSorted().join());
const leadersOf = (world: CopyWorld): string[] => world.rows.map(({ leader }) => leader);

async function expectNobodyBlamed(world: CopyWorld): Promise<void> {
  expect(world.rows.filter(({ failedMoves, failures }) => failedMoves > 0 || failures)).toEqual([]);
  expect(await world.said('cluster health')).not.toContain('[-]');
}

describe('a copy that loads', () => {
  it('keeps its leadership while all copies load, and nobody is blamed', async () => {
    const world = await CopyWorld.open({ brokers: BROKERS, shards: pairs(8) });
    const leaders = leadersOf(world);
    world.stateOf = () => ({ ...LOADING, done: 7 });
    for (const id of BROKERS) world.startBroker(id);
    await world.advance(100_000);
    expect(leadersOf(world)).toEqual(leaders);
    expect(await world.said('cluster health')).toContain('its owner is still loading its copy');
    expect(await world.said('shard explain s/0')).toContain('the copy on b2 is loading (7 done)');
    world.stateOf = () => null;
    await world.advance(5_000);
    await expectNobodyBlamed(world);
  });

  it('blames nobody if leaders say only `activating`', async () => {
    const world = await CopyWorld.open({ brokers: BROKERS, shards: pairs(8) });
    world.hangs = () => true;
    world.unservedOf = (id, { leader }) => (id === leader ? { cause: 'activating' } : null);
    for (const id of BROKERS) world.startBroker(id);
    await world.advance(65_000);
    expect(await world.said('cluster health')).not.toContain('onActivate');
    world.hangs = () => false;
    world.unservedOf = () => null;
    await world.advance(10_000);
    await expectNobodyBlamed(world);
  });

  it('yields after fenceTimeoutMs to a copy in sync that does not load', async () => {
    const world = await CopyWorld.open({ brokers: BROKERS, shards: [['b1', 'b2', 'b3']] });
    world.stateOf = (id) => (id === 'b3' ? null : LOADING);
    world.startBroker('b1');
    await world.advance(20_000);
    expect(world.row).toMatchObject({ leader: 'b3', state: 'active' });
    await expectNobodyBlamed(world);
  });

  it.each(['b2', 'b3'])('on %s is passed over by a failover', async (loading) => {
    const world = await CopyWorld.open({ brokers: BROKERS, shards: [['b1', 'b2', 'b3']] });
    world.stateOf = (id) => (id === loading ? LOADING : null);
    world.clients.get('b1')!.stop();
    await world.until('the failover', () => world.row.leader !== 'b1', 60_000);
    expect(world.row.leader).not.toBe(loading);
  });
});

describe('a destination that copies by snapshot', () => {
  async function moveWith(done: (nowMs: number) => number): Promise<CopyWorld> {
    const policy = { moveStallMs: 10_000, moveTimeoutMs: 20_000 };
    const world = await CopyWorld.open({ brokers: BROKERS, shards: [['b1', 'b2']], policy });
    world.stateOf = (id) => (id === 'b3' ? { state: 'copying', done: done(world.world.nowMs) } : null);
    await world.cli('move start s/0 --role follower --from b2 --to b3');
    await world.advance(60_000);
    return world;
  }

  it('keeps its move for as long as `done` rises', async () => {
    expect((await moveWith((nowMs) => nowMs)).row).toMatchObject({ move: { to: 'b3' }, failedMoves: 0 });
  });

  it('loses its move if the snapshot begins again and again', async () => {
    expect((await moveWith((nowMs) => nowMs % 5_000)).row).toMatchObject({ move: null, failedMoves: 1 });
  });
});

describe('a broker that confirms late once, without a word', () => {
  it('keeps its copies, gets its leaderships back, and is not named by health', async () => {
    const world = await CopyWorld.open({ brokers: BROKERS, shards: pairs(24) });
    const copies = copiesOf(world);
    world.hangs = (id, { leader }) => id === 'b1' && leader === 'b1';
    world.startBroker('b1');
    await world.until('the failovers', () => !leadersOf(world).includes('b1'), 60_000);
    world.hangs = () => false;
    await world.advance(180_000);
    expect(copiesOf(world)).toEqual(copies);
    expect(leadersOf(world).filter((id) => id === 'b1')).toHaveLength(6);
    expect(await world.said('cluster health')).not.toContain('[-]');
  });
});
