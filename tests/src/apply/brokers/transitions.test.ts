import { beforeEach, describe, expect, it } from 'vitest';
import {
  assignment,
  decided,
  importedBroker,
  registration,
  replicated,
  staged,
} from '../../../support/rows.ts';
import { importOf, serving, type Harness } from '../harness.ts';

let h: Harness;

beforeEach(() => {
  h = serving(1_000);
});

describe('a broker that goes', () => {
  const gone = (broker: string, over: object = {}) =>
    h.ok({ type: 'setLifecycle', broker, incarnation: 1, lifecycle: 'down', silentSinceMs: 700, ...over });
  const say = (broker: string, over: object) =>
    h.ok({ type: 'setCondition', broker, incarnation: 1, ...over });

  it('was not silent from a time that is still ahead', () => {
    gone('b3', { silentSinceMs: 1_001 });
    expect(h.broker('b3').downSinceMs).toBe(1_000);
  });

  it('counts as down once, however often it is declared so', () => {
    gone('b3', { unplanned: true });
    const row = h.broker('b3');
    gone('b3', { unplanned: true });
    expect(h.broker('b3')).toBe(row);
    expect(row.downsAtMs).toEqual([700]);
  });

  it('loses what its process said, and has stopped only if it ended its lease', () => {
    for (const id of ['b2', 'b3']) say(id, { stopping: true, disk: 'slow' });
    gone('b2');
    gone('b3', { leaseEnded: true });
    expect(['b2', 'b3'].flatMap((id) => [h.broker(id).shutdown, h.broker(id).disk])).toEqual([
      undefined,
      undefined,
      'stopped',
      undefined,
    ]);
  });

  it('stays in sync if all other brokers of the shard stop too', () => {
    say('b1', { stopping: true });
    gone('b2', { leaseEnded: true });
    expect(h.assignment().inSync).toEqual(['b1', 'b2']);
  });

  it.each([
    [true, 'stale'],
    [false, 'accepted'],
  ])('makes a report on its way stale only if its process may still copy: %s', (leaseEnded, result) => {
    h.report('b1', [{ inSync: ['b1'] }]);
    const { generation } = h.assignment();
    gone('b2', { leaseEnded });
    expect(h.report('b1', [{ generation }])).toEqual([result]);
  });

  it('changes no row in which it stays in sync', () => {
    const row = h.assignment();
    gone('b1', { leaseEnded: true });
    expect(h.assignment()).toBe(row);
  });

  it('is not removed for an earlier incarnation, even if it is down again', () => {
    h.register('b3');
    gone('b3', { incarnation: 2 });
    expect(h.refused({ type: 'removeBroker', broker: 'b3', incarnation: 1 }).code).toBe('stale_incarnation');
    h.ok({ type: 'removeBroker', broker: 'b3', incarnation: 2 });
  });

  it('cannot say anything about itself afterwards, nor can an earlier process', () => {
    gone('b3', { lifecycle: 'left' });
    h.register('b2');
    const codes = ['b3', 'b2'].map(
      (broker) => h.refused({ type: 'setCondition', broker, incarnation: 1, disk: 'slow' }).code,
    );
    expect([codes, h.broker('b3').disk, h.broker('b2').disk]).toEqual([
      ['must_register', 'stale_incarnation'],
      undefined,
      undefined,
    ]);
  });
});

it.each(['store-b3', 'another'])(
  'a fenced leader must drain again after a follower registers with the store %s',
  (storeId) => {
    h.create('t', { replicationFactor: 3 });
    const [shard, all] = ['stream:t/0', ['b1', 'b2', 'b3']];
    h.place({ shard, next: decided(all) });
    h.place({
      shard,
      opensEpoch: true,
      next: decided(all, { state: 'draining', move: staged({ step: 'fenced' }) }),
    });
    h.report('b1', [{ shard, drained: true }]);
    expect(h.assignment(shard).drained).toBe(true);
    h.register('b3', { storeId });
    expect(h.assignment(shard).drained).toBe(false);
  },
);

it('a move stays bound to its destination when another broker registers', () => {
  h.place({ next: decided(['b1', 'b2', 'b3'], { inSync: ['b1', 'b2'], move: staged({ to: 'b3' }) }) });
  for (const storeId of ['store-b2', 'another']) h.register('b2', { storeId });
  expect(h.assignment().stagedIncarnation).toBe(1);
});

it('a cluster keeps the first lineage that a registration brings', () => {
  for (const lineage of [7, 8]) h.ok({ type: 'registerBroker', broker: registration('b3'), lineage });
  expect(h.state.origin).toEqual({ lineage: 7 });
});

describe('a follower that is declared down stays in sync beside a third copy', () => {
  const down = (broker: string) =>
    h.ok({ type: 'setLifecycle', broker, incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
  const shard = 'stream:t/0';

  beforeEach(() => {
    h.create('t');
    h.place({ shard, next: decided(['b1', 'b2', 'b3']) });
  });

  it('if the leader is down', () => {
    for (const id of ['b1', 'b2']) down(id);
    expect(h.assignment(shard).inSync).toEqual(['b1', 'b2', 'b3']);
  });

  it('if that is down and the leader stops', () => {
    down('b3');
    h.ok({ type: 'setCondition', broker: 'b1', incarnation: 1, stopping: true });
    down('b2');
    expect(h.assignment(shard).inSync).toEqual(['b1', 'b2']);
  });
});

it('a broker that is drained while it is down comes back draining', () => {
  h.ok({ type: 'setLifecycle', broker: 'b3', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
  h.ok({ type: 'setDrain', broker: 'b3', drain: true });
  expect(h.register('b3').lifecycle).toBe('draining');
});

it('an imported move is not bound to the first process of a broker other than its destination', () => {
  const assignments = [assignment('stream:s/0', ['b1', 'b2', 'b3'], { move: staged() })];
  const rows = {
    brokers: ['b1', 'b2', 'b3'].map((id) => importedBroker(id)),
    resources: [replicated('s')],
    assignments,
  };
  for (const command of importOf(rows, { overwrite: true })) h.ok(command);
  h.register('b3');
  expect(h.assignment().stagedIncarnation).toBe(h.broker('b2').incarnation);
});
