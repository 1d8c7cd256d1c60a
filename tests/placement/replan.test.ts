import { describe, expect, it } from 'vitest';
import { replan, besideCurrent, collectCauses } from '../../placement/replan.ts';
import { layout, type ComputedLayout } from '../../placement/layout/index.ts';
import type { ShardAim } from '../../placement/layout/index.ts';
import { namedObjective } from '../../placement/model/index.ts';
import type { Aim, Cause, DecidedLayout } from '../../placement/model/index.ts';
import { advanceMove } from '../../placement/walk/moves.ts';
import { layoutHeader, replicated, staged } from '../support/rows.ts';
import { NO_REPORTS } from './support/rows.ts';
import {
  aimAt,
  DOWN,
  DRAINING,
  joining,
  MODE,
  other,
  passOver,
  pending,
  SHARD,
  snapshotOf,
  type Scene,
} from './support/scene.ts';

const LEVEL = namedObjective([0, 0, 0, 0, 0, 0, 0]);
const SWAP = aimAt(['b2', 'b1']);
const aimed = (aim: Aim, shard = SHARD): ShardAim => ({ shard, ...aim, promote: null, place: null });
const worth = (part: keyof typeof LEVEL) => ({
  objective: { before: LEVEL, after: { ...LEVEL, [part]: 1 } },
});
const NOTHING: ComputedLayout = {
  ...layout(snapshotOf({}), NO_REPORTS),
  aims: [],
  objective: { before: LEVEL, after: LEVEL },
  minimumLeaderMoves: null,
};

/** Layout 4 stands, and a new one is made for an event that need not replace it. */
function answer(
  scene: Scene,
  made: Partial<ComputedLayout> = {},
  event: Cause['event'] = 'in_sync_changed',
): DecidedLayout {
  const { pass } = passOver({ ...scene, facts: { layout: layoutHeader({ id: 4 }), ...scene.facts } });
  return replan(pass, { ...NOTHING, ...made }, [{ event }]).decided;
}

const DISCARDED = { layout: layoutHeader({ id: 4, discarded: true }) };
const LENDS = { b1: { maintenance: MODE } };

it.each<[string, Scene, Partial<ComputedLayout>]>([
  ['nothing is to move', {}, {}],
  ['the new one only goes another way', { row: { aim: SWAP } }, { aims: [aimed(aimAt(['b3', 'b2']))] }],
  ['only the lost zones differ', { row: { aim: SWAP } }, worth('zonesLost')],
  ['a leadership is on its way home already', { row: { home: 'b2', aim: SWAP } }, { aims: [aimed(SWAP)] }],
  [
    'the copy that it drops is stale too',
    { row: { replicas: ['b1', 'b2', 'b3'], inSync: ['b1'], aim: aimAt(['b1', 'b2'], 'surplus') } },
    {},
  ],
  [
    'the copy that is to lead is still joining',
    {
      row: { replicas: ['b1', 'b2', 'b3'], inSync: ['b1', 'b2'], move: joining(), aim: aimAt(['b3', 'b1']) },
    },
    {},
  ],
  ['it was discarded', { facts: DISCARDED }, { aims: [aimed(SWAP)] }],
  [
    'it was discarded and a home would change',
    { facts: DISCARDED, row: { home: 'b2' } },
    { awayFromHome: [SHARD] },
  ],
  [
    'as many needed moves are left',
    { row: { aim: aimAt(['b1'], 'surplus') } },
    { aims: [aimed(aimAt(['b1'], 'surplus'))] },
  ],
])('the layout that stands stays if %s', (_, scene, made) => {
  expect(answer(scene, { ...made, expiresAtMs: 9 })).toMatchObject({
    header: { id: 4, expiresAtMs: 9 },
    aims: [],
  });
});

