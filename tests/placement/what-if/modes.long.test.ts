import { describe, expect, it } from 'vitest';
import { simulate, type Phase } from '../../../placement/index.ts';
import { parseClusterFile, parseEvents } from '../../../src/cluster-file/index.ts';

const MINUTE = 60_000;
const FOUR = ['b1', 'b2', 'b3', 'b4'].map((id) => ({ id }));
const stream = (shards: number, replicationFactor = 3, name = 's') => ({
  kind: 'stream',
  name,
  shards,
  replicationFactor,
});

/** Returns the phases of the events. By default four brokers have 12 shards of three copies. */
function play(events: readonly object[], over: object = {}): Phase[] {
  const file = parseClusterFile(
    JSON.stringify({ version: 1, brokers: FOUR, resources: [stream(12)], ...over }),
  );
  const { phases, settled } = simulate(file, {
    events: parseEvents(JSON.stringify(events), 'e'),
    maxPasses: 10_000,
  });
  expect(settled).toBe(true);
  return phases.slice(1);
}

const copiesMade = ({ steps }: Phase): number => steps.filter(({ copies }) => copies).length;
const ledByB2 = ({ cluster }: Phase): number =>
  cluster.assignments.filter(({ leader }) => leader === 'b2').length;
const onB2 = ({ levels }: Phase): number => levels.copiesTotal['b2'] ?? 0;
const leaders = ({ cluster }: Phase): string[] => cluster.assignments.map(({ leader }) => leader);
const homes = ({ cluster }: Phase): string[] => cluster.assignments.flatMap(({ home }) => home ?? []);
/** An event that only lets time pass. */
const wait = (afterMs: number): object => ({ undrain: 'b1', afterMs });

