import { describe, expect, it } from 'vitest';
import { planFile, simulate, type Phase } from '../../../placement/index.ts';
import type {
  Hold,
  Reason,
  WaitReason,
  Assignment,
  Broker,
  ClusterFile,
  Policy,
} from '../../../placement/model/index.ts';
import { layoutHeader, staged } from '../../support/rows.ts';
import { assignment, broker, brokers, clusterOf, resource } from '../support/rows.ts';
import { byRule, obstacleTo, startMoves } from '../../../placement/walk/index.ts';
import {
  aimAt,
  cancelled,
  DOWN,
  DRAINING,
  joining,
  MODE,
  other,
  passOver,
  paused,
  SHARD,
  type Scene,
} from '../support/scene.ts';

/** The copies of a shard and those of its aim, one letter a broker and the leader first. */
type Way = readonly [from: string, to: string, reason?: Reason, more?: Partial<Assignment>];

/** A cluster with a layout that the test has made. Shard `n` is `stream:n/0`. */
function aimed(rows: readonly Broker[], ways: readonly Way[], policy: Partial<Policy> = {}): ClusterFile {
  return clusterOf({
    brokers: rows,
    resources: ways.map(([, to], n) => resource(String(n), 1, { replicationFactor: to.length })),
    assignments: ways.map(([from, to, reason = 'level', more], n) =>
      assignment(`stream:${n}/0`, from.split(''), {
        aim: { leader: to.charAt(0), replicas: to.split(''), reason },
        ...more,
      }),
    ),
    layout: layoutHeader(),
    policy,
  });
}

const walked = (file: ClusterFile): Phase => simulate(file, { events: [], maxPasses: 200 }).phases[0]!;
const movesOf = (file: ClusterFile): string[] =>
  walked(file).moves.map(({ from, to }) => `${from ?? ''}>${to}`);
const full = (id: string): Broker => broker(id, { maxShards: 1 });
const draining = broker('d', { lifecycle: 'draining', drain: true });

