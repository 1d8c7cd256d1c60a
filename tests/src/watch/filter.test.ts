import { beforeEach, describe, expect, it } from 'vitest';
import { filterChanges } from '../../../src/watch/index.ts';
import { Harness } from '../apply/harness.ts';
import { assignmentRow, decided, staged } from '../../support/rows.ts';

let h: Harness;
let told: string[];

/** The changes a watch of b2 receives, in short form. */
beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2', 'b3']) h.register(id);
  h.create('s', { shards: 2 });
  told = [];
  h.ring.subscribe(
    h.state.revision,
    ({ changes }) => {
      for (const change of filterChanges(changes, { broker: 'b2' })) {
        if (change.kind === 'assignment') told.push(change.assignment.replicas.join());
        else if (change.kind === 'removed') told.push(`- ${change.shard}`);
        else told.push(change.kind);
      }
    },
    () => undefined,
  );
});

describe('a watch of one broker', () => {
  it('gets the rows that name the broker, and no others', () => {
    h.place({ shard: 'stream:s/0', next: decided(['b1', 'b3']) });
    h.place({ shard: 'stream:s/1', next: decided(['b1', 'b2']) });
    expect(told).toEqual(['b1,b2']);
  });

  it('gets a row once more, in its new state, when it stops matching', () => {
    h.place({ next: decided(['b1', 'b2']) });
    h.place({ step: 'drop', next: decided(['b1']) });
    h.confirm('b1');
    expect(told).toEqual(['b1,b2', 'b1']);
  });

  it('gets the removal of its rows', () => {
    h.place({ shard: 'stream:s/0', next: decided(['b1', 'b2']) });
    h.place({ shard: 'stream:s/1', next: decided(['b1', 'b3']) });
    told.length = 0;
    h.ok({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null });
    expect(told).toEqual(['- stream:s/0']);
  });

  it('gets every broker, but neither resources nor the policy', () => {
    h.register('b4');
    h.ok({ type: 'removeBroker', broker: 'b4', incarnation: null });
    h.create('t');
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
    expect(told).toEqual(['broker', 'brokerRemoved']);
  });
});

describe('a watch of everything', () => {
  it('gets every row', () => {
    const all: number[] = [];
    h.ring.subscribe(
      h.state.revision,
      ({ changes }) => all.push(filterChanges(changes, {}).length),
      () => undefined,
    );
    h.place({ shard: 'stream:s/0', next: decided(['b1', 'b3']) });
    h.create('t');
    expect(all).toEqual([1, 0]);
  });
});

it('a broker gets the row of a shard that is moving to it before it has a copy', () => {
  const assignment = assignmentRow('stream:s/0', ['b1'], { move: staged({ to: 'b2' }) });
  const count = (broker: string) =>
    filterChanges([{ kind: 'assignment', assignment, previous: null }], { broker }).length;
  expect(['b2', 'b3'].map(count)).toEqual([1, 0]);
});

it('a broker is not told that a shard is removed when it is only renamed', () => {
  const previous = assignmentRow('stream:s/0', ['b2']);
  const renamed = { kind: 'removed', shard: previous.shard, previous, renamedTo: 'stream:t/0' } as const;
  expect(filterChanges([renamed], { broker: 'b2' })).toEqual([]);
});