describe('maintenance', () => {
  const reboot = [{ down: 'b2' }, { up: 'b2', afterMs: 20 * MINUTE }];

  it('makes no copy for a reboot that outlasts restoreAfterMs, where a drain makes 9 and 9', () => {
    const phases = play([{ maintenance: 'b2' }, ...reboot, { endMaintenance: 'b2' }]);
    expect(phases.map(copiesMade)).toEqual([0, 0, 0, 0]);
    expect(phases.map(ledByB2)).toEqual([0, 0, 0, 3]);
    expect(phases.map(({ moves }) => moves.length)).toEqual([3, 0, 0, 3]);
    expect(play([{ drain: 'b2' }, ...reboot, { undrain: 'b2' }]).map(copiesMade)).toEqual([9, 0, 0, 9]);
  });

  it.each([0, null])('of each broker in turn makes no copy, if it ends %s ms after the return', (afterMs) => {
    const brokers = [1, 2, 3, 4, 5, 6].map((n) => ({ id: `b${n}`, zone: `z${n % 3}` }));
    const events = brokers.flatMap(({ id }) => [
      { maintenance: id },
      { down: id },
      { up: id },
      { endMaintenance: id, afterMs: afterMs ?? undefined },
    ]);
    const phases = play(events, {
      brokers,
      resources: [stream(13, 2), stream(7, 3, 't'), stream(3, 2, 'u')],
    });
    expect(phases.map(copiesMade)).toEqual(events.map(() => 0));
    expect(phases.at(-1)?.levels).toMatchObject({ maxLeaderSpreadPerResource: 1, leaderSpreadTotal: 1 });
  });

  it.each([
    ['after its return', [...reboot, { endMaintenance: 'b2' }]],
    ['as it catches up', [...reboot, { endMaintenance: 'b2', afterMs: 0 }]],
    ['before its return', [{ down: 'b2' }, { endMaintenance: 'b2' }, { up: 'b2', afterMs: MINUTE }]],
    ['by itself', [wait(61 * MINUTE)]],
    ['after that of a stand-in', [{ maintenance: 'b3' }, { endMaintenance: 'b3' }, { endMaintenance: 'b2' }]],
  ])('that ends %s brings the same leaderships home', (_, events) => {
    const resources = [stream(500), stream(601, 3, 't')];
    const policy = { maxConcurrentHandovers: 200 };
    const phases = play([wait(0), { maintenance: 'b2' }, ...events], { resources, policy });
    const [before, after] = [phases[0]!, phases.at(-1)!];
    const now = leaders(after);
    expect(leaders(before).filter((id, s) => (id === 'b2') !== (now[s] === 'b2'))).toHaveLength(0);
    expect([homes(after), phases.filter(copiesMade).length]).toEqual([[], 0]);
  });

  it('brings a leadership home that balance does not ask for, unless an operator has moved it', () => {
    const assignments = [{ shard: 'stream:s/0', leader: 'b2', replicas: ['b1', 'b2', 'b3'] }];
    const run = (...events: object[]): string[] =>
      play([{ maintenance: 'b2' }, ...events, { endMaintenance: 'b2' }], {
        resources: [stream(1)],
        assignments,
      }).flatMap(leaders);
    const [away, back] = run();
    expect(back).toBe('b2');
    const to = away === 'b1' ? 'b3' : 'b1';
    expect(run({ move: { shard: 'stream:s/0', to } })).toEqual([away, to, to]);
  });

  it('brings home no more than the share that the broker has by then, and forgets the rest', () => {
    const events = [
      wait(0),
      { maintenance: 'b2' },
      { override: { id: 'b1', weight: 3 } },
      { endMaintenance: 'b2' },
    ];
    const [before, on, , off] = play(events);
    expect(parseClusterFile(JSON.stringify(on!.cluster))).toEqual(on!.cluster);
    expect([homes(on!), homes(off!)]).toEqual([['b2', 'b2', 'b2'], []]);
    expect(leaders(before!).filter((_, s) => leaders(off!)[s] === 'b2')).toEqual(['b2', 'b2']);
  });

  it('hands over without waiting for settleMs or an approval', () => {
    const [on] = play([{ maintenance: 'b2' }], { policy: { approval: 'rebalance' } });
    expect([ledByB2(on!), on?.virtualMs]).toEqual([0, 0]);
  });

  it('ends at its time: leaderships come back, or the copies of a broker that is still down are replaced', () => {
    const on = { maintenance: { id: 'b2', forMs: 10 * MINUTE } };
    expect(play([on, wait(9 * MINUTE), wait(2 * MINUTE)]).map(ledByB2)).toEqual([0, 3, 3]);
    expect(play([on, { down: 'b2' }, wait(9 * MINUTE), wait(2 * MINUTE)]).map(onB2)).toEqual([9, 9, 0, 0]);
  });

  it('that is over in the file is refused', () => {
    const brokers = FOUR.map((row) => ({ ...row, maintenance: { untilMs: 5 } }));
    expect(() => play([], { brokers, timeMs: 5 })).toThrow('broker b1: its maintenance ended at 5 ms');
    expect(play([], { brokers, timeMs: 4 })).toEqual([]);
  });

  it('leaves a shard without another copy served, and lists it', () => {
    const [on] = play([{ maintenance: 'b2' }], { resources: [stream(4, 1)] });
    const row = on?.cluster.assignments.find(({ leader }) => leader === 'b2');
    expect([row?.state, on?.steps]).toEqual(['active', []]);
    expect(on?.waiting.map(({ shard }) => shard)).toEqual([row?.shard]);
  });

  it('makes the broker the last choice for a failover', () => {
    const assignments = [{ shard: 'stream:s/0', leader: 'b1', replicas: ['b1', 'b2', 'b3'] }];
    const events = [{ maintenance: 'b2' }, { down: 'b1' }, { down: 'b3' }, { up: 'b1' }];
    const phases = play(events, { brokers: FOUR.slice(0, 3), resources: [stream(1)], assignments });
    expect(phases.map(({ cluster }) => cluster.assignments[0]?.leader)).toEqual(['b1', 'b3', 'b2', 'b1']);
  });
});

it.each([
  ['maintenance', 'b1'],
  ['cordon', 'b2'],
])('a leadership on its way to a broker in %s ends on %s', (mode, leader) => {
  const brokers = [{ id: 'b1' }, { id: 'b2', [mode]: { untilMs: MINUTE } }];
  const move = { role: 'leader', to: 'b2', step: 'staged', reason: 'operator' };
  const assignments = [{ shard: 'stream:s/0', leader: 'b1', replicas: ['b1', 'b2'], move }];
  const [end] = play([wait(0)], {
    brokers,
    resources: [stream(1, 2)],
    assignments,
    policy: { paused: true },
  });
  expect(end?.cluster.assignments).toMatchObject([{ leader, move: null }]);
});