describe('the walk', () => {
  it('takes drains first, then restores, leaders, zones and copies', () => {
    const ways: Way[] = [
      ['ab', 'ac'],
      ['ab', 'ac', 'zone'],
      ['a', 'c', 'balance'],
      ['a', 'ac', 'restore'],
      ['ad', 'ac', 'drain'],
      ['d', 'c', 'drain'],
    ];
    const { moves } = walked(aimed([...brokers('a', 'b', 'c'), draining], ways));
    expect(moves.map(({ shard }) => shard)).toEqual([5, 4, 3, 2, 1, 0].map((n) => `stream:${n}/0`));
  });

  it('balances the leaders of each resource before the totals', () => {
    const file = clusterOf({
      brokers: brokers('a', 'b'),
      resources: [resource('x', 1), resource('y', 1), resource('z', 2)],
      assignments: ['x/0', 'y/0', 'z/0', 'z/1'].map((name) => assignment(`stream:${name}`, ['a'])),
    });
    expect(walked(file).moves.map(({ shard }) => shard.startsWith('stream:z'))).toEqual([true, false]);
  });

  it('spreads a shard over its zones again after it has dropped a stale surplus copy', () => {
    const file = clusterOf({
      brokers: Object.entries({ a: 'x', b: 'x', c: 'y' }).map(([id, zone]) => broker(id, { zone })),
      resources: [resource('s', 1, { replicationFactor: 2 })],
      assignments: [assignment('stream:s/0', ['a', 'b', 'c'], { inSync: ['a', 'b'] })],
    });
    expect(walked(file).cluster.assignments).toMatchObject([{ inSync: ['a', 'c'] }]);
  });

  it('lets no hand-over wait behind a copy, and sends a failed move to the back', () => {
    const ways: Way[] = [
      ['ab', 'ac', 'level', { failedMoves: 1 }],
      ['ab', 'ac'],
      ['ab', 'ba', 'balance'],
    ];
    const { moves } = planFile(aimed(brokers('a', 'b', 'c'), ways));
    expect(moves.map(({ shard, state }) => `${shard} ${state}`)).toEqual([
      'stream:2/0 starts',
      'stream:1/0 starts',
      'stream:0/0 slot',
    ]);
  });

  it('replaces each copy within its zone, so that the shard spans both all the way', () => {
    const rows = Object.entries({ a: 'x', b: 'y', c: 'y', e: 'x' }).map(([id, zone]) => broker(id, { zone }));
    const { steps } = walked(aimed(rows, [['ab', 'ce', 'balance']]));
    expect(steps.flatMap(({ to, drops }) => (drops === null ? [] : `${drops}>${to}`))).toEqual([
      'b>c',
      'a>e',
    ]);
  });

  it('keeps both zones when a drained leadership goes to the other zone, also without approval', () => {
    const rows = Object.entries({ b: 'y', c: 'y', e: 'x' }).map(([id, zone]) => broker(id, { zone }));
    const file = aimed([...rows, { ...draining, zone: 'x' }], [['db', 'ce', 'drain']], {
      approval: 'rebalance',
    });
    expect(walked(file).steps.flatMap(({ to, drops }) => (drops === null ? [] : `${drops}>${to}`))).toEqual([
      'b>c',
      'd>e',
    ]);
  });

  it('drops no surplus copy that is in sync while one that stays is not', () => {
    const file = aimed(brokers('a', 'b', 'c'), [['abc', 'ac', 'surplus', { inSync: ['a', 'b'] }]]);
    expect(planFile(file)).toMatchObject({ steps: [], waiting: [{ reason: 'out_of_sync' }] });
  });

  it('empties a full broker before it fills it again', () => {
    const ways: Way[] = [
      ['ab', 'ac'],
      ['ac', 'ae'],
    ];
    expect(movesOf(aimed([...brokers('a', 'b', 'e'), full('c')], ways, { maxConcurrentMoves: 2 }))).toEqual([
      'c>e',
      'b>c',
    ]);
  });

  const ring: Way[] = [
    ['ab', 'ac'],
    ['ac', 'ab'],
  ];

  it('opens a ring of full brokers with one more copy', () => {
    expect(movesOf(aimed([...brokers('a', 'e'), full('b'), full('c')], ring))).toEqual(['b>e', 'c>b', 'e>c']);
  });

  it.each([
    ['level', ['c>b', 'b>c', 'e>b']],
    ['restore', ['>b', 'b>e', 'c>b', 'e>c']],
  ] as const)('gives the last free place to a ring, unless a missing copy needs it: %s', (reason, moves) => {
    const rows = [...brokers('a', 'e'), broker('b', { maxShards: 2 }), full('c')];
    expect(movesOf(aimed(rows, [[reason === 'level' ? 'ae' : 'a', 'ab', reason], ...ring]))).toEqual(moves);
  });

  it('opens a ring within one zone if the shard is to end in that zone', () => {
    const rows = [...brokers('a', 'e'), full('b'), full('c')].map((row) => ({
      ...row,
      zone: row.id === 'b' ? 'y' : 'x',
    }));
    expect(
      movesOf(
        aimed(rows, [
          ['ab', 'ac'],
          ['aec', 'aeb'],
        ]),
      ),
    ).toEqual(['b>e', 'c>b', 'e>c']);
  });

  it('lists a ring of full brokers if no other broker has capacity', () => {
    const phase = walked(aimed([broker('a'), full('b'), full('c')], ring));
    expect(phase).toMatchObject({ steps: [], waiting: [{ reason: 'no_room' }, { reason: 'no_room' }] });
  });

  it('makes without approval only those optional moves that free capacity for a drain', () => {
    const ways: Way[] = [
      ['af', 'ae'],
      ['ad', 'ab', 'drain'],
      ['ab', 'ac'],
      ['ac', 'ae'],
    ];
    const rows = [...brokers('a', 'e', 'f'), full('b'), full('c'), draining];
    expect(movesOf(aimed(rows, ways, { approval: 'rebalance' }))).toEqual(['c>e', 'b>c', 'd>b']);
  });

  it('drops no copy for an aim from before the replication factor was raised', () => {
    const file = aimed(brokers('a', 'b'), [['ab', 'a', 'surplus']]);
    expect(planFile(file).steps).toMatchObject([{ step: 'drop', drops: 'b' }]);
    expect(planFile({ ...file, resources: [resource('0', 1, { replicationFactor: 2 })] }).steps).toEqual([]);
  });
});

