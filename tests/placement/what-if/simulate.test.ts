import { describe, expect, it } from 'vitest';
import {
  clusterFile,
  type PassResult,
  DEFAULT_POLICY,
  type Assignment,
  type ClusterFile,
  type Policy,
  type Reports,
  type PlacementSnapshot,
  type Step,
} from '../../../placement/model/index.ts';
import {
  type WhatIfAction,
  EventRefused,
  planFile,
  simulate,
  type WhatIfEvent,
} from '../../../placement/what-if/index.ts';
import { assignment, broker, replicated, resource } from '../../support/rows.ts';

const file = (
  over: Partial<Omit<ClusterFile, 'policy' | 'version'>> & { policy?: Partial<Policy> } = {},
): ClusterFile =>
  clusterFile({
    brokers: [broker('b1'), broker('b2'), broker('b3')],
    resources: [replicated('s')],
    assignments: [assignment('stream:s/0', ['b1', 'b2'])],
    ...over,
    policy: { ...DEFAULT_POLICY, ...over.policy },
  });

const event = (action: WhatIfAction, afterMs: number | null = null): WhatIfEvent => ({
  action,
  afterMs,
  source: { [action.type]: true },
});

const NOTHING: PassResult = {
  decided: null,
  steps: [],
  waiting: [],
  hold: null,
  pending: null,
  minimumLeaderMoves: 0,
  nextDeadlineMs: null,
  findings: { waiting: [], unplaceable: [], unspread: [], conflicts: [] },
  left: { leaderMoves: 0, copies: 0, optional: 0, needed: 0 },
};

type PlannerOf = NonNullable<Parameters<typeof simulate>[2]>;

interface Seen {
  readonly snapshot: PlacementSnapshot;
  readonly reports: Reports;
}

/** A planner that returns what the test scripts for each pass, and records what it saw. */
function scripted(
  answer: (seen: Seen, pass: number) => Partial<PassResult>,
): PlannerOf & { readonly seen: Seen[] } {
  const seen: Seen[] = [];
  const plannerOf: PlannerOf = (cluster) => ({
    pass(nowMs, reports) {
      const snapshot = cluster.snapshotAt(nowMs);
      seen.push({ snapshot, reports });
      return { ...NOTHING, ...answer({ snapshot, reports }, seen.length) };
    },
  });
  return Object.assign(plannerOf, { seen });
}

const rowIn = (snapshot: PlacementSnapshot, shard = 'stream:s/0'): Assignment => {
  const found = snapshot.assignments.find((candidate) => candidate.shard === shard);
  if (found === undefined) throw new Error(`${shard} is not placed`);
  return found;
};

/** A step from the row as the planner sees it. */
function stepFrom(
  current: Assignment,
  over: Partial<Omit<Step, 'next'>> & { next: Partial<Step['next']> },
): Step {
  const { leader, replicas, inSync, state, failedMoves, move } = current;
  const next = { leader, replicas, inSync, state, failedMoves, move, ...over.next };
  const ids = [...new Set([...next.replicas, next.leader])];
  return {
    step: 'stage',
    shard: current.shard,
    role: 'leader',
    from: current.leader,
    to: next.move?.to ?? next.leader,
    drops: null,
    reason: 'balance',
    copies: false,
    expect: current.generation,
    requires: ids.map((id) => ({ broker: id, incarnation: 1, allowDraining: true })),
    opensEpoch: false,
    why: { rule: 'test', detail: '', rejected: [], runnerUp: null },
    ...over,
    next,
  };
}

const stageTo = (current: Assignment, to: string, copied: boolean): Step =>
  stepFrom(current, {
    copies: copied,
    next: {
      replicas: copied ? [...current.replicas, to] : current.replicas,
      move: {
        role: 'leader',
        from: current.leader,
        to,
        step: 'staged',
        reason: 'balance',
        copied,
        drops: null,
        startedAtMs: 0,
        progressAtMs: 0,
      },
    },
  });

