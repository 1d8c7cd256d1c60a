import { describe, expect, it } from 'vitest';
import type { Assignment, Hold } from '../../../placement/model/index.ts';
import { byRule, type Pass, startMoves } from '../../../placement/walk/index.ts';
import { broker, layoutHeader, staged } from '../../support/rows.ts';
import {
  aimAt,
  DRAINING,
  joining,
  MODE,
  other,
  passOver,
  paused,
  SHARD,
  type Scene,
} from '../support/scene.ts';
import { OpenRings, resolveFull } from '../../../placement/walk/full.ts';

const FULL = { maxShards: 1 };
const SECOND = other(1, ['b1', 'b3'], { aim: aimAt(['b1', 'b2']) });
const RING = { row: { aim: aimAt(['b1', 'b3']) }, others: [SECOND] };

/** The full brokers b2 and b3 wait for each other. b4 and b5 are free. */
function walked(scene: Scene, hold: Hold | null = null): Pass {
  const { pass } = passOver({ ...RING, ...scene, brokers: { b2: FULL, b3: FULL, ...scene.brokers } });
  startMoves(pass, pass.cluster.queue, hold, () => byRule('test', ''));
  return pass;
}

it.each<[string, Scene, string]>([
  ['the first free broker', {}, 'b4'],
  ['no draining broker', { brokers: { b4: DRAINING } }, 'b5'],
  ['no silent broker', { unheard: ['b4'] }, 'b5'],
  ['no full broker', { brokers: { b4: { maxShards: 0 } } }, 'b5'],
  ['no damped broker', { brokers: { b4: { damping: MODE } } }, 'b5'],
  ['no paused broker', { facts: { stops: [paused('broker', 'b4')] } }, 'b5'],
  [
    'no broker against the constraints',
    { brokers: { b4: { zone: 'x' } }, rules: { constraints: { notZones: ['x'] } } },
    'b5',
  ],
  [
    'no broker where the shard has failed',
    { row: { ...RING.row, failures: [{ to: 'b4', times: 1, atMs: 0 }] } },
    'b5',
  ],
  [
    'the first broker in a second zone, whatever its id',
    { brokers: { b1: { zone: 'x' }, b2: { ...FULL, zone: 'x' }, b4: { zone: 'x' } } },
    'b5',
  ],
  ['a broker in a second zone', { brokers: { b1: { zone: 'x' }, b4: { zone: 'x' } } }, 'b5'],
])('a ring of full brokers is opened by one detour over %s', (_, scene, to) => {
  expect(walked(scene).steps).toMatchObject([
    { shard: SHARD, step: 'join', from: 'b2', to, why: { rule: 'detour' } },
  ]);
});

it("a detour takes a follower's copy rather than a leader's", () => {
  expect(walked({ row: { leader: 'b2', aim: aimAt(['b3', 'b1']) } }).steps).toMatchObject([
    { shard: SECOND.shard, role: 'follower' },
  ]);
});

it('a detour of a leader moves the leadership', () => {
  const others = [{ ...SECOND, leader: 'b3', aim: aimAt(['b2', 'b1']) }];
  expect(walked({ row: { leader: 'b2', aim: aimAt(['b3', 'b1']) }, others }).steps).toMatchObject([
    { step: 'stage', from: 'b2', to: 'b4' },
  ]);
});

it.each<[string, Scene]>([
  [
    'it would leave the shard in one zone',
    { brokers: { b1: { zone: 'x' }, b4: { zone: 'x' }, b5: { zone: 'x' } } },
  ],
  ['a broker is above its cap', { brokers: { b3: { maxShards: 0 } } }],
  ['the moves form no ring', { others: [other(1, ['b1', 'b3'])] }],
])('a move to a full broker is listed, and takes no detour, if %s', (_, scene) => {
  const { steps, waiting } = walked(scene);
  expect(steps).toEqual([]);
  expect(waiting.get(SHARD)).toMatchObject({
    reason: 'no_room',
    detail: expect.stringContaining('no copy can leave it first'),
  });
});

it('a move to a full broker says so if the moves that would free it were discarded', () => {
  const scene = { others: [other(1, ['b1', 'b3'])], facts: { layout: layoutHeader({ discarded: true }) } };
  expect(walked(scene).waiting.get(SHARD)?.detail).toContain('were discarded');
});

it.each<[string, Partial<Assignment>]>([
  ['a hand-over is in flight', { move: staged({ from: 'b4', to: 'b5' }) }],
  ['a copy is in flight', { move: joining({ from: null, to: 'b5', drops: null }) }],
  ['a copy is dropped', { replicas: ['b4', 'b5', 'b1'], aim: aimAt(['b4', 'b5'], 'surplus') }],
])('a ring gets no detour while %s', (_, fields) => {
  const { steps } = walked({
    others: [SECOND, other(2, ['b4', 'b5'], fields)],
    policy: { maxConcurrentMoves: 5 },
  });
  expect(steps.filter(({ why }) => why.rule === 'detour')).toEqual([]);
});

