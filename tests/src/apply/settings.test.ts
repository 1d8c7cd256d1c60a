import { beforeEach, expect, it } from 'vitest';
import { MAX_STOPS } from '../../../placement/model/layout/stop.ts';
import { decodeSnapshot } from '../../../src/state/index.ts';
import { decided, importedBroker, layoutHeader, staged } from '../../support/rows.ts';
import { Harness, importOf } from './harness.ts';

const ALL = { type: 'cancelMoves', scope: 'all', name: '' } as const;
const PAUSE = { type: 'setPause', scope: 'broker', name: 'b3', forMs: 1_000, reason: 'backup' } as const;
const AT_REST = decided(['b1', 'b2'], { state: 'active' });

let h: Harness;
beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2', 'b3']) h.register(id);
  h.create('s', { shards: 2 });
  h.place({ next: decided(['b1', 'b2']) });
  h.place({ next: { ...AT_REST, move: staged() } });
});
const cancel = (over: object = {}) =>
  ({
    type: 'placement',
    rows: [h.row({ step: 'abandon', rule: 'operator', next: AT_REST, ...over })],
    cancels: 'stream:s/0',
  }) as const;

it('a pause is prolonged with its reason, outlasts a registration, and ends on time', () => {
  h.ok(PAUSE);
  h.ok({ ...PAUSE, forMs: 2_000, reason: '' });
  h.register('b3');
  h.timeMs = 1_999;
  h.ok({ type: 'endModes' });
  expect(h.state.stops).toMatchObject([{ untilMs: 2_000, reason: 'backup' }]);
  h.timeMs = 2_000;
  h.ok({ type: 'endModes' });
  expect(h.state.stops).toEqual([]);
});

it('a pause goes with its broker', () => {
  h.ok(PAUSE);
  h.ok({ type: 'removeBroker', broker: 'b3', incarnation: null });
  expect([h.state.stops, h.refused(PAUSE).code]).toEqual([[], 'not_found']);
});

it('a shard counts as cancelled only if its row is written', () => {
  h.ok(cancel({ expect: 99 }));
  expect(h.state.stops).toEqual([]);
  h.ok(cancel());
  expect(h.state.stops).toMatchObject([{ kind: 'cancelled', name: 'stream:s/0' }]);
});

it('a layout ends a cancellation only if a broker is lost', () => {
  h.ok(ALL);
  const left = (['broker_drained', 'broker_lost'] as const).map((event, i) => {
    const header = layoutHeader({ id: i + 1, because: [{ event, broker: 'b3' }] });
    h.ok({ type: 'layout', part: 0, aims: [], last: { header, answers: 0 } });
    return h.state.stops.length;
  });
  expect(left).toEqual([1, 0]);
});

it('a layout for a lost broker spares the cancellations that came while it was being made', () => {
  for (const name of ['b1', 'b2']) h.ok({ type: 'cancelMoves', scope: 'broker', name });
  h.ok(PAUSE);
  const header = layoutHeader({ id: 1, because: [{ event: 'broker_lost', broker: 'b3' }] });
  h.ok({ type: 'layout', part: 0, aims: [], last: { header, answers: 0 }, laterCancellations: 1 });
  expect(h.state.stops).toMatchObject([{ kind: 'cancelled', name: 'b2' }, { kind: 'paused' }]);
});

it('from version 11, a repeated cancellation, and one that an older one covers, come last', () => {
  for (const name of ['b1', 'b2', 'b1']) h.ok({ type: 'cancelMoves', scope: 'broker', name });
  expect(h.state.stops.map(({ name }) => name)).toEqual(['b1', 'b2']);
  h.ok({ type: 'raiseVersion', to: 11 });
  h.ok({ type: 'cancelMoves', scope: 'broker', name: 'b1' });
  expect(h.state.stops.map(({ name }) => name)).toEqual(['b2', 'b1']);
  h.ok(ALL);
  h.ok({ type: 'cancelMoves', scope: 'broker', name: 'b2' });
  expect(h.state.stops.map(({ scope }) => scope)).toEqual(['all', 'broker']);
});