it.each<[string, Scene, Partial<ComputedLayout>]>([
  ['the new one has another worth', { row: { aim: SWAP } }, worth('copyTotals')],
  ['it is finished and the new one moves something', {}, { aims: [aimed(SWAP)] }],
  ['it is finished and the new one has a proof', {}, { minimumLeaderMoves: 0 }],
  ['more moves are needed', { facts: DISCARDED }, { aims: [aimed(aimAt(['b1', 'b2', 'b3'], 'restore'))] }],
  ['a home lapses', { row: { home: 'b2' } }, { awayFromHome: [SHARD] }],
  ['a leadership can go home', { row: { home: 'b2', aim: aimAt(['b1', 'b3']) } }, { aims: [aimed(SWAP)] }],
  ['its next leader has fallen behind', { row: { aim: SWAP, inSync: ['b1'] } }, {}],
  [
    'it would drop a copy in sync for a stale one',
    { row: { replicas: ['b1', 'b2', 'b3'], inSync: ['b1', 'b3'], aim: aimAt(['b1', 'b2'], 'surplus') } },
    {},
  ],
])('the layout that stands is replaced if %s', (_, scene, made) => {
  expect(answer(scene, made).header).toMatchObject({ id: 5, discarded: false });
});

it('a new layout answers the last event, counts copies in flight, and needs approval only if the policy says so', () => {
  const scene = {
    row: { replicas: ['b1', 'b2', 'b3'], move: joining() },
    others: [other(1, ['b1', 'b2'], { move: staged() })],
    facts: { nowMs: 7, events: [pending('rebalance', 0, 11), pending('rebalance', 0, 12)] },
  };
  const made = { copiesLowerBound: 2, minimumCopies: 3, skipBalancingCopies: 'resting' } as const;
  expect(answer(scene, made, 'rebalance')).toMatchObject({
    answers: 12,
    header: {
      id: 5,
      madeAtMs: 7,
      approved: true,
      copies: 1,
      leaderMoves: 1,
      copiesLowerBound: 3,
      minimumCopies: 4,
      sparesCopies: 'resting',
    },
  });
  expect(answer({ policy: { approval: 'rebalance' } }, {}, 'rebalance').header.approved).toBe(false);
});

it('a new layout counts a cut-over of its own pass among its moves', () => {
  const { pass, row } = passOver({
    row: { state: 'draining', move: staged({ step: 'fenced' }) },
    report: { drained: true },
  });
  advanceMove(pass, row);
  const { header, aims } = replan(pass, { ...NOTHING, minimumLeaderMoves: 0 }, []).decided;
  expect([header.leaderMoves, header.minimumLeaderMoves, aims]).toEqual([1, 1, []]);
});

it.each<[string, Scene, Partial<ComputedLayout>, object[]]>([
  [
    'aims a move in flight at its end',
    { row: { move: staged() } },
    {},
    [{ leader: 'b2', reason: 'balance' }],
  ],
  ["gives an operator's move no aim", { row: { move: staged({ reason: 'operator' }) } }, {}, []],
  ['gives no aim to a shard without a leader', { brokers: { b1: DOWN } }, { aims: [aimed(SWAP)] }, []],
  ['marks a move for the totals', {}, { aims: [aimed({ ...SWAP, forTotals: true })] }, [{ forTotals: true }]],
  ['notes the home of a lent leadership', { brokers: LENDS }, { aims: [aimed(SWAP)] }, [{ home: 'b1' }]],
  [
    'leaves a row alone whose home stays',
    { brokers: LENDS, row: { leader: 'b2', home: 'b1' } },
    { awayFromHome: [SHARD] },
    [],
  ],
  [
    'leaves the home of a shard without a leader',
    { brokers: { b1: DOWN }, row: { home: 'b2' } },
    { awayFromHome: [SHARD] },
    [],
  ],
])('a new layout %s', (_, scene, made, aims) => {
  expect(answer(scene, made, 'rebalance').aims).toMatchObject(aims);
});

