import { expect, it } from 'vitest';
import { EvenkeelError } from '../../../src/errors.ts';
import { Activity, reported, timeApply } from '../../../src/node/index.ts';
import { ListMachine } from '../../raft/support/node-cluster.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

it('work is reported as ok, with the code of its error, or as an internal error', async () => {
  const endings: string[] = [];
  const works = [
    Promise.resolve(),
    Promise.reject(new EvenkeelError('stale', 'old')),
    Promise.reject(new Error('a bug')),
  ];
  await Promise.allSettled(works.map((work) => reported(work, (ending) => endings.push(ending))));
  expect(endings).toEqual(['ok', 'stale', 'internal']);
});

it('a state machine that is timed returns its results, and reports how long each turn took', () => {
  const [machine, activity, clock] = [new ListMachine(), new Activity(), new VirtualClock()];
  const times: number[] = [];
  activity.on('applied', (ms) => times.push(ms));
  machine.apply = () => (clock.jump(7), ['result']);
  timeApply(machine, activity, clock);
  expect([machine.apply([]), machine.apply([]), times]).toEqual([['result'], ['result'], [7, 7]]);
});