const fenceOf = (current: Assignment): Step =>
  stepFrom(current, {
    step: 'fence',
    opensEpoch: true,
    next: { state: 'draining', move: current.move && { ...current.move, step: 'fenced' } },
  });

const cutOverOf = (current: Assignment): Step =>
  stepFrom(current, {
    step: 'cutOver',
    opensEpoch: true,
    next: { leader: current.move?.to ?? '', state: 'assigning', move: null },
  });

/** Stages a move to `to`, then fences and cuts over when the reports allow it. */
const mover = (to: string, copied: boolean) =>
  scripted(({ snapshot, reports }, pass) => {
    const current = rowIn(snapshot);
    const report = reports.shards.get(current.shard);
    if (pass === 1) return { steps: [stageTo(current, to, copied)] };
    if (current.move?.step === 'staged' && report?.lagRecords === 0) return { steps: [fenceOf(current)] };
    if (current.move?.step === 'fenced' && report?.drained === true) return { steps: [cutOverOf(current)] };
    return {};
  });

const run = (from: ClusterFile, planner?: PlannerOf, events: WhatIfEvent[] = [], maxPasses = 100) =>
  simulate(from, { events, maxPasses }, planner);

describe('copies and fences', () => {
  it('a new copy is in sync two passes after its step; a fenced leader has drained by the next pass', () => {
    const { phases, settled, passes } = run(file(), mover('b3', true));
    const [phase] = phases;
    expect(phase?.steps.map(({ pass, step }) => `${pass} ${step}`)).toEqual([
      '1 stage',
      '3 fence',
      '4 cutOver',
    ]);
    expect(phase?.moves).toEqual([
      { shard: 'stream:s/0', role: 'leader', from: 'b1', to: 'b3', reason: 'balance', copied: true },
    ]);
    expect(phase?.virtualMs).toBe(0);
    expect({ settled, passes }).toEqual({ settled: true, passes: 5 });
    expect(phase?.cluster.assignments[0]).toMatchObject({ leader: 'b3', state: 'active', move: null });
  });

  it('a hand-over to an in-sync copy copies nothing', () => {
    const [phase] = run(file(), mover('b2', false)).phases;
    expect(phase?.steps.map(({ pass, step }) => `${pass} ${step}`)).toEqual([
      '1 stage',
      '2 fence',
      '3 cutOver',
    ]);
    expect(phase?.moves).toMatchObject([{ copied: false }]);
  });

  it('an unfinished copy in the file is in sync in the second pass, a copy that is merely behind never', () => {
    const move = {
      role: 'follower',
      from: null,
      to: 'b2',
      step: 'joining',
      reason: 'restore',
      copied: true,
      drops: null,
      startedAtMs: 0,
      progressAtMs: 0,
    } as const;
    const given = file({
      resources: [replicated('s', 2)],
      assignments: [
        assignment('stream:s/0', ['b1', 'b2'], { inSync: ['b1'], move }),
        assignment('stream:s/1', ['b1', 'b2'], { inSync: ['b1'] }),
      ],
    });
    const planner = scripted((_seen, pass) => (pass < 4 ? { nextDeadlineMs: pass * 1_000 } : {}));
    run(given, planner);
    const inSync = (n: number) =>
      planner.seen.map(({ snapshot }) => rowIn(snapshot, `stream:s/${n}`).inSync.length);
    expect(inSync(0)).toEqual([1, 2, 2, 2]);
    expect(inSync(1)).toEqual([1, 1, 1, 1]);
  });

  it('a copy waits while its leader is down, and continues when the leader returns', () => {
    const move = {
      role: 'follower',
      from: null,
      to: 'b2',
      step: 'joining',
      reason: 'restore',
      copied: true,
      drops: null,
      startedAtMs: 0,
      progressAtMs: 0,
    } as const;
    const given = file({
      brokers: [broker('b1', { lifecycle: 'down' }), broker('b2')],
      assignments: [assignment('stream:s/0', ['b1', 'b2'], { inSync: ['b1'], move })],
    });
    const planner = scripted((_seen, pass) => (pass < 5 ? { nextDeadlineMs: pass * 1_000 } : {}));
    run(given, planner, [event({ type: 'up', broker: 'b1' })]);
    const inSync = planner.seen.map(({ snapshot }) => rowIn(snapshot).inSync.length);
    expect(inSync).toEqual([1, 1, 1, 1, 1, 2]);
  });
});

