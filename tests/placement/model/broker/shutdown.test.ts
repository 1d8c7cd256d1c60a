import { expect, it } from 'vitest';
import {
  delaysShutdown,
  hasDeparted,
  listSuccessors,
  withCondition,
  withoutCondition,
  type Broker,
} from '../../../../placement/model/index.ts';
import { broker, staged } from '../../../support/rows.ts';
import { brokersOf, DOWN, DRAINING, joining, MODE, rowOf, type Scene } from '../../support/scene.ts';

const STOPPING = { shutdown: 'stopping' } as const;
const THREE = ['b1', 'b2', 'b3'];

it('what a broker says about its disk and about stopping do not overwrite each other', () => {
  const both = withCondition(withCondition(broker('b1'), { disk: 'slow' }), { stopping: true });
  expect(both).toEqual(broker('b1', { ...STOPPING, disk: 'slow' }));
  expect(withCondition(both, { disk: 'ok' })).toStrictEqual(broker('b1', STOPPING));
  expect(withCondition(both, { stopping: false })).toStrictEqual(broker('b1', { disk: 'slow' }));
  expect(withoutCondition(both)).toStrictEqual(broker('b1'));
});

it('a broker has departed once it has left or stopped, not while it stops or is silent', () => {
  const states: Partial<Broker>[] = [{ lifecycle: 'left' }, { ...DOWN, shutdown: 'stopped' }, STOPPING, DOWN];
  expect(states.map((fields) => hasDeparted(broker('b1', fields)))).toEqual([true, true, false, false]);
});

it.each<[string, Scene, string[]]>([
  ['every follower in sync, even a cordoned one', { brokers: { b2: { cordon: MODE } } }, ['b2', 'b3']],
  ['no stale copy', { row: { inSync: ['b1', 'b3'] } }, ['b3']],
  ['no broker that drains or stops', { brokers: { b2: DRAINING, b3: STOPPING } }, []],
  ['nobody during a move', { row: { move: joining() } }, []],
  ['nobody if its own copy is stale', { row: { inSync: ['b2', 'b3'] } }, []],
])('a stopping leader can hand over to %s', (_, scene, ids) => {
  expect(listSuccessors(rowOf({ replicas: THREE, ...scene.row }), brokersOf(scene.brokers))).toEqual(ids);
});

const LAGGING = { row: { inSync: ['b1', 'b2'] }, rules: { minInSync: 2 } };

it.each<[string, string, Scene, boolean]>([
  ['stays to hand its leadership over', 'b1', {}, true],
  ['goes if it has the only copy', 'b1', { row: { replicas: ['b1'] } }, false],
  ['stays while another copy can still catch up with its own', 'b1', { row: { inSync: ['b1'] } }, true],
  ['goes if it only follows', 'b2', {}, false],
  ['stays while it hands over', 'b1', { row: { move: staged() } }, true],
  ['stays while it takes over', 'b2', { row: { move: staged() } }, true],
  ['goes while two others hand over', 'b3', { row: { move: staged() } }, false],
  ['goes if its successor is still copying', 'b1', { row: { move: staged(), inSync: ['b1', 'b3'] } }, false],
  ['goes if only a copy moves', 'b1', { row: { move: joining() } }, false],
  ['stays for minInSync while another copy catches up', 'b2', LAGGING, true],
  ['goes once exactly minInSync others are in sync', 'b2', { rules: { minInSync: 2 } }, false],
  ['goes if no other copy can catch up', 'b2', { ...LAGGING, brokers: { b3: DOWN } }, false],
  ['goes if its own copy is stale', 'b2', { ...LAGGING, row: { inSync: ['b1'] } }, false],
  ['goes if the leader is down', 'b2', { row: { inSync: ['b2'] }, brokers: { b1: DOWN } }, false],
])('a stopping broker %s', (_, id, scene, stays) => {
  const row = { ...rowOf({ replicas: THREE, ...scene.row }), minInSync: scene.rules?.minInSync ?? 1 };
  expect(delaysShutdown(row, id, brokersOf({ ...scene.brokers, [id]: STOPPING }))).toBe(stays);
});
