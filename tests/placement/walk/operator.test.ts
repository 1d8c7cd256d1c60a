import { describe, expect, it } from 'vitest';
import {
  abandonRefusal,
  operatorCancel,
  operatorCancelAll,
  operatorMove,
  type MoveRequest,
} from '../../../placement/walk/index.ts';
import { explainInFile } from '../../../placement/plan/index.ts';
import type { Move, Assignment, Broker, Policy } from '../../../placement/model/index.ts';
import { staged } from '../../support/rows.ts';
import { assignment, broker, NO_REPORTS, resource, snapshot } from '../support/rows.ts';
import {
  aimAt,
  DOWN,
  DRAINING,
  joining,
  MODE,
  other,
  reportsOf,
  SHARD,
  snapshotOf,
  type Scene,
} from '../support/scene.ts';

const ROWS = [
  broker('b1', { zone: 'a' }),
  broker('b2', { zone: 'b' }),
  broker('b3', { zone: 'b' }),
  broker('b4', { zone: 'c', maxShards: 0 }),
  broker('b5', { zone: 'c', lifecycle: 'down', downSinceMs: 0 }),
];
const MOVE: Move = {
  role: 'leader',
  from: 'b1',
  to: 'b3',
  step: 'staged',
  reason: 'operator',
  copied: true,
  drops: null,
  startedAtMs: 0,
  progressAtMs: 0,
};

function at(
  fields: Partial<Assignment> = {},
  options: { rows?: Broker[]; policy?: Partial<Policy>; factor?: number } = {},
) {
  return snapshot({
    brokers: options.rows ?? ROWS,
    resources: [resource('s', 2, { replicationFactor: options.factor ?? 2 })],
    assignments: [assignment('stream:s/0', ['b1', 'b2'], { generation: 5, ...fields })],
    policy: options.policy ?? {},
  });
}

function request(fields: Partial<MoveRequest>): MoveRequest {
  return { shard: 'stream:s/0', role: 'leader', from: null, to: 'b3', ...fields };
}

describe("an operator's move", () => {
  it('stages a leadership even while paused, and reports the zones before and after', () => {
    const answer = operatorMove(at({}, { policy: { paused: true } }), NO_REPORTS, request({}));
    expect(answer).toMatchObject({
      zonesBefore: 2,
      zonesAfter: 2,
      step: {
        step: 'stage',
        to: 'b3',
        reason: 'operator',
        copies: true,
        expect: 5,
        next: { move: { drops: 'b2' } },
      },
    });
  });

  it('hands over to an in-sync copy without copying', () => {
    expect(operatorMove(at(), NO_REPORTS, request({ to: 'b2' }))).toMatchObject({ step: { copies: false } });
  });

  it('moves a copy and removes the named one', () => {
    const answer = operatorMove(at(), NO_REPORTS, request({ role: 'follower', from: 'b2' }));
    expect(answer).toMatchObject({
      step: { step: 'join', from: 'b2', to: 'b3', next: { move: { drops: 'b2' } } },
    });
  });

  it.each<[string, Partial<MoveRequest>, Partial<Assignment>, string]>([
    ['an unknown shard', { shard: 'stream:s/9' }, {}, 'no shard named stream:s/9'],
    ['an unknown resource', { shard: 'stream:t/0' }, {}, 'no shard named stream:t/0'],
    ['a shard that is not placed', { shard: 'stream:s/1' }, {}, 'not placed'],
    ['an unknown broker', { to: 'b9' }, {}, 'no broker named b9'],
    ['a broker that is not live', { to: 'b5' }, {}, 'b5 is down'],
    ['a broker at its cap', { to: 'b4' }, {}, 'b4 is at maxShards 0'],
    ['the leader itself', { to: 'b1' }, {}, 'b1 already leads it'],
    ['a copy out of sync', { to: 'b2' }, { inSync: ['b1'] }, 'not in sync'],
    [
      'a shard that moves',
      {},
      { replicas: ['b1', 'b2', 'b3'], move: MOVE },
      'a leader move to b3 is in flight',
    ],
    [
      'a leader that is down',
      {},
      { leader: 'b5', replicas: ['b5', 'b2'], inSync: ['b2'] },
      'b5 (down) does not serve',
    ],
    ['a follower move without the copy to remove', { role: 'follower' }, {}, 'name the one to remove'],
    ['a follower move from a broker without a copy', { role: 'follower', from: 'b4' }, {}, 'b4 has no copy'],
    ['a follower move of the leader', { role: 'follower', from: 'b1' }, {}, 'b1 leads it'],
    ['a destination with a copy', { role: 'follower', from: 'b2', to: 'b2' }, {}, 'already has a copy'],
  ])('refuses %s', (_what, asked, row, why) => {
    expect(operatorMove(at(row), NO_REPORTS, request(asked))).toEqual({
      refused: expect.stringContaining(why),
    });
  });

  it.each([
    ['maxConcurrentMoves', 'b3'],
    ['maxMovesPerBroker', 'b3'],
    ['maxConcurrentHandovers', 'b2'],
  ])('is refused if %s leaves no slot', (limit, to) => {
    const answer = operatorMove(at({}, { policy: { [limit]: 0 } }), NO_REPORTS, request({ to }));
    expect(answer).toEqual({ refused: expect.stringContaining(limit) });
  });
});