describe('the clock', () => {
  it('stands still while passes write, then moves to the next deadline', () => {
    const planner = scripted(({ snapshot }, pass) =>
      pass === 1
        ? { steps: [stageTo(rowIn(snapshot), 'b2', false)], nextDeadlineMs: 5 }
        : pass === 2
          ? { nextDeadlineMs: 700 }
          : {},
    );
    const { settled, phases } = run(file(), planner);
    expect(planner.seen.map(({ snapshot }) => snapshot.nowMs)).toEqual([0, 0, 700]);
    expect(settled).toBe(true);
    expect(phases[0]?.virtualMs).toBe(700);
  });

  it('moves on to an event with afterMs, converged or not', () => {
    const planner = scripted(({ snapshot }) => (snapshot.nowMs < 300_000 ? { nextDeadlineMs: 300_000 } : {}));
    const { phases, settled } = run(file(), planner, [
      event({ type: 'down', broker: 'b2' }, 10),
      event({ type: 'up', broker: 'b2' }, 1_000),
    ]);
    expect(phases.map((phase) => [phase.settled, phase.virtualMs])).toEqual([
      [false, 0],
      [false, 10],
      [true, 300_000],
    ]);
    const back = planner.seen.find(({ snapshot }) => snapshot.nowMs === 1_010);
    expect(back?.snapshot.brokers.find(({ id }) => id === 'b2')).toMatchObject({
      lifecycle: 'live',
      registeredAtMs: 1_010,
      incarnation: 2,
    });
    expect(settled).toBe(true);
  });

  it('throws if the planner sets a deadline in the past', () => {
    const planner = scripted(() => ({ nextDeadlineMs: 0 }));
    expect(() => run(file(), planner)).toThrow(/set a deadline in the past, 0 ms/);
  });

  it('dates silent brokers of the file to the start, and gives its cluster no settle window', () => {
    const planner = scripted(() => ({}));
    run(file({ brokers: [broker('b1'), broker('b2', { lifecycle: 'down' })] }), planner);
    const [first] = planner.seen;
    expect(first?.snapshot.brokers[1]).toMatchObject({ lifecycle: 'down', downSinceMs: 0 });
    expect(first?.snapshot.firstRegisteredAtMs).toBeLessThan(-DEFAULT_POLICY.settleMs);
    const empty = scripted(() => ({}));
    run(file({ brokers: [], resources: [], assignments: [] }), empty, [
      event({ type: 'join', broker: broker('b1') }),
    ]);
    expect(empty.seen.map(({ snapshot }) => snapshot.firstRegisteredAtMs)).toEqual([null, 0]);
  });

  it('stops when the passes are used up, and reports that the cluster has not converged', () => {
    let flip = 'b2';
    const planner = scripted(({ snapshot }) => {
      const current = rowIn(snapshot);
      flip = flip === 'b2' ? 'b1' : 'b2';
      return { steps: [stepFrom(current, { step: 'promote', opensEpoch: true, next: { leader: flip } })] };
    });
    const { settled, passes, phases } = run(file(), planner, [event({ type: 'drain', broker: 'b1' })], 7);
    expect({ settled, passes, phases: phases.length }).toEqual({ settled: false, passes: 7, phases: 1 });
  });
});

describe('an invalid plan', () => {
  it('stops the simulation if a cluster would refuse a step', () => {
    const planner = scripted(({ snapshot }) => ({ steps: [stageTo(rowIn(snapshot), 'b9', true)] }));
    expect(() => run(file(), planner)).toThrow(/planner decided a stage/);
  });
});

