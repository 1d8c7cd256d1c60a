import { expect, it } from 'vitest';
import {
  clusterFile,
  DEFAULT_POLICY,
  layoutToExport,
  type LayoutHeader,
  type PendingEvent,
} from '../../../placement/model/index.ts';
import { layoutHeader, resource } from '../../support/rows.ts';
import { brokers } from '../support/rows.ts';
import { aimAt, cancelled, other, pending } from '../support/scene.ts';

it.each<[string, Partial<LayoutHeader>, PendingEvent[], boolean, boolean]>([
  ['has a layout under way', {}, [pending('in_sync_changed')], true, true],
  ['lacks a finished layout', {}, [], false, false],
  ['lacks an outdated layout', {}, [pending('broker_joined')], true, false],
  ['has a discarded layout', { discarded: true }, [], false, true],
  [
    'has a layout after a move by hand',
    { because: [{ event: 'rebalance' }, { event: 'move_requested' }] },
    [],
    false,
    true,
  ],
])('an export %s', (_, fields, events, isUnderWay, has) => {
  const layout = layoutHeader(fields);
  expect(layoutToExport({ layout, events }, isUnderWay)).toBe(has ? layout : undefined);
});

it('a cluster file sorts its rows, and has aims only together with their layout', () => {
  const aim = aimAt(['b2']);
  const rows = {
    brokers: brokers('b2', 'b1'),
    resources: [resource('t'), resource('s')],
    assignments: [other(10, ['b1']), other(2, ['b1'], { aim })],
    policy: DEFAULT_POLICY,
  };
  expect(clusterFile({ ...rows, stops: [] })).toStrictEqual({
    version: 1,
    brokers: brokers('b1', 'b2'),
    resources: [resource('s'), resource('t')],
    assignments: [other(2, ['b1']), other(10, ['b1'])],
    policy: DEFAULT_POLICY,
  });
  const more = { layout: layoutHeader(), stops: [cancelled('all')], timeMs: 0 };
  expect(clusterFile({ ...rows, ...more })).toMatchObject({ ...more, assignments: [{ aim }, {}] });
});
