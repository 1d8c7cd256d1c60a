import { expect, it } from 'vitest';
import {
  withAim,
  type LayoutHeader,
  type PassResult,
  type PendingEvent,
} from '../../placement/model/index.ts';
import { Planner } from '../../placement/planner.ts';
import { Walker } from '../../placement/walker.ts';
import { Cluster, Pass } from '../../placement/walk/index.ts';
import { broker, layoutHeader, replicated, resource } from '../support/rows.ts';
import { brokers, NO_REPORTS, policy, snapshot } from './support/rows.ts';
import {
  aimAt,
  DOWN,
  DRAINING,
  other,
  pending,
  reportsOf,
  rowOf,
  SHARD,
  snapshotOf,
  type Scene,
} from './support/scene.ts';

/** A planner whose cluster has taken its first layout, unless the scene has one. */
function planning(scene: Scene) {
  const cluster = new Cluster(snapshotOf(scene));
  const planner = new Planner(cluster);
  const first = planner.pass(0, reportsOf(scene));
  cluster.facts = { ...cluster.facts, layout: first.decided?.header ?? cluster.facts.layout };
  for (const { shard, ...aim } of first.decided?.aims ?? [])
    cluster.setAssignment(shard, withAim(cluster.assignments.get(shard)!, aim));
  const note = (...events: PendingEvent[]): void => {
    cluster.facts = { ...cluster.facts, events };
  };
  return { cluster, first, note, pass: (nowMs = 0) => planner.pass(nowMs, NO_REPORTS) };
}

const LOPSIDED = { others: [other(1, ['b1', 'b2'])], brokers: { b3: DRAINING, b4: DRAINING, b5: DRAINING } };
const stepsOf = ({ steps }: PassResult) => steps.map(({ step }) => step);

it('a pass without events computes no layout', () => {
  const { first, pass } = planning({});
  const second = pass(1);
  expect(second).toMatchObject({ decided: null, steps: [], pending: null, hold: null, nextDeadlineMs: null });
  expect(second.findings).toBe(first.findings);
});

it('an event holds optional moves until it has settled, and is answered at that moment', () => {
  const { note, pass } = planning({ ...LOPSIDED, policy: { settleMs: 100 } });
  note(pending('broker_joined', 5, 9));
  expect(pass(104)).toMatchObject({
    decided: null,
    steps: [],
    hold: 'settling',
    pending: { because: [{ event: 'broker_joined' }], atMs: 105 },
    minimumLeaderMoves: null,
    nextDeadlineMs: 105,
  });
  expect(pass(105)).toMatchObject({
    decided: { header: { id: 2 }, answers: 9 },
    hold: null,
    pending: null,
    steps: [{ step: 'stage' }],
  });
});

it.each([
  ['is computed once if nothing changes while its event settles', false],
  ['is computed again if a row changes meanwhile', true],
])('a layout %s', (_, changes) => {
  const { cluster, note, pass } = planning({ ...LOPSIDED, policy: { settleMs: 100 } });
  for (const row of cluster.assignments.values()) cluster.setAssignment(row.shard, withAim(row, undefined));
  note(pending('broker_joined', 5, 9));
  const previewed = pass(5);
  if (changes) cluster.setAssignment(SHARD, { ...cluster.assignments.get(SHARD)!, generation: 50 });
  const adopted = pass(105);
  expect(adopted.findings.conflicts === previewed.findings.conflicts).toBe(!changes);
  expect(adopted).toEqual(new Planner(cluster).pass(105, NO_REPORTS));
});

it('an event that moves nothing is answered at once, also the second time', () => {
  const { cluster, note, pass } = planning({});
  for (const serial of [1, 2]) {
    note(pending('broker_joined', 0, serial));
    const { decided } = pass();
    expect(decided?.answers).toBe(serial);
    cluster.facts = { ...cluster.facts, layout: decided!.header };
  }
});

it('an event that will move something costs one layout while it settles', () => {
  const { cluster, note, pass } = planning({});
  cluster.setBroker('b1', broker('b1', DRAINING));
  note(pending('broker_drained'));
  const [one, two] = [pass(1), pass(2)];
  expect([one.decided, two.decided]).toEqual([null, null]);
  expect(two.findings).toBe(one.findings);
});

it('a layout that was not written is decided again in the next pass', () => {
  const { cluster, pass } = planning({});
  cluster.facts = { ...cluster.facts, layout: null };
  expect(pass().decided?.header.id).toBe(1);
});

it('the findings are made again for a layout that another planner has made', () => {
  const { cluster, first, pass } = planning({});
  cluster.facts = { ...cluster.facts, layout: layoutHeader({ id: 7 }) };
  expect(pass().findings).not.toBe(first.findings);
});

it('the planner wakes when the layout that stands expires, and answers then', () => {
  const { first, pass } = planning({ facts: { layout: layoutHeader({ expiresAtMs: 50 }) } });
  expect([first.nextDeadlineMs, pass(49).decided, pass(50).decided?.header.expiresAtMs]).toEqual([
    50,
    null,
    null,
  ]);
});

it.each<[string, Scene, (cluster: Cluster) => void]>([
  ['its follower is heard again', { unheard: ['b2'] }, () => undefined],
  ['the lease of its leader is over', { leasedUntilMs: { b1: 1 } }, () => undefined],
  [
    'its follower is back',
    { brokers: { b1: DOWN, b2: DOWN } },
    (cluster) => cluster.setBroker('b2', broker('b2')),
  ],
  [
    'its row has a copy in sync again',
    { row: { inSync: [] } },
    (cluster) => cluster.setAssignment(SHARD, rowOf({ generation: 2 })),
  ],
])('a shard without a leader gets one in the first pass after %s, without an event', (_, scene, change) => {
  const { cluster, first, pass } = planning({ brokers: { b1: DOWN }, ...scene });
  expect(stepsOf(first)).toEqual([]);
  change(cluster);
  expect(pass(1)).toMatchObject({
    steps: [{ step: 'promote', to: 'b2' }],
    decided: { header: { because: [{ event: 'leader_needed' }] } },
  });
});

