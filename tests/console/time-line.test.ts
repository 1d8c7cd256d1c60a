import { expect, it } from 'vitest';
import { timeLineOf } from '../../console/src/history/time-line.ts';

/** Events one second apart, each as its name, its brokers and the number of its shard. */
function history(...rows: [string, string, number?][]) {
  return rows.map(([event, brokers, shard], i) => ({
    id: i + 1,
    wallMs: 1_000 * i,
    event,
    brokers: brokers.split(' ').filter(Boolean),
    resource: shard === undefined ? null : 'stream:s',
    shards: shard === undefined ? [] : [shard],
    detail: `event ${i + 1}`,
  })) as never[];
}

const FIRST_TERM = { items: [], term: 1, leaderId: 'n1' };

it('joins the start of a move with its end, and tells how it ended', () => {
  const events = history(
    ['move_started', 'b1 b2', 0],
    ['move_started', 'b1 b10', 1],
    ['move_finished', 'b1 b2', 0],
    ['leader_promoted', 'b1 b2', 1],
    ['move_started', 'b2 b1', 0],
  );
  const { brokers, journeys } = timeLineOf(events, FIRST_TERM);
  expect(brokers).toEqual(['b1', 'b2', 'b10']);
  expect(
    journeys.map(({ from, to, start, end, outcome }) => [
      from,
      to,
      start.toFixed(2),
      end.toFixed(2),
      outcome,
    ]),
  ).toEqual([
    ['b1', 'b2', '0.00', '0.50', 'finished move'],
    ['b1', 'b10', '0.25', '0.75', 'given up'],
    ['b1', 'b2', '0.75', '0.75', 'failover'],
    ['b2', 'b1', '1.00', '1.00', 'open'],
  ]);
});

it('shows the Raft terms even where a filter has left the elections out', () => {
  const [early, down, late, up] = history(
    ['leader_elected', ''],
    ['broker_down', 'b1'],
    ['leader_elected', ''],
    ['broker_registered', 'b1'],
  );
  expect(timeLineOf([down!, up!], { ...FIRST_TERM, items: [early!, late!] }).terms).toEqual([
    { start: 0, end: 0.5, text: 'event 1' },
    { start: 0.5, end: 1, text: 'event 3' },
  ]);
  expect(timeLineOf([down!], FIRST_TERM).terms).toEqual([{ start: 0, end: 1, text: 'node n1, in term 1' }]);
});