const THREE = ['b1', 'b2', 'b3'];
const SWAP = { aim: aimAt(['b2', 'b1']) };
const COPY = { aim: aimAt(['b1', 'b3']) };
const DROP = { replicas: THREE, aim: aimAt(['b1', 'b2'], 'surplus') };
const RESTORE = { row: { aim: aimAt(['b1', 'b3'], 'restore') }, brokers: { b2: DOWN } };
const DROP_BESIDE_STALE = { ...DROP, inSync: ['b1', 'b3'] };

it.each<[string, Scene, Hold | null, WaitReason | null]>([
  ['a hand-over', { row: SWAP }, null, null],
  ['a restore during a pause', RESTORE, 'paused', 'paused'],
  ['a restore while events settle', RESTORE, 'settling', null],
  ['a restore without approval', RESTORE, 'awaits_approval', null],
  ['a hand-over without approval', { row: SWAP }, 'awaits_approval', 'awaits_approval'],
  [
    'a copy to a paused broker',
    { row: COPY, facts: { stops: [cancelled('all'), paused('broker', 'b3')] } },
    null,
    'broker_paused',
  ],
  [
    'a drop in a paused resource',
    { row: DROP, facts: { stops: [paused('resource', 'stream:s')] } },
    null,
    'resource_paused',
  ],
  ['a drop after a cancellation', { row: DROP, facts: { stops: [cancelled('all')] } }, null, null],
  [
    'a copy from a busy broker',
    {
      row: COPY,
      others: [other(1, ['b2', 'b4'], { move: joining({ to: 'b4' }) })],
      policy: { maxConcurrentMoves: 2, maxMovesPerBroker: 1 },
    },
    null,
    'slot',
  ],
  [
    'a drop without a free slot',
    { row: DROP, others: [other(1, ['b1', 'b2'], { move: staged() })] },
    null,
    null,
  ],
  [
    'a hand-over behind a move in flight',
    { row: { replicas: THREE, move: joining(), aim: aimAt(['b3', 'b1']) } },
    null,
    'earlier_move',
  ],
  ['a copy under an unconfirmed leader', { row: { ...COPY, state: 'assigning' } }, null, 'leader'],
  ['a copy under a dead leader', { row: COPY, brokers: { b1: DOWN } }, null, 'leader'],
  ['a restore within the lease', { ...RESTORE, leasedUntilMs: { b2: 1 } }, null, 'leased'],
  ['a copy off a broker that serves on its lease', { row: COPY, leasedUntilMs: { b2: 1 } }, null, null],
  ['a drop while events settle', { row: DROP }, 'settling', 'settling'],
  ['a drop beside a stale copy', { row: DROP_BESIDE_STALE }, null, 'out_of_sync'],
  ['a drop of a stale copy beside another', { row: { ...DROP, inSync: ['b1'] } }, null, null],
  [
    'an ephemeral drop beside a stale copy',
    { row: DROP_BESIDE_STALE, rules: { durable: false } },
    null,
    null,
  ],
  ['a draining drop beside a stale copy', { row: DROP_BESIDE_STALE, brokers: { b3: DRAINING } }, null, null],
  [
    'a draining drop that minInSync can spare',
    {
      row: {
        replicas: [...THREE, 'b4'],
        inSync: ['b1', 'b3', 'b4'],
        aim: aimAt(['b1', 'b2', 'b4'], 'surplus'),
      },
      brokers: { b3: DRAINING },
      rules: { replicationFactor: 3, minInSync: 2 },
    },
    null,
    null,
  ],
  [
    'a draining drop that minInSync needs',
    { row: DROP_BESIDE_STALE, brokers: { b3: DRAINING }, rules: { minInSync: 2 } },
    null,
    'out_of_sync',
  ],
  ['a drop while the other copies are silent', { row: DROP, unheard: ['b1', 'b2'] }, null, 'unheard'],
  ['a copy to a draining broker', { row: COPY, brokers: { b3: DRAINING } }, null, 'settling'],
  [
    'a copy against the constraints',
    { row: COPY, brokers: { b3: { zone: 'x' } }, rules: { constraints: { notZones: ['x'] } } },
    null,
    'settling',
  ],
  ['a copy to a cordoned broker', { row: COPY, brokers: { b3: { cordon: MODE } } }, null, 'settling'],
  ['a hand-over to a cordoned broker', { row: SWAP, brokers: { b2: { cordon: MODE } } }, null, null],
  [
    'a hand-over to a broker in maintenance',
    { row: SWAP, brokers: { b2: { maintenance: MODE } } },
    null,
    'settling',
  ],
  ['a copy to a silent broker', { row: COPY, unheard: ['b3'] }, null, 'unheard'],
  ['a copy to a full broker', { row: COPY, brokers: { b3: { maxShards: 0 } } }, null, 'no_room'],
  ['a hand-over to a full broker', { row: SWAP, brokers: { b2: { maxShards: 1 } } }, null, null],
  ['a hand-over to a stale copy', { row: { ...SWAP, inSync: ['b1'] } }, null, 'out_of_sync'],
  [
    'an ephemeral hand-over to a stale copy',
    { row: { ...SWAP, inSync: ['b1'] }, rules: { durable: false } },
    null,
    null,
  ],
  ['a second attempt at a stale copy', { row: { aim: aimAt(['b2']), inSync: ['b1'] } }, null, null],
])('what a move waits for: %s', (_, scene, hold, wait) => {
  const { pass } = passOver({ ...scene, policy: { passIntervalMs: 70, ...scene.policy } });
  const { queue } = pass.cluster;
  expect(obstacleTo(pass, queue.list()[0]!, hold)).toBe(wait);
  expect(pass.nextDeadlineMs === 70).toBe(wait === 'unheard');
  expect(pass.waiting.get(SHARD)?.reason).toBe(
    wait === 'out_of_sync' || wait === 'leased' ? wait : undefined,
  );
  startMoves(pass, queue, hold, () => byRule('test', ''));
  expect(pass.steps).toHaveLength(wait === null ? 1 : 0);
});

it.each<[string, Scene]>([
  ["the leader's copy waits until the leadership has left", { row: { aim: aimAt(['b2', 'b3']) } }],
  [
    'a hand-over waits until its destination has a copy',
    { row: { aim: aimAt(['b3', 'b1', 'b2'], 'restore') } },
  ],
])('on a route of two moves, %s', (_, scene) => {
  const { pass } = passOver(scene);
  expect(pass.cluster.queue.list().map((entry) => obstacleTo(pass, entry, null))).toEqual([
    null,
    'earlier_move',
  ]);
});

it('a move that waits does not hold back the next one in its lane', () => {
  const { pass } = passOver({
    row: COPY,
    unheard: ['b3'],
    others: [other(1, ['b1', 'b2'], { aim: aimAt(['b1', 'b4']) })],
  });
  startMoves(pass, pass.cluster.queue, null, () => byRule('test', ''));
  expect(pass.steps).toMatchObject([{ to: 'b4' }]);
});