describe("an operator's cancellation", () => {
  const moving = { replicas: ['b1', 'b2', 'b3'], inSync: ['b1', 'b2'] };

  it('of all moves leaves a shutdown alone, and names a move that cannot be undone', () => {
    const silent = { ...NO_REPORTS, unheard: new Set(['b1']) };
    const answer = (reason: Move['reason']) =>
      operatorCancelAll(
        at({ ...moving, state: 'draining', move: { ...MOVE, step: 'fenced', reason } }),
        silent,
        { scope: 'broker', name: 'b3' },
      );
    expect(answer('shutdown')).toEqual({ steps: [], refused: [] });
    expect(answer('drain')).toMatchObject({ steps: [], refused: [{ shard: 'stream:s/0' }] });
  });

  it('drops the destination before the fence', () => {
    const answer = operatorCancel(at({ ...moving, move: MOVE }), NO_REPORTS, 'stream:s/0');
    expect(answer).toMatchObject({
      step: {
        step: 'abandon',
        drops: 'b3',
        opensEpoch: false,
        next: { replicas: ['b1', 'b2'], failedMoves: 0 },
      },
    });
  });

  it('returns the shard to the old leader at a new epoch after the fence', () => {
    const fenced = { ...moving, state: 'draining', move: { ...MOVE, step: 'fenced' } } as const;
    const answer = operatorCancel(at(fenced), NO_REPORTS, 'stream:s/0');
    expect(answer).toMatchObject({ step: { opensEpoch: true, next: { leader: 'b1', state: 'assigning' } } });
    const rows = [broker('b1', { lifecycle: 'down', downSinceMs: 0 }), ...ROWS.slice(1)];
    expect(operatorCancel(at(fenced, { rows }), NO_REPORTS, 'stream:s/0')).toEqual({
      refused: expect.stringContaining('b1, which led it, is down'),
    });
  });

  it('is refused after the fence while the old leader is silent, and never drops what may be the last copy', () => {
    const inSync = ['b1', 'b3'];
    const fenced = { ...moving, inSync, state: 'draining', move: { ...MOVE, step: 'fenced' } } as const;
    const silent = { ...NO_REPORTS, unheard: new Set(['b1']), unconfirmed: new Map() };
    expect(operatorCancel(at(fenced), silent, 'stream:s/0')).toEqual({
      refused: expect.stringMatching(/b1, which led it, was not heard .* b3 leads/),
    });
    // A broker that was heard a moment ago may still be dead.
    expect(operatorCancel(at(fenced), NO_REPORTS, 'stream:s/0')).toMatchObject({ step: { drops: null } });
    const staged = at({ ...moving, inSync, move: MOVE });
    expect(operatorCancel(staged, silent, 'stream:s/0')).toMatchObject({ step: { drops: null } });
  });

  it('is refused if nothing moves', () => {
    expect(operatorCancel(at(), NO_REPORTS, 'stream:s/0')).toEqual({
      refused: expect.stringContaining('nothing to cancel'),
    });
  });
});

