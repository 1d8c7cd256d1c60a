import { beforeEach, describe, expect, it } from 'vitest';
import { StateFeeder } from '../../../../src/control/planner/state-feeder.ts';
import { brokerRow, HandState } from '../../../support/fakes/hand-state.ts';

let state: HandState;
let feeder: StateFeeder;
let told: string[];

beforeEach(() => {
  [state, told] = [new HandState('b1'), []];
  state.shards(1, ['b1']);
  feeder = new StateFeeder(state.view, state.ring, () => void told.push('change'));
  start();
});

const start = (): void => feeder.start(() => void told.push('reset'));

/** Takes every part, and returns the names of its rows. A row that is gone has a minus. */
function parts(): string[][] {
  const all = [];
  for (let part = feeder.next(); part !== null; part = feeder.next()) {
    const { brokers, resources, assignments, gone } = part;
    all.push([
      ...brokers.map(({ id }) => id),
      ...resources.map(({ name }) => name),
      ...assignments.map(({ shard }) => shard),
      ...[...gone.brokers, ...gone.resources, ...gone.assignments].map((name) => `-${name}`),
    ]);
  }
  return all;
}

describe('the feeder of the planner', () => {
  it('announces a reset and then sends the whole state, at its start and after each snapshot', () => {
    for (let times = 0; times < 3; times++) {
      expect([told.splice(0), parts()]).toEqual([['reset', 'change'], [['b1', 's', 'stream:s/0']]]);
      state.shard('stream:s/0', ['b1']);
      told.pop();
      state.install(() => state.policy({}));
    }
  });

  it.each<[string, () => unknown]>([
    ['b2', () => state.broker('b2')],
    ['t', () => state.stream('t', 1)],
    ['stream:s/1', () => state.shard('stream:s/1', ['b1'])],
    ['-b1', () => state.write((rows) => rows.deleteBroker('b1'))],
    ['-stream:s', () => state.write((rows) => rows.deleteResource('stream:s'))],
    ['-stream:s/0', () => state.write((rows) => rows.deleteAssignment('stream:s/0'))],
  ])('sends the change %s on its own, and once', (name, change) => {
    parts();
    change();
    expect([told.at(2), parts(), parts()]).toEqual(['change', [[name]], []]);
  });

  it('fills each part with 1,000 rows of any kind', () => {
    parts();
    state.write((rows) => {
      for (let n = 0; n < 1_001; n++) rows.putBroker(brokerRow(`n${n}`));
    });
    state.shards(1_000, ['b1']);
    expect(parts().map(({ length }) => length)).toEqual([1_000, 1_000, 2]);
    start();
    expect(parts().map(({ length }) => length)).toEqual([1_000, 1_000, 3]);
  });

  it('follows the state once if it is started twice', () => {
    start();
    told = [];
    state.broker('b2');
    expect(told).toEqual(['change']);
  });

  it('keeps nothing and follows nothing once it is stopped', () => {
    state.shard('stream:s/0', ['b1']);
    feeder.stop();
    state.broker('b2');
    expect(parts()).toEqual([]);
  });
});
