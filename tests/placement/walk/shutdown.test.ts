import { expect, it } from 'vitest';
import type { AimRow } from '../../../placement/model/index.ts';
import { byRule, handOverForShutdown } from '../../../placement/walk/index.ts';
import { startMove } from '../../../placement/walk/moves.ts';
import { staged } from '../../support/rows.ts';
import { aimAt, joining, MODE, other, passOver, paused, SHARD, type Scene } from '../support/scene.ts';

const THREE = ['b1', 'b2', 'b3'];
const STOPPING = { shutdown: 'stopping' } as const;

/** The successors that b1 chooses as it stops. */
function successors(scene: Scene, aims: AimRow[] = []): (string | null)[] {
  const { pass } = passOver({
    ...scene,
    row: { replicas: THREE, ...scene.row },
    brokers: { b1: STOPPING, ...scene.brokers },
  });
  handOverForShutdown(pass, aims);
  return pass.steps.map(({ to }) => to);
}

const TO_B2 = aimAt(['b2', 'b1', 'b3']);
const TO_B3 = aimAt(['b3', 'b1', 'b2']);

it.each<[string, Scene, string[]]>([
  ['to the first by id among equals', { row: { replicas: ['b1', 'b3', 'b2'] } }, ['b2']],
  ['during a pause', { policy: { paused: true }, facts: { stops: [paused('broker', 'b1')] } }, ['b2']],
  ['to the broker that leads the fewest', { others: [other(1, ['b2'])] }, ['b3']],
  [
    'to the broker that leads the fewest for its weight',
    { others: [other(1, ['b2']), other(2, ['b3'])], brokers: { b3: { weight: 2 } } },
    ['b3'],
  ],
  [
    'as if moves in flight had finished',
    { others: [other(1, ['b3', 'b2'], { move: staged({ from: 'b3' }) })] },
    ['b3'],
  ],
  ['to its copies in turn', { others: [other(1, THREE), other(2, THREE)] }, ['b2', 'b3', 'b2']],
  ['to the aim before load', { row: { aim: TO_B3 }, others: [other(1, ['b3'])] }, ['b3']],
  [
    'to a damped broker last, even if it is the aim',
    { row: { aim: TO_B2 }, brokers: { b2: { damping: MODE } } },
    ['b3'],
  ],
  [
    'to a cordoned broker rather than one that failed',
    { row: { failures: [{ to: 'b2', times: 1, atMs: 0 }] }, brokers: { b3: { cordon: MODE } } },
    ['b3'],
  ],
  ['only its own shards', { others: [other(1, ['b4', 'b5'])] }, ['b2']],
  ['to no silent broker', { unheard: ['b2'] }, ['b3']],
  ['the next shard if one has no successor', { row: { inSync: ['b1'] }, others: [other(1, THREE)] }, ['b2']],
  ['nothing while it is silent itself', { unheard: ['b1'] }, []],
  ['no shard that it has not confirmed', { row: { state: 'assigning' } }, []],
])('a stopping broker hands over %s', (_, scene, ids) => {
  expect(successors(scene)).toEqual(ids);
});

it('a stopping broker follows the aim of a layout made in the same pass', () => {
  expect(successors({ row: { aim: TO_B2 } }, [{ shard: SHARD, ...TO_B3 }])).toEqual(['b3']);
});

it('a stopping broker leaves a shard alone that already has a step in the pass', () => {
  const { pass, row } = passOver({ brokers: { b1: STOPPING } });
  startMove(pass, row, joining(), byRule('test', ''));
  handOverForShutdown(pass, []);
  expect(pass.steps).toHaveLength(1);
});

it('a stopping broker starts its hand-overs in shard order, up to 500 in flight', () => {
  const others = Array.from({ length: 510 }, (_, n) => other(510 - n, ['b1', 'b2']));
  const { pass } = passOver({ row: { move: staged() }, others, brokers: { b1: STOPPING } });
  handOverForShutdown(pass, []);
  expect(pass.steps).toHaveLength(499);
  expect(pass.steps.at(-1)).toMatchObject({ shard: 'stream:s/499', reason: 'shutdown', copies: false });
});