describe('events', () => {
  const quiet = () => scripted(() => ({}));
  const last = (actions: WhatIfAction[], from = file()) => {
    const planner = quiet();
    const { phases } = run(
      from,
      planner,
      actions.map((action) => event(action)),
    );
    const cluster = phases.at(-1)?.cluster;
    if (cluster === undefined) throw new Error('no phase');
    return { cluster, planner };
  };

  it('down takes copies out of sync if another copy is in sync; up restores them one pass later', () => {
    const { cluster, planner } = last([{ type: 'down', broker: 'b2' }]);
    expect(cluster.assignments[0]).toMatchObject({ inSync: ['b1'], generation: 2 });
    expect(cluster.brokers[1]).toMatchObject({ lifecycle: 'down', downSinceMs: 0 });
    expect(planner.seen).toHaveLength(2);
    const back = last([
      { type: 'down', broker: 'b2' },
      { type: 'up', broker: 'b2' },
    ]);
    const inSync = back.planner.seen.map(({ snapshot }) => rowIn(snapshot).inSync.length);
    expect(inSync).toEqual([2, 1, 1, 2]);
  });

  it('the last in-sync copy stays in sync while its broker is down', () => {
    const { cluster } = last([
      { type: 'down', broker: 'b2' },
      { type: 'down', broker: 'b1' },
    ]);
    expect(cluster.assignments[0]?.inSync).toEqual(['b1']);
  });

  it('a returning leader leads at a new epoch', () => {
    const { cluster } = last([
      { type: 'down', broker: 'b1' },
      { type: 'up', broker: 'b1' },
    ]);
    const [assignment] = cluster.assignments;
    expect(assignment?.leader).toBe('b1');
    expect(assignment?.epoch).toBeGreaterThan(1);
  });

  it('undrain undoes drain, and a drain survives down', () => {
    expect(last([{ type: 'drain', broker: 'b1' }]).cluster.brokers[0]).toMatchObject({
      lifecycle: 'draining',
    });
    const { cluster } = last([
      { type: 'drain', broker: 'b1' },
      { type: 'down', broker: 'b1' },
      { type: 'up', broker: 'b1' },
    ]);
    expect(cluster.brokers[0]).toMatchObject({ lifecycle: 'draining', drain: true });
    const undone = last([
      { type: 'drain', broker: 'b1' },
      { type: 'undrain', broker: 'b1' },
    ]);
    expect(undone.cluster.brokers[0]).toMatchObject({ lifecycle: 'live', drain: false });
  });

  it('settings, resources, policies and in-sync sets are replaced as requested', () => {
    const { cluster } = last([
      { type: 'setBroker', id: 'b1', patch: { maxShards: 4 } },
      { type: 'setResource', resource: 'stream:s', patch: { shards: 3 } },
      { type: 'setPolicy', patch: { zonePolicy: 'zone' } },
      { type: 'create', resource: replicated('t') },
      { type: 'inSync', shard: 'stream:s/*', inSync: ['b2', 'b1'] },
    ]);
    expect(cluster.brokers[0]).toMatchObject({ maxShards: 4, weight: 1 });
    expect(cluster.resources).toMatchObject([{ name: 's', shards: 3 }, { name: 't' }]);
    expect(cluster.policy.zonePolicy).toBe('zone');
    expect(cluster.assignments[0]?.inSync).toEqual(['b1', 'b2']);
    const gone = last([
      { type: 'delete', resource: 'stream:s' },
      { type: 'remove', broker: 'b1' },
    ]);
    expect(gone.cluster).toMatchObject({
      resources: [],
      assignments: [],
      brokers: [{ id: 'b2' }, { id: 'b3' }],
    });
  });

  it.each<[string, WhatIfAction, RegExp]>([
    ['a join of an existing broker', { type: 'join', broker: broker('b1') }, /b1 already exists/],
    [
      'a drain of an unknown broker',
      { type: 'drain', broker: 'b9' },
      /event 1 \(drain\): no broker named b9/,
    ],
    ['an up of a live broker', { type: 'up', broker: 'b1' }, /b1 is live, not down/],
    [
      'the removal of a broker in use',
      { type: 'remove', broker: 'b1' },
      /still has copies of 1 shard \(stream:s\/0\)/,
    ],
    [
      'a second resource of one name',
      { type: 'create', resource: replicated('s') },
      /stream:s already exists/,
    ],
    ['the deletion of an unknown resource', { type: 'delete', resource: 'stream:t' }, /no stream named t/],
    ['fewer shards', { type: 'setResource', resource: 'stream:s', patch: { shards: 0 } }, /can only grow/],
    [
      'an in-sync broker without a copy',
      { type: 'inSync', shard: 'stream:s/0', inSync: ['b3'] },
      /b3 has no copy/,
    ],
    [
      'an event for an unplaced shard',
      { type: 'cancel', shard: 'stream:s/1' },
      /stream:s\/1 does not exist or is not placed/,
    ],
    [
      'a move that the planner refuses',
      { type: 'move', shard: 'stream:s/0', role: 'leader', from: null, to: 'b1' },
      /b1 already leads it/,
    ],
  ])('%s is refused', (_what, action, message) => {
    expect(() => last([action])).toThrow(EventRefused);
    expect(() => last([action])).toThrow(message);
  });

  it('an operator move is a step of pass 0, and counts like any other move', () => {
    const { phases } = run(file(), undefined, [
      event({ type: 'move', shard: 'stream:s/0', role: 'leader', from: null, to: 'b2' }),
    ]);
    expect(phases[1]?.steps.map(({ pass, step }) => `${pass} ${step}`)).toEqual([
      '0 stage',
      '1 fence',
      '2 cutOver',
    ]);
    expect(phases[1]?.moves).toHaveLength(1);
  });
});

