import { expect, it } from 'vitest';
import {
  EVENTS,
  nextPauseEndMs,
  scopeFinder,
  stopsAfter,
  stopsAt,
  stopsRenamed,
  stopText,
  withCancellation,
  withPause,
  type Cause,
  type Stop,
} from '../../../../placement/model/index.ts';
import { cancelled, paused, SHARD } from '../../support/scene.ts';

const B1 = paused('broker', 'b1', 10);
const S = paused('resource', 'stream:s', 20);

it('a pause replaces or ends only the earlier pause of the same broker', () => {
  const stops = [cancelled('broker', 'b1'), paused('broker', 'b2'), { ...B1, reason: 'old' }];
  const change = { scope: 'broker', name: 'b1', reason: 'new' } as const;
  expect(withPause(stops, { ...change, forMs: 5 }, 100)).toEqual(
    stops.with(2, { ...B1, untilMs: 105, reason: 'new' }),
  );
  expect(withPause(stops, { ...change, forMs: null }, 100)).toEqual(stops.slice(0, 2));
  expect(withPause(stops, { ...change, name: 'b3', forMs: null }, 100)).toBe(stops);
});

it('a cancellation is listed once, beside pauses, and that of all moves replaces the earlier ones', () => {
  const [b1, b2, all] = [cancelled('broker', 'b1'), cancelled('broker', 'b2'), cancelled('all')];
  const some = [b1, b2].reduce(withCancellation, [B1]);
  expect(some).toEqual([B1, b1, b2]);
  expect(withCancellation(some, b1)).toEqual([B1, b2, b1]);
  const every = withCancellation(some, all);
  expect(every).toEqual([B1, all]);
  expect(withCancellation(every, b1)).toEqual([B1, all, b1]);
});

it('a cancellation outlasts only the events that come with moving shards, a rename and new loads', () => {
  const stops = [cancelled('all')];
  const names = Object.keys(EVENTS) as Cause['event'][];
  expect(names.filter((event) => stopsAfter(stops, { event }) === stops).join(' ')).toBe(
    'resource_renamed move_requested move_cancelled move_failed aim_missed in_sync_changed row_refused time_passed leader_needed load_changed size_changed',
  );
});

it.each<[Cause, Stop[]]>([
  [{ event: 'broker_down', broker: 'b1' }, [B1, S]],
  [{ event: 'broker_removed', broker: 'b2' }, [B1, S]],
  [{ event: 'broker_removed', broker: 'b1' }, [S]],
  [{ event: 'resource_deleted', resource: 'stream:s' }, [B1]],
])('a pause goes only with its own broker or resource: %j', (cause, left) => {
  expect(stopsAfter([B1, S], cause)).toEqual(left);
});

it('pauses end in the order of their times, and a cancellation has none', () => {
  const stops = [cancelled('all'), S, B1];
  expect([nextPauseEndMs(stops), nextPauseEndMs(stops.slice(0, 1))]).toEqual([10, Infinity]);
  expect(stopsAt(stops, 9)).toBe(stops);
  expect(stopsAt(stops, 10)).toEqual(stops.slice(0, 2));
});

it('the rename of another resource leaves the list of stops as it is', () => {
  const stops = [B1, S];
  expect(stopsRenamed(stops, { from: 'stream:t', to: 'stream:u' })).toBe(stops);
});

it.each<[Stop['scope'], string, boolean]>([
  ['all', '', true],
  ['broker', 'from', true],
  ['broker', 'to', true],
  ['broker', 'drops', true],
  ['broker', 'b9', false],
  ['resource', 'stream:s', true],
  ['resource', SHARD, false],
  ['shard', SHARD, true],
  ['shard', 'stream:s/1', false],
])('the scope %s "%s" covers a move of stream:s/0: %s', (scope, name, covers) => {
  const found = scopeFinder([{ scope, name }])(SHARD, { from: 'from', to: 'to', drops: 'drops' });
  expect(found !== undefined).toBe(covers);
});

it('a stop says what it holds back and how to end it', () => {
  expect([{ ...B1, reason: 'backup' }, S, cancelled('all')].map(stopText)).toEqual([
    'moves from and to b1 are paused (backup): `evenkeel placement resume --broker b1` lets them start',
    'moves of stream:s are paused: `evenkeel placement resume --resource stream:s` lets them start',
    'all moves are cancelled until the cluster changes or you run `evenkeel placement rebalance`',
  ]);
});
