import { describe, expect, it } from 'vitest';
import { HandState } from '../../../../support/fakes/hand-state.ts';
import { Callers } from '../callers.ts';

/** A cache and a stream of one name, and a stream whose second shard is not placed. */
function cluster(): Callers {
  const state = new HandState('b1', 'b2', 'b3');
  state.stream('a', 1, { kind: 'cache' });
  state.stream('a', 2, { minInSync: 2 });
  state.stream('b', 3);
  state.shard('stream:b/2', ['b1', 'b3'], { state: 'draining', inSync: ['b1'] });
  state.shard('stream:b/0', ['b2', 'b3'], { load: 7 });
  state.shard('stream:a/1', ['b1', 'b2'], { inSync: ['b1'] });
  state.shard('stream:a/0', ['b2', 'b1'], {
    load: 2,
    aim: { leader: 'b1', replicas: ['b1', 'b2'], reason: 'balance' },
  });
  state.shard('cache:a/0', ['b1', 'b2'], { load: 2 });
  return new Callers(state);
}

describe('shard.list', () => {
  it.each([
    [{ limit: 5 }, 'cache:a/0 stream:a/0 stream:a/1 stream:b/0 stream:b/2', null],
    [{ limit: 2, after: 'stream:a/0' }, 'stream:a/1 stream:b/0', 'stream:b/0'],
    [{ after: 'stream:aa/7' }, 'stream:b/0 stream:b/2', null],
    [{ kind: 'cache' }, 'cache:a/0', null],
    [{ resource: 'a' }, 'cache:a/0 stream:a/0 stream:a/1', null],
    [{ leader: 'b1', kind: 'stream' }, 'stream:a/1 stream:b/2', null],
    [{ leader: 'b2', broker: 'b3' }, 'stream:b/0', null],
    [{ broker: 'b1', resource: 'a', after: 'stream:a/0', limit: 1 }, 'stream:a/1', null],
    [{ search: 'M:A/' }, 'stream:a/0 stream:a/1', null],
    [{ affected: true }, 'stream:a/1 stream:b/2', null],
    [{ moving: true }, 'stream:a/0', null],
    [{ top: 'load' }, 'stream:b/0 cache:a/0 stream:a/0', null],
    [{ top: 'load', limit: 2 }, 'stream:b/0 cache:a/0', null],
    [{ top: 'sizeBytes' }, '', null],
  ])('with %j returns %s and goes on after %s', async (params, shards, next) => {
    const page = await cluster().call<{ items: { shard: string }[]; next: string }>('shard.list', params);
    expect([page.items.map(({ shard }) => shard).join(' '), page.next]).toEqual([shards, next]);
  });

  it('with withProblems names the problems of the page, and the shards below minInSync', async () => {
    expect(await cluster().call('shard.list', { withProblems: true })).toMatchObject({
      problems: { 'stream:a/1': 'too_few_in_sync', 'stream:b/2': 'fenced' },
      refusingAppends: ['stream:a/1'],
    });
  });

  it('with unhealthy names the worst problem of each shard on the page, and counts the unplaced', async () => {
    const page = (params: object) => cluster().call('shard.list', { unhealthy: true, limit: 1, ...params });
    const [first, second] = [await page({}), await page({ after: 'stream:a/1' })];
    expect([first['problems'], first['unplaced']]).toEqual([{ 'stream:a/1': 'too_few_in_sync' }, 1]);
    expect([second['problems'], second['next']]).toEqual([{ 'stream:b/2': 'fenced' }, null]);
  });
});

it('placement.replication of one resource counts its shards that refuse appends', async () => {
  const { items } = await cluster().call('placement.replication', { resource: 'a', omitLeaders: true });
  expect(items).toMatchObject([{ resource: 'stream:a', short: 1, refusingAppends: 1 }]);
});

it('placement.shares of one resource leaves out the others of that name', async () => {
  const { items } = await cluster().call('placement.shares', { resource: 'cache:a' });
  expect(items).toMatchObject([{ resource: 'cache:a', counts: [1, 0, 0] }]);
});

it.each([
  ['stream:b/1', 'is not placed yet'],
  ['stream:b/3', 'no shard named'],
])('shard.show of %s, which has no assignment, says "%s"', async (shard, text) => {
  await expect(cluster().call('shard.show', { shard })).rejects.toThrow(text);
});
