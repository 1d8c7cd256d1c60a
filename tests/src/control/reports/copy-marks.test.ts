import { describe, expect, it } from 'vitest';
import { CopyWorld } from '../../../support/worlds/copy-world.ts';

const shard = 'stream:s/0';
const FAILED = { state: 'failed', error: 'cannot open redis://admin:hunter2@db\nat main' } as const;
const failsOn =
  (...ids: string[]): CopyWorld['stateOf'] =>
  (id) =>
    ids.includes(id) ? FAILED : null;
const open = (policy = {}): Promise<CopyWorld> =>
  CopyWorld.open({ brokers: ['b1', 'b2', 'b3'], shards: [['b1', 'b2']], policy });

describe('a copy that its broker reports as failed', () => {
  it('leaves the in-sync set with a masked error, and returns once it works', async () => {
    const world = await open();
    world.stateOf = failsOn('b2');
    await world.advance(3_000);
    expect(world.row).toMatchObject({ inSync: ['b1'], failedCopies: [{ broker: 'b2' }] });
    expect(world.row.failedCopies![0]!.error).toMatch(/^cannot open (?!.*(hunter2|main))/);
    const { appliedIndex } = world.state;
    await world.advance(5_000);
    expect(world.state.appliedIndex).toBe(appliedIndex);
    world.stateOf = failsOn();
    await world.advance(4_000);
    expect(world.row.inSync).toEqual(['b1', 'b2']);
    expect(world.row.failedCopies).toBeUndefined();
  });

  it('gives up its leadership at once, and nobody is blamed', async () => {
    const world = await open();
    world.stateOf = failsOn('b1');
    await world.advance(3_000);
    expect(world.row).toMatchObject({ leader: 'b2', state: 'active', inSync: ['b2'], failedMoves: 0 });
  });

  it('is not marked by a report of another generation', async () => {
    const world = await open();
    world.stateOf = (id, { generation }) => (id === 'b1' ? { ...FAILED, generation: generation - 1 } : null);
    await world.advance(5_000);
    expect(world.row.failedCopies).toBeUndefined();
  });

  it('cannot be added to the in-sync set, and every refusal says why', async () => {
    const world = await open();
    world.stateOf = failsOn('b2');
    await world.advance(3_000);
    const { generation } = world.row;
    const sound = { shard, generation, inSync: ['b1', 'b2'], leaderOffset: 0, followers: {} };
    const reports = [sound, { ...sound, generation: 1 }, { ...sound, shard: 'stream:none/0' }];
    expect(await world.outcome(world.clients.get('b1')!.report(reports))).toMatchObject([
      { result: 'stale', detail: 'b2 reports its copy as failed' },
      { result: 'stale', detail: `it is at generation ${generation}, not 1` },
      { result: 'unknown_shard', detail: 'it has no assignment' },
    ]);
    expect(await world.outcome(world.clients.get('b2')!.confirm([{ shard, generation }]))).toEqual([
      { shard, result: 'not_leader', detail: 'b1 leads it' },
    ]);
  });

  it('keeps its mark while it loads, and through restarts of its broker and of the node', async () => {
    const world = await open({ restoreAfterMs: 600_000 });
    world.stateOf = failsOn('b2');
    await world.advance(3_000);
    const { failedCopies } = world.row;
    world.stateOf = (id) => (id === 'b2' ? { state: 'loading' } : null);
    world.startBroker('b2');
    await world.advance(10_000);
    world.killHost('n1');
    await world.startNode();
    await world.advance(10_000);
    expect(world.row.failedCopies).toEqual(failedCopies);
    world.stateOf = failsOn();
    await world.advance(3_000);
    expect(world.row.failedCopies).toBeUndefined();
  });

  it('stays in sync as the last copy, and leads at a new epoch once it works', async () => {
    const world = await open();
    world.stateOf = failsOn('b2');
    await world.advance(3_000);
    const { epoch } = world.row;
    world.stateOf = failsOn('b1', 'b2');
    await world.advance(3_000);
    expect(world.row).toMatchObject({ leader: 'b1', inSync: ['b1'] });
    world.stateOf = failsOn();
    await world.advance(5_000);
    expect(world.row).toMatchObject({ leader: 'b1', state: 'active', inSync: ['b1', 'b2'] });
    expect(world.row.epoch).toBeGreaterThan(epoch);
  });
});
