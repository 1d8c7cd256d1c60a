import { describe, expect, it } from 'vitest';
import { HandState } from '../../../../support/fakes/hand-state.ts';
import { Callers } from '../callers.ts';

/** b3 leads all of `orders`, and b1 has no copy of it. `audit` is level. */
function cluster(): HandState {
  const state = new HandState('b1', 'b2', 'b3');
  state.stream('audit', 3, { replicationFactor: 2 });
  state.shard('stream:audit/0', ['b1', 'b2']);
  state.shard('stream:audit/1', ['b2', 'b3']);
  state.shard('stream:audit/2', ['b3', 'b1']);
  state.stream('orders', 4, { replicationFactor: 2 });
  for (let n = 0; n < 4; n++) state.shard(`stream:orders/${n}`, ['b3', 'b2']);
  return state;
}

const shares = (params: object, state = cluster()) => new Callers(state).call('placement.shares', params);

describe('placement.shares', () => {
  it('sets leaderships against floors and ceilings, the worst resource first', async () => {
    expect(await shares({})).toMatchObject({
      brokers: ['b1', 'b2', 'b3'],
      total: { counts: [1, 1, 5], floors: [2, 2, 2], ceilings: [3, 3, 3], distance: 2 },
      items: [
        { resource: 'stream:orders', counts: [0, 0, 4], floors: [1, 1, 1], ceilings: [2, 2, 2], distance: 2 },
        { resource: 'stream:audit', counts: [1, 1, 1], distance: 0 },
      ],
      matches: 2,
      outOfLevel: 1,
    });
  });

  it('counts copies', async () => {
    expect(await shares({ by: 'copies', limit: 1 })).toMatchObject({
      items: [{ counts: [0, 4, 4], floors: [2, 2, 2], ceilings: [3, 3, 3], distance: 2 }],
    });
  });

  it('pages and searches, and keeps the totals of all resources', async () => {
    const audit = { items: [{ resource: 'stream:audit' }], total: { counts: [1, 1, 5] } };
    expect(await shares({ offset: 1 })).toMatchObject({ ...audit, matches: 2 });
    expect(await shares({ search: 'AUD' })).toMatchObject({ ...audit, matches: 1, outOfLevel: 0 });
    expect(await shares({ resources: 'audit,cache:none' })).toMatchObject({ ...audit, matches: 1 });
    await expect(shares({ resources: 'audit,' })).rejects.toThrow('"" is not a resource');
    await expect(shares({ resources: ','.repeat(9_000) })).rejects.toThrow(/^(?!.*not a resource).*8,?192/);
  });

  it('works without brokers and resources', async () => {
    expect(await shares({}, new HandState())).toMatchObject({
      brokers: [],
      items: [],
      total: { distance: 0 },
    });
  });
});