describe('abandoning a log', () => {
  const lost = { leader: 'b5', replicas: ['b5', 'b2'], inSync: ['b5'] };

  it('is refused while a complete copy serves, or may serve', () => {
    expect(abandonRefusal(at(), NO_REPORTS, 'stream:s/0')).toContain('b1 (live) has all records');
    const leased = {
      shards: new Map(),
      leasedUntilMs: new Map([['b5', 10]]),
      unheard: new Set<string>(),
      unconfirmed: new Map(),
    };
    expect(abandonRefusal(at(lost), leased, 'stream:s/0')).toContain(
      'may serve on its lease for another 1 s',
    );
    expect(abandonRefusal(at(lost), NO_REPORTS, 'stream:s/0')).toBeNull();
    const hung = { ...NO_REPORTS, unconfirmed: new Map([['stream:s/0', 'never'] as const]) };
    expect(abandonRefusal(at(), hung, 'stream:s/0')).toBeNull();
    expect(abandonRefusal(at(lost), NO_REPORTS, 'stream:s/1')).toContain('never placed');
  });
});

describe('explainInFile', () => {
  it('describes where a shard is, what comes next and what it waits for', () => {
    const explained = explainInFile(at({ inSync: ['b1'] }, { factor: 4 }), NO_REPORTS, 'stream:s/0');
    expect(explained?.place[0]).toContain('b1 leads and has confirmed it: it leads 1 of stream:s');
    expect(explained?.place).toContainEqual(
      expect.stringContaining('b2 (live, zone b) has a copy out of sync'),
    );
    expect(explained?.next).toMatchObject([{ step: 'join', to: 'b3', reason: 'restore' }]);
    expect(explainInFile(at(), NO_REPORTS, 'stream:s/7')).toBeNull();
  });

  it.each([
    [{ state: 'assigning' }, 'does not serve it yet (it has not confirmed'],
    [{ state: 'draining' }, 'accepts no writes (it is fenced'],
    [{ inSync: ['b2'] }, 'does not serve it (its copy is not in sync)'],
  ] as const)('explains why clients cannot use the shard: %j', (row, text) => {
    expect(explainInFile(at(row), NO_REPORTS, 'stream:s/0')?.place[0]).toContain(`b1 leads and ${text}`);
  });
});

describe("an operator's replacement of a move", () => {
  const moving = { replicas: ['b1', 'b2', 'b3'], inSync: ['b1', 'b2'], move: MOVE };
  const fenced = { ...moving, state: 'draining', move: { ...MOVE, step: 'fenced' } } as const;
  const replaced = (fields: Partial<Assignment>, to: string, reports = NO_REPORTS) =>
    operatorMove(at(fields, { rows: [...ROWS, broker('b6')] }), reports, request({ to, replace: true }));

  it('is one step that drops the old destination and takes its slot', () => {
    expect(replaced(moving, 'b6')).toMatchObject({
      step: { step: 'stage', expect: 5, opensEpoch: false, next: { replicas: ['b1', 'b2', 'b6'] } },
    });
  });

  it('ends a fence by a new epoch of the same leader', () => {
    const requires = [{ broker: 'b1' }, { broker: 'b2' }];
    expect(replaced(fenced, 'b2')).toMatchObject({
      step: {
        opensEpoch: true,
        requires,
        next: { leader: 'b1', state: 'assigning', move: { step: 'staged' } },
      },
    });
  });

  it('is refused if either half is, or if the destination is the same', () => {
    const silent = { ...NO_REPORTS, unheard: new Set(['b1']) };
    expect([replaced(fenced, 'b2', silent), replaced(moving, 'b5'), replaced(moving, 'b3')]).toEqual(
      ['was not heard', 'b5 is down', 'already goes to b3'].map((text) => ({
        refused: expect.stringContaining(text),
      })),
    );
  });
});

