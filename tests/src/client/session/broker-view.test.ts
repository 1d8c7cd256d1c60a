import { describe, expect, it } from 'vitest';
import type {
  BrokerPush,
  WatchedAssignment,
  WatchedBroker,
  WatchedChange,
} from '../../../../src/protocol/messages.ts';
import { BrokerView } from '../../../../src/client/session/broker-view.ts';
import { assignment, staged } from '../../../support/rows.ts';
import { shownBroker, shownRow } from '../../../support/fakes/scripted-node.ts';

const row = (shard: string): WatchedAssignment => ({
  ...assignment(shard, ['b1'], { generation: 5, epoch: 5 }),
  resourceRevision: 1,
});

const snapshot = (revision: number, shards: readonly string[], done: boolean): BrokerPush => ({
  type: 'watch.snapshot',
  watchId: 1,
  revision,
  assignments: shards.map(row),
  brokers: shards.map((shard) => ({ id: `of ${shard}` }) as WatchedBroker),
  done,
});

describe('the view of a broker', () => {
  it('shows a snapshot once it is complete', () => {
    const view = new BrokerView('b1');
    expect(view.take(snapshot(3, ['s/0'], false))).toBeNull();
    expect([view.assignments.size, view.revision]).toEqual([0, 0]);
    expect(view.take(snapshot(3, ['s/1'], true))).toEqual({ kind: 'all' });
    expect([...view.assignments.keys()]).toEqual(['s/0', 's/1']);
    expect(view.revision).toBe(3);
  });

  it.each([
    ['a lost connection', (view: BrokerView) => view.interrupt()],
    ['a resync', (view: BrokerView) => void view.take({ type: 'watch.resync', watchId: 1 })],
  ])('drops an incomplete snapshot after %s', (_, interrupt) => {
    const view = new BrokerView('b1');
    view.take(snapshot(3, ['s/0'], false));
    interrupt(view);
    view.take(snapshot(4, ['s/1'], true));
    expect([...view.assignments.keys()]).toEqual(['s/1']);
    expect([...view.brokers.keys()]).toEqual(['of s/1']);
    expect(view.revision).toBe(4);
  });

  it('forgets a broker that was removed', () => {
    const view = new BrokerView('b1');
    view.take(snapshot(3, ['s/0', 's/1'], true));
    const changes = [{ kind: 'brokerRemoved', id: 'of s/0' }] as const;
    expect(view.take({ type: 'watch.changes', watchId: 1, revision: 4, changes })).toEqual({
      kind: 'some',
      shards: [],
      brokers: ['of s/0'],
    });
    expect([...view.brokers.keys()]).toEqual(['of s/1']);
  });

  it('is at a revision that comes in parts once it has the last of them', () => {
    const view = new BrokerView('b1');
    view.take(snapshot(3, [], true));
    const part = (shard: string, more: object): BrokerPush => ({
      ...{ type: 'watch.changes', watchId: 1, revision: 5, ...more },
      changes: [{ kind: 'assignment', assignment: row(shard) }],
    });
    view.take(part('s/0', { more: true }));
    expect(view.revision).toBe(3);
    view.take(part('s/1', {}));
    expect(view.revision).toBe(5);
  });
});

describe('the rows in the view of a broker', () => {
  const change = (view: BrokerView, ...changes: WatchedChange[]) =>
    view.take({ type: 'watch.changes', watchId: 1, revision: view.revision + 1, changes });
  const put = (one: WatchedAssignment): WatchedChange => ({ kind: 'assignment', assignment: one });

  it('are those of the last snapshot alone', () => {
    const view = new BrokerView('b1');
    view.take(snapshot(3, ['s/0'], true));
    view.take(snapshot(4, ['s/1'], false));
    expect([...view.assignments.keys()]).toEqual(['s/0']);
    view.take(snapshot(4, ['s/2'], true));
    expect([...view.assignments.keys()]).toEqual(['s/1', 's/2']);
    expect([...view.brokers.keys()]).toEqual(['of s/1', 'of s/2']);
  });

  it('are those that give it a copy or move one to it, and each change names its shards and brokers', () => {
    const view = new BrokerView('b1');
    view.take(snapshot(3, ['s/0', 's/1'], true));
    const update = change(
      view,
      put(shownRow('s/0', ['b2'])),
      { kind: 'removed', shard: 's/1' },
      put(shownRow('s/2', ['b2'], { move: staged({ from: 'b2', to: 'b1' }) })),
      { kind: 'broker', broker: shownBroker('b2') },
    );
    expect(update).toEqual({ kind: 'some', shards: ['s/0', 's/1', 's/2'], brokers: ['b2'] });
    expect([[...view.assignments.keys()], view.brokers.has('b2')]).toEqual([['s/2'], true]);
  });

  it('are at the revision of the last progress, and never at an older one', () => {
    const view = new BrokerView('b1');
    for (const revision of [9, 8])
      expect(view.take({ type: 'watch.progress', watchId: 1, revision })).toBeNull();
    view.take({ type: 'watch.changes', watchId: 1, revision: 7, changes: [] });
    expect(view.revision).toBe(9);
  });

  it('are found by their present name only, through every rename, removal and snapshot', () => {
    const view = new BrokerView('b1');
    const found = () => ['s/0', 't/0', 'u/0'].map((name) => view.named(name)?.shard ?? '-').join(' ');
    const renamed = (name: string, shard = 's/0') => shownRow(shard, ['b1'], { name });
    change(view, put(row('s/0')));
    expect(found()).toBe('s/0 - -');
    change(view, put(renamed('t/0')));
    expect(found()).toBe('- s/0 -');
    change(view, put(renamed('u/0')), put(renamed('s/0', 'x/0')));
    expect(found()).toBe('x/0 - s/0');
    change(view, { kind: 'removed', shard: 's/0' }, put(row('u/0')));
    expect(found()).toBe('x/0 - u/0');
    const assignments = [renamed('t/0', 'y/0')];
    view.take({ type: 'watch.snapshot', watchId: 1, revision: 9, assignments, brokers: [], done: true });
    expect(found()).toBe('- y/0 -');
  });

  it.each([
    [{}, 3],
    [{ shutdown: 'stopping' }, 3],
    [{ shutdown: 'stopped' }, 4],
    [{ lifecycle: 'left' }, 4],
  ] as const)('count the copies of a broker at incarnation 3 with %j from incarnation %d', (fields, from) => {
    const view = new BrokerView('b1');
    change(view, { kind: 'broker', broker: shownBroker('b2', { incarnation: 3, ...fields }) });
    expect([view.countsFrom('b2'), view.countsFrom('b3')]).toEqual([from, undefined]);
  });
});