it('an optional move makes room for a restore without approval, but not while events settle', () => {
  const scene = {
    row: { replicas: ['b1'], aim: aimAt(['b1', 'b3'], 'restore') },
    others: [{ ...SECOND, aim: aimAt(['b1', 'b4']) }],
  };
  expect(walked(scene, 'awaits_approval').steps).toMatchObject([
    { to: 'b4', why: { rule: 'frees_capacity' } },
  ]);
  expect(walked(scene, 'settling').steps).toEqual([]);
});

it('a leadership moves without approval so that its copy can make room for a restore', () => {
  const scene = {
    row: { replicas: ['b1'], aim: aimAt(['b1', 'b3'], 'restore') },
    others: [{ ...SECOND, leader: 'b3', aim: aimAt(['b1', 'b4']) }],
  };
  expect(walked(scene, 'awaits_approval').steps).toMatchObject([{ role: 'leader', to: 'b1' }]);
});

describe('the last free place in a ring of full brokers', () => {
  const OUTSIDER = other(2, ['b1', 'b4'], { aim: aimAt(['b1', 'b2']) });

  /** b2 has one place left, which a move of the ring and one from b4 both want. */
  function shutOut(scene: Scene, outsider = OUTSIDER): string[] {
    const others = [...(scene.others ?? [SECOND]), outsider];
    const { pass } = passOver({
      ...RING,
      ...scene,
      others,
      brokers: { b2: { maxShards: 2 }, b3: FULL, ...scene.brokers },
    });
    const { queue } = pass.cluster;
    const entry = queue.list().find(({ row }) => row === outsider)!;
    return new OpenRings(pass, queue).shutOutBy(entry).map(({ row }) => row.shard);
  }

  it('belongs to the move that would close the ring', () => {
    expect(shutOut({})).toEqual([SECOND.shard]);
  });

  it.each<[string, Scene]>([
    ['a second place is free', { brokers: { b2: { maxShards: 3 } } }],
    ['another broker of the ring has a place', { brokers: { b3: { maxShards: 2 } } }],
    [
      'a copy is to be dropped there',
      { others: [SECOND, other(3, ['b1', 'b3'], { aim: aimAt(['b1'], 'surplus') })] },
    ],
    [
      'a hand-over will free a place',
      { brokers: { b1: { maxShards: 1 } }, others: [SECOND, other(3, ['b3', 'b1'], { aim: aimAt(['b1']) })] },
    ],
  ])('is not kept if %s', (_, scene) => {
    expect(shutOut(scene)).toEqual([]);
  });

  it('is not kept from a hand-over, which takes no place', () => {
    expect(
      shutOut(
        { brokers: { b2: { maxShards: 3 } } },
        { ...OUTSIDER, replicas: ['b1', 'b2'], aim: aimAt(['b2', 'b1']) },
      ),
    ).toEqual([]);
  });

  it.each<[string, Partial<Assignment>, boolean]>([
    [
      'is kept for a shard that has to finish another move first',
      { replicas: ['b1', 'b3', 'b5'], move: staged({ to: 'b5' }), aim: aimAt(['b5', 'b1', 'b2']) },
      false,
    ],
    ['is not kept for a shard that may wait for ever', { state: 'assigning' }, true],
  ])('%s', (_, fields, isTaken) => {
    const { steps } = walked({
      others: [{ ...SECOND, ...fields }, OUTSIDER],
      brokers: { b2: { maxShards: 2 } },
    });
    expect(steps.some(({ shard }) => shard === OUTSIDER.shard)).toBe(isTaken);
  });
});

it('no optional move starts without approval unless it frees the place that a restore needs', () => {
  const { steps } = walked(
    {
      row: { replicas: ['b1'], aim: aimAt(['b1', 'b3'], 'restore') },
      others: [
        other(1, ['b3', 'b1'], { aim: aimAt(['b1', 'b3']) }),
        other(2, ['b1', 'b3'], { aim: aimAt(['b4', 'b5']) }),
      ],
      brokers: { b3: { maxShards: 2 } },
    },
    'awaits_approval',
  );
  expect(steps).toMatchObject([{ shard: 'stream:s/2', from: 'b3', to: 'b5' }]);
});

it('a ring of optional moves is opened without approval if a restore needs a place in it', () => {
  const restore = other(2, ['b1'], { aim: aimAt(['b1', 'b3'], 'restore') });
  expect(walked({ others: [SECOND, restore] }, 'awaits_approval').steps).toMatchObject([
    { why: { rule: 'detour' } },
  ]);
  expect(walked({}, 'awaits_approval').steps).toEqual([]);
});

it('a detour does not depend on the order of the brokers', () => {
  const { pass } = passOver({ ...RING, brokers: { b2: FULL, b3: FULL } });
  for (const row of [undefined, broker('b4')]) pass.cluster.setBroker('b4', row);
  startMoves(pass, pass.cluster.queue, null, () => byRule('test', ''));
  expect(pass.steps).toMatchObject([{ to: 'b4' }]);
});

it('a detour prefers a broker that is to have the shard anyway', () => {
  const { pass } = passOver({
    row: { aim: aimAt(['b1', 'b3', 'b5']) },
    others: [SECOND],
    brokers: { b2: FULL, b3: FULL },
  });
  resolveFull(
    pass,
    pass.cluster.queue.list().filter(({ to }) => to !== 'b5'),
  );
  expect(pass.steps).toMatchObject([{ shard: SHARD, to: 'b5' }]);
});