describe('a move by hand', () => {
  const asked = (scene: Scene, fields: Partial<MoveRequest>) =>
    operatorMove(snapshotOf(scene), reportsOf(scene), request(fields));

  it.each<[string, Scene, Partial<MoveRequest>]>([
    ['no broker named b9', {}, { role: 'follower', from: 'b9' }],
    ['b3 is draining, not live', { brokers: { b3: DRAINING } }, {}],
    ['b3 takes nothing new (cordon)', { brokers: { b3: { cordon: MODE } } }, {}],
    ['b3 is not in zone a', { rules: { constraints: { zones: ['a'] } } }, {}],
  ])('is refused because %s', (why, scene, fields) => {
    expect(asked(scene, fields)).toEqual({ refused: expect.stringContaining(why) });
  });

  it.each<[string, Scene, Partial<MoveRequest>, object]>([
    [
      'hands over to a copy on a full broker',
      { brokers: { b2: { maxShards: 1 } } },
      { to: 'b2' },
      { to: 'b2' },
    ],
    [
      'adds a missing copy',
      { rules: { replicationFactor: 3 } },
      { role: 'follower' },
      { next: { move: { drops: null } } },
    ],
    [
      'copies nothing for an ephemeral shard',
      { rules: { durable: false } },
      {},
      { copies: false, next: { inSync: ['b1', 'b2', 'b3'] } },
    ],
    [
      'ignores the aim when it chooses the copy to drop',
      { row: { aim: aimAt(['b4', 'b2']) } },
      {},
      { next: { move: { drops: 'b2' } } },
    ],
    [
      'may ask to replace a move that has ended',
      {},
      { replace: true },
      { step: 'stage', why: { rule: 'operator' } },
    ],
  ])('%s', (_, scene, fields, step) => {
    expect(asked(scene, fields)).toMatchObject({ step });
  });

  it('reports the zone that it costs, and so does its cancellation', () => {
    const brokers = { b1: { zone: 'a' }, b3: { zone: 'a' } };
    expect(asked({ brokers }, { role: 'follower', from: 'b2' })).toMatchObject({
      zonesBefore: 2,
      zonesAfter: 1,
    });
    const moving = snapshotOf({ row: { replicas: ['b1', 'b2', 'b3'], move: joining() } });
    expect(operatorCancel(moving, NO_REPORTS, SHARD)).toMatchObject({ zonesBefore: 3, zonesAfter: 2 });
  });
});

it('a cancellation of many moves ends those in its scope, and no others', () => {
  const rows = snapshotOf({
    row: { move: staged() },
    others: [2, 1].map((n) => other(n, ['b1', 'b2', 'b3'], { move: joining() })),
  });
  const { steps, refused } = operatorCancelAll(rows, NO_REPORTS, { scope: 'broker', name: 'b3' });
  expect(refused).toEqual([]);
  expect(steps.map(({ shard }) => shard)).toEqual(['stream:s/1', 'stream:s/2']);
});

it('an unknown shard can neither be cancelled nor abandoned', () => {
  const why = 'no shard named stream:s/2';
  expect(operatorCancel(at(), NO_REPORTS, 'stream:s/2')).toEqual({ refused: why });
  expect(abandonRefusal(at(), NO_REPORTS, 'stream:s/2')).toBe(why);
});

it.each<[string, Scene, boolean]>([
  [
    'the moment the lease ends',
    { brokers: { b1: DOWN, b2: DOWN }, leasedUntilMs: { b1: 5 }, facts: { nowMs: 5 } },
    true,
  ],
  ['while a draining follower has all records', { brokers: { b1: DOWN, b2: DRAINING } }, false],
  ['while an unconfirmed leader has the records of an earlier one', { unconfirmed: 'before' }, false],
])('whether a log may be abandoned %s', (_, scene, may) => {
  expect(abandonRefusal(snapshotOf(scene), reportsOf(scene), SHARD) === null).toBe(may);
});

it('a move can be cancelled before its fence although its leader is down', () => {
  const rows = snapshotOf({ row: { move: staged() }, brokers: { b1: DOWN } });
  expect(operatorCancel(rows, NO_REPORTS, SHARD)).toMatchObject({ step: { step: 'abandon' } });
});
