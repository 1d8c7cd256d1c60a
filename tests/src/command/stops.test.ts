import { expect, it } from 'vitest';
import { MAX_COUNTER, type Stop } from '../../../placement/model/index.ts';
import { stopsProblem } from '../../../src/command/index.ts';
import { cancelled, paused } from '../../placement/support/scene.ts';
import { broker, resource } from '../../support/rows.ts';

const ROWS = { brokers: [broker('b1')], resources: [resource('s', 1_001)], assignments: [] };
const shards = (count: number) =>
  Array.from({ length: count }, (_, n) => cancelled('shard', `stream:s/${n}`));

it('a file may pause and cancel the same broker, and have a thousand stops beside that of all moves', () => {
  const stops = [
    paused('broker', 'b1'),
    cancelled('broker', 'b1'),
    cancelled('all'),
    paused('resource', 'stream:s'),
    ...shards(997),
  ];
  expect(stopsProblem(ROWS, stops)).toBeNull();
});

it.each<[string, Stop[]]>([
  ['at most 1000', shards(1_001)],
  ['names nothing of the scope all', [cancelled('all', 'b1')]],
  ['names nothing of the scope shard', [cancelled('shard', 's')]],
  ['a cancellation has none', [{ ...cancelled('all'), untilMs: 1 }]],
  ['a pause is of a broker or a resource', [paused('shard', 'stream:s/0')]],
  ['untilMs', [paused('broker', 'b1', MAX_COUNTER + 1)]],
  ['control character', [{ ...cancelled('all'), reason: '\n' }]],
])('the stops of a file are refused: %s', (message, stops) => {
  expect(stopsProblem(ROWS, stops)?.message).toContain(message);
});
