import { describe, expect, it } from 'vitest';
import { planFile, simulate, type Phase } from '../../../placement/index.ts';
import { parseClusterFile, parseEvents } from '../../../src/cluster-file/index.ts';
import { aimAt, cancelled, joining, other, passOver, paused } from '../support/scene.ts';

const COPYING = { role: 'leader', to: 'b3', step: 'staged', reason: 'balance', drops: 'b1' };
/** b1 leads everything, and b3 is empty. */
const LOPSIDED = {
  version: 1,
  brokers: ['b1', 'b2', 'b3'].map((id) => ({ id })),
  resources: ['s', 't'].map((name) => ({ name, shards: 3, replicationFactor: 2 })),
  assignments: ['s/0', 's/1', 's/2', 't/0', 't/1', 't/2'].map((name) => ({
    shard: `stream:${name}`,
    leader: 'b1',
    replicas: ['b1', 'b2'],
  })),
  policy: { paused: true },
};
const GO = { setPolicy: { paused: false } };
const CANCELLED = [{ cancelAll: {} }, GO];

function run(events: readonly object[], over: object = {}): readonly Phase[] {
  const file = parseClusterFile(JSON.stringify({ ...LOPSIDED, ...over }));
  return simulate(file, { events: parseEvents(JSON.stringify(events), 'events'), maxPasses: 500 }).phases;
}
const last = (...given: Parameters<typeof run>): Phase => run(...given).at(-1)!;
const waits = ({ waiting }: Phase): string[] => [...new Set(waiting.map(({ reason }) => reason))];
const LEVEL = { waiting: [], levels: { leadersTotal: { b1: 2, b2: 2, b3: 2 } } };

describe('a pause', () => {
  it('of a resource lets the others move, and its own moves follow the resume', () => {
    const [, , paused, resumed] = run([{ pause: { resource: 's' } }, GO, { resume: { resource: 's' } }]);
    expect(paused!.levels.leaders).toEqual({
      'stream:s': { b1: 3, b2: 0, b3: 0 },
      'stream:t': { b1: 1, b2: 1, b3: 1 },
    });
    expect(waits(paused!)).toEqual(['resource_paused']);
    expect(resumed).toMatchObject({ ...LEVEL, layouts: [] });
  });

  it('of a broker stops the moves to it and from it', () => {
    const to = last([{ pause: { broker: 'b3' } }, GO]);
    expect([to.levels.copiesTotal['b3'], to.levels.leadersTotal['b2'], waits(to)]).toEqual([
      0,
      2,
      ['broker_paused'],
    ]);
    const { levels } = last([{ pause: { broker: 'b1' } }, GO]);
    expect([levels.leadersTotal['b1'], levels.copiesTotal['b1']]).toEqual([6, 6]);
  });

  it('outlasts changes and lets lost leaders be replaced', () => {
    const phase = last([{ pause: { resource: 's' } }, GO, { placement: 'rebalance' }, { down: 'b1' }]);
    const own = phase.steps.filter(({ shard }) => shard.startsWith('stream:s/'));
    expect(own.map(({ step }) => step)).toEqual(['promote', 'promote', 'promote']);
  });

  it('ends with its time, and with its resource', () => {
    const events = [{ pause: { resource: 's', forMs: 60_000 } }, GO];
    expect(waits(last([...events, { ...GO, afterMs: 59_999 }]))).toEqual(['resource_paused']);
    expect(last([...events, { ...GO, afterMs: 60_000 }])).toMatchObject(LEVEL);
    expect(last([...events, { delete: 's' }]).cluster.stops).toBeUndefined();
  });
});