it('a layout that was made while a broker was silent expires after settleMs, or one pass at least', () => {
  const expiry = (settleMs: number, expiresAtMs: number | null) =>
    answer(
      { unheard: ['b5'], policy: { settleMs, passIntervalMs: 20 }, facts: { nowMs: 100 } },
      { expiresAtMs },
    ).header.expiresAtMs;
  expect([expiry(50, null), expiry(0, null), expiry(50, 110)]).toEqual([150, 120, 110]);
});

it.each<[string, number, Scene['brokers'], Cause[]]>([
  ['nothing before its time', 99, { b2: DOWN }, []],
  ['the first broker that is lost', 100, { b2: DOWN, b3: DOWN }, [{ event: 'broker_lost', broker: 'b2' }]],
  [
    'only time if the broker is not lost yet',
    100,
    { b2: { ...DOWN, downSinceMs: 1 } },
    [{ event: 'time_passed' }],
  ],
  [
    'only time if the broker was lost before',
    100,
    { b2: { ...DOWN, downSinceMs: -1 } },
    [{ event: 'time_passed' }],
  ],
  ['only time if no broker is down', 100, {}, [{ event: 'time_passed' }]],
])('to the noted events, each once, the expiry of a layout adds %s', (_, nowMs, brokers = {}, causes) => {
  const events = [pending('row_refused'), pending('row_refused', 1, 2)];
  const facts = { nowMs, events, layout: layoutHeader({ expiresAtMs: 100 }) };
  const { pass } = passOver({ brokers, facts, policy: { restoreAfterMs: 100 } });
  expect(collectCauses(pass)).toEqual([{ event: 'row_refused' }, ...causes]);
});

describe('a new resource beside a layout that awaits approval', () => {
  const CREATED = [pending('resource_created')];
  const STANDING = {
    row: { aim: SWAP },
    others: [other(1, ['b1', 'b2'])],
    policy: { approval: 'rebalance' },
  } as const;
  const BROKERS = { b3: DRAINING, b4: DRAINING, b5: DRAINING };

  /** The layout swaps one of two leaderships. Returns the shards of `t` that are placed beside it. */
  function placed(scene: Scene): string[] | undefined {
    const facts = { layout: layoutHeader(), events: CREATED, ...scene.facts };
    const { pass } = passOver({ ...STANDING, ...scene, brokers: { ...BROKERS, ...scene.brokers }, facts });
    pass.cluster.setResource('stream:t', replicated('t', 2));
    return besideCurrent(pass, pass.cluster.snapshotAt(0))?.aims.map(({ shard }) => shard);
  }

  it('is placed as if the moves had been made, also into the last free places', () => {
    const facts = { events: [...CREATED, pending('in_sync_changed')] };
    expect(placed({ facts, brokers: { b1: { maxShards: 4 } } })).toEqual(['stream:t/0', 'stream:t/1']);
  });

  it.each<[string, Scene]>([
    ['no approval is needed', { policy: {} }],
    ['no optional move is left', { row: { leader: 'b2' } }],
    ['something else has happened too', { facts: { events: [...CREATED, pending('broker_changed')] } }],
    ['no event tells of it', { facts: { events: [] } }],
    ['the next leader has fallen behind', { row: { aim: SWAP, inSync: ['b1'] } }],
    ['a shard has lost its leader', { row: { aim: SWAP, inSync: ['b2'] } }],
    [
      'the result has another worth',
      { facts: { layout: layoutHeader({ objective: { before: [], after: [0, 0, 1, 0, 0, 0, 0] } }) } },
    ],
    [
      'its places are not free yet',
      {
        row: { replicas: ['b3', 'b2', 'b1'], leader: 'b1', aim: aimAt(['b2', 'b3']) },
        others: [other(1, ['b1', 'b2'])],
        brokers: { b1: { maxShards: 2 }, b3: {} },
      },
    ],
  ])('needs a new layout if %s', (_, scene) => {
    expect(placed(scene)).toBeUndefined();
  });
});