it.each([{ disk: 'slow' }, { maintenance: { untilMs: 60 * MINUTE } }, { damping: { untilMs: 60 * MINUTE } }])(
  'a broker joins while another has %j, and takes its share of copies and leaderships',
  (mode) => {
    const { cluster } = play([wait(0)], { resources: [stream(48), stream(16, 1, 't')] })[0]!;
    const brokers = cluster.brokers.map((row) => (row.id === 'b2' ? { ...row, ...mode } : row));
    const [resting, joined] = play([wait(0), { join: { id: 'b5' }, afterMs: MINUTE }, wait(MINUTE)], {
      ...cluster,
      layout: undefined,
      brokers,
    });
    expect([copiesMade(resting!), ledByB2(resting!), ledByB2(joined!)]).toEqual([0, 4, 4]);
    expect(joined!.levels.leadersTotal['b5']).toBe(15);
    expect(joined!.levels.copiesTotal['b5']).toBe('damping' in mode ? 32 : 30);
    expect(copiesMade(joined!)).toBe(joined!.levels.copiesTotal['b5']);
  },
);

it('a cordoned broker gets nothing and loses nothing until the cordon ends', () => {
  const phases = play([
    { cordon: 'b2' },
    { join: { id: 'b5' } },
    { create: stream(12, 3, 't') },
    { drain: 'b1' },
    { uncordon: 'b2' },
  ]);
  expect(phases.map(ledByB2)).toEqual([3, 3, 3, 3, 6]);
  expect(phases.map(onB2)).toEqual([9, 9, 9, 9, 18]);
});

it.each([
  [{ dampForMs: 0 }, 60],
  [{}, 24],
  [{ dampAfterDowns: 0 }, 12],
])('with the policy %j, five flaps of a leader of 12 shards move %i away and back', (policy, moved) => {
  const flap = [
    { down: 'b2', afterMs: 45_000 },
    { up: 'b2', afterMs: 15_000 },
  ];
  const phases = play([flap, flap, flap, flap, flap].flat(), { resources: [stream(48)], policy });
  const count = (name: string): number =>
    phases.flatMap(({ steps }) => steps).filter(({ step }) => step === name).length;
  expect([count('promote'), count('cutOver')]).toEqual([moved, moved]);
  expect(phases.filter(copiesMade)).toEqual([]);
  expect(ledByB2(phases.at(-1)!)).toBe(12);
});

it('an override beats the settings of the broker until it is unset', () => {
  const events = [
    { override: { id: 'b2', weight: 3 } },
    { setBroker: { id: 'b2', weight: 9 } },
    { override: { id: 'b2', unset: ['weight'] } },
  ];
  const phases = play(events);
  expect(phases.map(ledByB2)).toEqual([6, 6, 9]);
  const file = phases[1]?.cluster;
  expect(parseClusterFile(JSON.stringify(file))).toEqual(file);
});

it('a broker above its cap with nowhere to go keeps its copies, and is listed', () => {
  const [set] = play([{ override: { id: 'b2', maxShards: 5 } }], { brokers: FOUR.slice(0, 3) });
  expect(onB2(set!)).toBe(12);
  expect(set?.conflicts).toMatchObject([{ rule: 'max_shards', broker: 'b2' }]);
});

it.each([
  [FOUR.map(({ id }) => ({ maintenance: id })), 'event 4 (maintenance): with b4 in maintenance, no broker'],
  [[{ cordon: 'b9' }], 'event 1 (cordon): no broker named b9'],
  [[{ maintenance: { id: 'b2', forMs: -1 } }], 'e[0].maintenance: maintenance of b2: forMs -1 must be 1 to'],
  [[{ override: { id: 'b2' } }], 'e[0].override: broker b2: nothing to change'],
  [[{ join: { id: 'b5', registered: { zone: 'a b' } } }], 'zone "a b"'],
  [[{ join: { id: 'b5', labels: { a: 'x'.repeat(5_000) } } }], 'labels take'],
  [[{ join: { id: 'b5', downsAtMs: [2 ** 53 - 1] } }], 'downsAtMs'],
  [[{ join: { id: 'b5', cordon: { untilMs: 1, reason: 'x'.repeat(257) } } }], 'reason: 257, at most 256'],
])('bad events are refused with a reason (%#)', (events, message) => {
  expect(() => play(events)).toThrow(message);
});
