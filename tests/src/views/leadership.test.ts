import { expect, it } from 'vitest';
import { leadershipLines } from '../../../src/views/leadership.ts';

const event = (name, role = '', from = '', to = '', because = []) => ({
  event: name,
  revision: 1,
  resource: 'stream:s',
  shards: [0],
  brokers: [from, to],
  detail: ['move', role, from, to, ''],
  because,
});
const PLACED = event('shards_placed');
const PROMOTED = event('leader_promoted', 'leader', 'b1', 'b2', ['given', 'it has no leader']);
const FOLLOWER_MOVE = event('move_started', 'follower', 'b3', 'b4', ['given', 'a drain']);

it.each([
  [[PLACED, FOLLOWER_MOVE], 'b1', ['b1 has led it since it was placed']],
  [[PLACED, event('move_started', 'leader', 'b1', 'b3')], 'b1', ['b1 has led it since it was placed']],
  [[PLACED, PROMOTED, FOLLOWER_MOVE], 'b2', ['b2 took over from b1 in a failover: it has no leader']],
  [
    [PROMOTED, event('move_started', 'leader', 'b2', 'b1')],
    'b1',
    ['b1 took over from b2 in a move: an operator asked for it'],
  ],
  [[FOLLOWER_MOVE], 'b1', []],
  [[PLACED, { event: 'omitted', revision: 2, resource: null }], 'b2', []],
  [[PLACED, { ...PROMOTED, detail: ['given', 'of a restore'] }], 'b2', ['b2 leads it because of a restore']],
])('says why the leader leads: %#', (events, leader, lines) => {
  expect(leadershipLines(events, 'stream:s/0', leader)).toEqual(lines);
});