it('a promotion that was not written is decided again', () => {
  const { first, pass } = planning({ brokers: { b1: DOWN } });
  expect([first, pass()].flatMap(stepsOf)).toEqual(['promote', 'promote']);
});

it('a shard that waits for capacity is placed once a copy has left, without an event', () => {
  const none = { maxShards: 0 };
  const { cluster, pass } = planning({
    brokers: { b1: { maxShards: 1 }, b2: { maxShards: 1 }, b3: none, b4: none, b5: none },
    rules: { replicationFactor: 2 },
  });
  cluster.setResource('stream:t', resource('t'));
  expect(stepsOf(pass())).toEqual([]);
  cluster.setResource('stream:s', resource('s'));
  expect(stepsOf(pass())).not.toContain('place');
  cluster.setAssignment(SHARD, rowOf({ replicas: ['b1'] }));
  expect(stepsOf(pass())).toContain('place');
});

it('optional moves start only after approval, and a pause outranks everything else', () => {
  const { cluster, first, note, pass } = planning({ ...LOPSIDED, policy: { approval: 'rebalance' } });
  expect(first).toMatchObject({ hold: 'awaits_approval', steps: [], left: { optional: 1 } });
  cluster.facts = { ...cluster.facts, layout: { ...first.decided!.header, approved: true } };
  expect(pass()).toMatchObject({ hold: null, steps: [{ step: 'stage' }] });
  note(pending('broker_joined'));
  cluster.facts = { ...cluster.facts, policy: policy({ paused: true }) };
  expect(pass().hold).toBe('paused');
});

it.each<[string, Partial<LayoutHeader>, Scene, number | null]>([
  ['the moves left of a proven layout', { minimumLeaderMoves: 5 }, { row: { aim: aimAt(['b2', 'b1']) } }, 1],
  ['unknown for an unproven layout under way', {}, { row: { aim: aimAt(['b2', 'b1']) } }, null],
  ['unknown for a discarded layout', { minimumLeaderMoves: 5, discarded: true }, {}, null],
  [
    '0 if every cap leaves a broker its share',
    {},
    { brokers: { b1: { maxShards: 1 } }, others: [1, 2, 3, 4].map((n) => other(n, [`b${n + 1}`])) },
    0,
  ],
  ['0 once the leaders are level', {}, {}, 0],
  ['unknown if a resource is uneven', { objective: { before: [], after: [0, 1, 0] } }, {}, null],
  ['unknown if the totals are uneven', { objective: { before: [], after: [0, 0, 1] } }, {}, null],
  ["unknown if a cap cuts a broker's share", {}, { brokers: { b5: { maxShards: 0 } } }, null],
])('the minimum of leadership moves is %s', (_, header, scene, minimum) => {
  expect(planning({ ...scene, facts: { layout: layoutHeader(header) } }).first.minimumLeaderMoves).toBe(
    minimum,
  );
});

it('a stopping broker hands over in a pass that is paused', () => {
  const { first } = planning({ brokers: { b1: { shutdown: 'stopping' } }, policy: { paused: true } });
  expect(first.steps).toMatchObject([{ step: 'stage', reason: 'shutdown' }]);
});

it('an event that would end the moves under way still settles first', () => {
  const { cluster, note, pass } = planning({
    row: { aim: aimAt(['b2', 'b1']) },
    facts: { layout: layoutHeader() },
  });
  note(pending('broker_changed'));
  expect(new Planner(cluster).pass(1, NO_REPORTS).decided).toBeNull();
  expect(pass(1).decided).toBeNull();
});

it('a promotion is a cause of its layout only if no event is', () => {
  const causes = (facts: Scene['facts'] = {}) =>
    planning({ brokers: { b1: DOWN }, facts }).first.decided?.header.because;
  expect(causes({ layout: layoutHeader(), events: [pending('broker_down')] })).toEqual([
    { event: 'broker_down' },
  ]);
  expect(causes()).toEqual([]);
});

it('a new cluster places its shards once it has waited long enough for brokers, without an event', () => {
  const cluster = new Cluster(
    snapshot({ brokers: brokers('b1'), resources: [replicated('s')], firstRegisteredAtMs: 0 }),
  );
  const planner = new Planner(cluster);
  const passes = [0, 9_999, 10_000].map((nowMs) => planner.pass(nowMs, NO_REPORTS));
  expect(passes.map(stepsOf)).toEqual([[], [], ['place']]);
  expect(passes[1]?.nextDeadlineMs).toBe(10_000);
});

it('an event that leaves the layout as good as it is does not replace it', () => {
  const { note, pass } = planning({});
  note(pending('row_refused', 0, 3));
  expect(pass().decided).toMatchObject({ header: { id: 1 }, answers: 3 });
});

it.each([
  [10, 10],
  [1_001, 0],
])('beside a late layout, a pass places %i new ephemeral shards only if they are few', (shards, placed) => {
  const others = Array.from({ length: 199 }, (_, n) => other(n + 1, ['b1', 'b2']));
  const { cluster } = planning({ others });
  cluster.setResource('stream:new', resource('new', shards, { durable: false }));
  const { result } = new Walker().walk(new Pass(cluster, 0, NO_REPORTS), {
    last: null,
    delay: 'late',
  });
  expect(stepsOf(result).filter((step) => step === 'place')).toHaveLength(placed);
});