describe('with the real planner', () => {
  const lopsided = file({
    resources: [resource('s', 6, { replicationFactor: 3 })],
    assignments: [0, 1, 2, 3, 4, 5].map((n) => assignment(`stream:s/${n}`, ['b1', 'b2', 'b3'])),
  });

  it('a skewed stream is balanced in the fewest moves, whatever the order of the rows', () => {
    const result = run(lopsided);
    const [phase] = result.phases;
    expect(result.settled).toBe(true);
    expect(phase?.levels.leaders).toEqual({ 'stream:s': { b1: 2, b2: 2, b3: 2 } });
    expect(phase?.moves).toHaveLength(4);
    expect(phase?.minimumLeaderMoves).toBe(4);
    const shuffled = {
      ...lopsided,
      brokers: [...lopsided.brokers].reverse(),
      assignments: [...lopsided.assignments].reverse(),
    };
    expect(run(shuffled)).toEqual(result);
  });

  it('a converged cluster is a fixed point: another simulation writes nothing', () => {
    const cluster = run(lopsided).phases[0]?.cluster;
    if (cluster === undefined) throw new Error('no phase');
    expect(planFile(cluster).steps).toEqual([]);
    expect(run(cluster)).toMatchObject({ settled: true, passes: 1 });
  });

  it('the copies of a broker that is down are replaced after restoreAfterMs, not before', () => {
    const cluster = run(lopsided).phases[0]?.cluster;
    if (cluster === undefined) throw new Error('no phase');
    const { brokers, resources, assignments } = cluster;
    const four = file({ brokers: [...brokers, broker('b4')], resources, assignments });
    const { phases } = run(four, undefined, [event({ type: 'down', broker: 'b1' })], 1_000);
    const [, lost] = phases;
    expect(lost?.settled).toBe(true);
    expect(lost?.virtualMs).toBeGreaterThanOrEqual(DEFAULT_POLICY.restoreAfterMs);
    for (const { replicas } of lost?.cluster.assignments ?? []) expect(replicas).not.toContain('b1');
  });
});