describe('a cancellation', () => {
  it('outlasts time, copies that fall behind, and a move by hand', () => {
    const phases = run([
      ...CANCELLED,
      { inSync: { shard: 's/0', inSync: ['b1'] }, afterMs: 86_400_000 },
      { move: { shard: 't/0', to: 'b2' } },
    ]);
    expect(phases.flatMap(({ moves }) => moves)).toMatchObject([{ reason: 'operator' }]);
    expect(waits(phases.at(-1)!)).toContain('cancelled');
  });

  it.each([
    { placement: 'rebalance' },
    { setBroker: { id: 'b3', maxShards: 99 } },
    { setPolicy: { copyTolerance: 1 } },
  ])('ends with %j', (event) => {
    expect(last([...CANCELLED, event])).toMatchObject(LEVEL);
  });

  it('ends when a restore falls due', () => {
    const phase = last([{ down: 'b2' }, ...CANCELLED.map((event) => ({ ...event, afterMs: 1_000 }))]);
    expect(phase.levels.copiesTotal).toMatchObject({ b2: 0, b3: 6 });
  });

  it('does not hold back the move in flight of a file, and shows in its plan', () => {
    const [first, ...rest] = LOPSIDED.assignments;
    const assignments = [{ ...first, replicas: ['b1', 'b2', 'b3'], move: COPYING }, ...rest];
    const stops = [{ kind: 'cancelled', scope: 'all' }];
    const { moves, steps } = planFile(
      parseClusterFile(JSON.stringify({ ...LOPSIDED, policy: {}, assignments, stops })),
    );
    expect([...new Set(moves.map(({ state }) => state))]).toEqual(['in_flight', 'cancelled']);
    expect(steps).toMatchObject([{ step: 'fence' }]);
  });
});

describe('a move in flight', () => {
  const brokers = ['b1', 'b2', 'b3', 'b4'].map((id) => ({ id }));
  const first = { move: { shard: 's/0', to: 'b3' } };
  const second = (replace: boolean) => ({ move: { shard: 's/0', to: 'b4', replace }, afterPasses: 1 });

  it('is replaced by another, and leaves no copy behind', () => {
    const phases = run([first, second(true)], { brokers });
    expect(phases.flatMap(({ moves }) => moves)).toMatchObject([{ from: 'b1', to: 'b4' }]);
    expect(phases.map(({ levels }) => levels.copiesTotal['b3'])).toEqual([0, 1, 0]);
    expect(() => run([first, second(false)], { brokers })).toThrow(/event 2 \(move\)/);
  });

  it.each([{ cancel: 's/0' }, { cancelAll: { broker: 'b3' } }])('is undone by %j', (event) => {
    const { steps, moves, levels } = last([first, { ...event, afterPasses: 0 }]);
    expect([steps[0]?.step, moves, levels.copiesTotal['b3']]).toEqual(['abandon', [], 0]);
  });
});

describe('bad stops are refused', () => {
  it.each([
    [{ cancelAll: {}, afterMs: 1, afterPasses: 1 }, /both afterMs and afterPasses/],
    [{ pause: {} }, /either a broker or a resource/],
    [{ cancelAll: { broker: 'b1', resource: 's' } }, /either a broker or a resource/],
    [{ pause: { broker: 'b1', forMs: 0 } }, /forMs/],
    [{ pause: { broker: 'b1', reason: 'x'.repeat(257) } }, /at most 256/],
    [{ cancelAll: { broker: 'b9' } }, /no broker named b9/],
    [{ resume: { resource: 'x' } }, /no stream named x/],
  ])('in an event: %#', (event, message) => {
    expect(() => run([event])).toThrow(message);
  });

  const all = { kind: 'cancelled', scope: 'all' };
  it.each([
    [[all, all], /stops\[1\]: it is listed twice/],
    [[{ ...all, scope: 'shard', name: 'stream:s/3' }], /names nothing/],
    [[{ ...all, scope: 'resource', name: 's' }], /names nothing/],
    [[{ kind: 'paused', scope: 'broker', name: 'b1' }], /needs untilMs/],
    [[{ ...all, kind: 'paused', untilMs: 5 }], /policy.paused/],
  ])('in a file: %j', (stops, message) => {
    expect(() => run([], { stops })).toThrow(message);
  });
});

it('each waiting move counts for one stop, a pause before a cancellation', () => {
  const { pass } = passOver({
    row: { aim: aimAt(['b1', 'b3']) },
    others: [
      other(1, ['b1'], { aim: aimAt(['b1', 'b3'], 'restore') }),
      other(2, ['b1', 'b2', 'b3'], { aim: aimAt(['b1', 'b2'], 'surplus') }),
      other(3, ['b1', 'b2'], { aim: aimAt(['b2', 'b1']) }),
      other(4, ['b1', 'b2', 'b3'], { move: joining() }),
    ],
    facts: { stops: [cancelled('all'), paused('broker', 'b3'), paused('broker', 'b5')] },
  });
  const counts = pass.stopped
    .count(pass.cluster.queue)
    .map(({ needed, optional }) => `${needed} ${optional}`);
  expect(counts).toEqual(['0 1', '2 1', '0 0']);
});
