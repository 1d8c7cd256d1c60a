import { describe, expect, it } from 'vitest';
import { LoadedWorld } from '../../../support/worlds/loaded-world.ts';

const shard = 'stream:s/0';
const append = (w: LoadedWorld) => w.outcome(w.request('append', shard, { records: ['r'] }));
const alter = (w: LoadedWorld, patch: object) =>
  w.write({ type: 'alterResource', kind: 'stream', name: 's', expectedRevision: null, ...patch });
const OK = { type: 'append.ok' };
const REFUSED = { error: { code: 'too_few_in_sync', retriable: true } };

describe('minInSync', () => {
  it('refuses appends below it without storing them, serves reads, and explains why', async () => {
    const w = await LoadedWorld.start(3, { replicationFactor: 3, minInSync: 2 });
    const [, first = '', second = ''] = w.rows[0]!.replicas;
    await w.outcome(w.of(first).broker.close());
    expect(await append(w)).toMatchObject(OK);
    await w.outcome(w.of(second).broker.close());
    expect(await append(w)).toMatchObject(REFUSED);
    expect(await w.outcome(w.request('read', shard, {}))).toMatchObject({ end: 1 });
    expect((await w.ask('shard.explain', { shard }, 1_000)).waiting).toContainEqual({
      reason: 'too_few_in_sync',
      detail: 'it has 1 of the 2 copies in sync that an append needs (minInSync)',
    });
    w.add(first);
    await w.advance(1_000);
    expect(await append(w)).toMatchObject({ ...OK, offset: 1 });
  });

  it.each(['dies', 'lags'])('does not acknowledge a waiting append when the second copy %s', async (fate) => {
    const w = await LoadedWorld.start(2, { replicationFactor: 2, minInSync: 2 });
    const [leader = '', follower = ''] = w.rows[0]!.replicas;
    if (fate === 'dies') w.of(follower).process.kill();
    else w.network.setCut(leader, follower, true);
    expect(await append(w)).toMatchObject({ error: { code: 'outcome_unknown' } });
  });

  it('lets nobody read a record that too few copies have, not even from a leader that has restarted', async () => {
    const w = await LoadedWorld.start(2, { replicationFactor: 2, minInSync: 2 });
    const [leader = '', follower = ''] = w.rows[0]!.replicas;
    const read = () => w.outcome(w.request('read', shard, {}));
    await append(w);
    await w.outcome(w.of(follower).broker.stop());
    await append(w);
    expect(await read()).toMatchObject({ end: 1 });
    await w.outcome(w.of(leader).broker.close());
    w.add(leader);
    await w.advance(1_000);
    // The restarted leader cannot tell whether its second record was acknowledged.
    expect(await read()).toMatchObject({ records: [{ offset: 0 }], end: 2 });
    expect(await w.outcome(w.request('read', shard, { from: 1 }))).toMatchObject(REFUSED);
    w.add(follower);
    await w.calm();
    await w.advance(100);
    expect(await read()).toMatchObject({ records: [{ offset: 0 }, { offset: 1 }], end: 2 });
  });

  it('reaches a serving leader when it is raised and when it is lowered', async () => {
    const w = await LoadedWorld.start(2, { replicationFactor: 2 });
    await w.outcome(w.of(w.rows[0]!.replicas[1]!).broker.close());
    for (const [minInSync, answer] of [
      [2, REFUSED],
      [1, OK],
    ] as const) {
      await alter(w, { minInSync });
      await w.advance(100);
      expect(await append(w)).toMatchObject(answer);
    }
  });

  it('must stay between 1 and the replication factor', async () => {
    const w = await LoadedWorld.start(2, { replicationFactor: 2, minInSync: 2 });
    for (const patch of [{ minInSync: 0 }, { minInSync: 3 }, { replicationFactor: 1 }]) {
      await expect(alter(w, patch)).rejects.toThrow(/minInSync/);
    }
  });
});