it('at their limit stops fit a snapshot, and only the cancellation of everything is added', () => {
  for (let i = 0; i < MAX_STOPS; i++) {
    h.create(`r${i}`);
    h.ok({ ...PAUSE, scope: 'resource', name: `stream:r${i}`, reason: 'x'.repeat(256) });
  }
  expect([h.refused(PAUSE).code, h.refused(cancel()).code]).toEqual(['limit_exceeded', 'limit_exceeded']);
  expect(h.assignment().move).not.toBeNull();
  h.ok(ALL);
  const snapshot = h.machine.snapshot();
  expect(snapshot.length).toBeLessThanOrEqual(h.state.bytes);
  const { stops, stateHash } = decodeSnapshot(snapshot);
  expect([stops, stateHash]).toEqual([h.state.stops, h.state.stateHash]);
});

it('an import replaces the stops, and keeps the time that a pause has left', () => {
  h.ok(PAUSE);
  h.timeMs = 100;
  const stops = [{ kind: 'paused', scope: 'broker', name: 'b7', untilMs: 9_000, reason: '' }] as const;
  const imported = (id: string) =>
    importOf({ brokers: [importedBroker(id)] }, { importId: id, overwrite: true, timeMs: 8_000, stops }).map(
      (command) => h.do(command).ok,
    );
  expect([imported('b8'), imported('b7')]).toEqual([
    [true, false],
    [true, true],
  ]);
  expect(h.state.stops).toMatchObject([{ name: 'b7', untilMs: 1_100 }]);
});

it('only an operator replaces a move, and only within the slots', () => {
  const copying = (reason: 'operator' | 'balance') => ({
    ...AT_REST,
    replicas: ['b1', 'b2', 'b3'],
    move: staged({ to: 'b3', copied: true, reason }),
  });
  expect(h.place({ next: copying('balance') }).result).toBe('refused');
  const shard = 'stream:s/1';
  h.place({ shard, next: decided(['b1', 'b2']) });
  h.place({ shard, next: copying('balance') });
  expect(h.place({ next: copying('operator') }).result).toBe('limit_exceeded');
  h.place({ shard, step: 'abandon', next: AT_REST });
  expect(h.place({ next: copying('operator') }).result).toBe('accepted');
});

it('stops follow a rename, but not that of a resource whose name begins theirs', () => {
  h.create('s/0');
  for (const name of ['stream:s', 'stream:s/0']) h.ok({ ...PAUSE, scope: 'resource', name });
  h.ok(cancel());
  h.ok({ type: 'renameResource', kind: 'stream', name: 's', to: 't', expectedRevision: null });
  expect(h.state.stops.map(({ name }) => name)).toEqual(['stream:t', 'stream:s/0', 'stream:t/0']);
});

it('moves of a resource that does not exist can be neither paused nor cancelled', () => {
  const commands = [PAUSE, ALL].map(
    (command) => ({ ...command, scope: 'resource', name: 'stream:t' }) as const,
  );
  expect(commands.map((command) => h.refused(command).code)).toEqual(['not_found', 'not_found']);
});

it('a cancellation that is in force already makes no revision', () => {
  h.ok(ALL);
  const { revision } = h.state;
  h.ok(ALL);
  h.ok({ type: 'endModes' });
  expect(h.state.revision).toBe(revision);
});

it('the history tells a prolonged pause without an end, and whether its time was over', () => {
  h.stamp = { wallMs: 1 };
  for (const forMs of [5, 9, null, 7]) h.ok({ ...PAUSE, forMs });
  h.timeMs = 7;
  h.ok({ type: 'endModes' });
  h.ok(cancel());
  expect(
    h.state.history
      .list()
      .map(({ event, brokers, detail }) => [event, ...brokers, ...detail.slice(0, 2)].join(' ')),
  ).toEqual([
    'pause_began b3 lasts 5',
    'pause_began b3 lasts 9',
    'pause_ended b3',
    'pause_began b3 lasts 7',
    'pause_ended b3 expired',
    'move_cancelled b1 move leader',
  ]);
});
