import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY, type Policy } from '../../../../placement/model/index.ts';
import { operatorMove } from '../../../../placement/walk/index.ts';
import { toPlacementRow } from '../../../../src/control/placement-rows.ts';
import { takeSnapshot } from '../../../../src/control/planner/input.ts';
import { SCALE, scaled } from '../../../support/scale.ts';
import { randomCluster } from '../../../placement/support/random-cluster.ts';
import { assignment, brokers, clusterOf, NO_REPORTS } from '../../../placement/support/rows.ts';
import { SEED } from '../../../placement/support/seed.ts';
import { replicated } from '../../../support/rows.ts';
import { Live } from './live.ts';

const { settleMs, restoreAfterMs } = DEFAULT_POLICY;

/** Four brokers. b1 leads every shard, b2 and b3 follow in turn, and b4 has nothing. */
function lopsided(policy: Partial<Policy> = {}, shards = 12): Live {
  const assignments = Array.from({ length: shards }, (_, n) =>
    assignment(`stream:s/${n}`, ['b1', n % 2 === 0 ? 'b2' : 'b3']),
  );
  const resources = [replicated('s', shards)];
  return new Live(clusterOf({ brokers: brokers('b1', 'b2', 'b3', 'b4'), resources, assignments, policy }));
}

async function atRest(policy: Partial<Policy> = {}): Promise<Live> {
  const live = lopsided(policy);
  await live.walk();
  return live;
}

function lose({ h }: Live, broker: string): void {
  const { incarnation } = h.broker(broker);
  h.ok({ type: 'setLifecycle', broker, incarnation, lifecycle: 'down', silentSinceMs: h.timeMs });
}

const reasonsOf = (live: Live): string[] => [...new Set(live.steps.map(({ reason }) => reason))];

describe('a layout', () => {
  it('is walked move for move as the plan shows it, and no row keeps its aim on arrival', async () => {
    const live = lopsided();
    const { moves, layout } = await live.plan();
    await live.walk();
    const made = live.steps.filter(({ step }) => step === 'cutOver' || step === 'seat');
    const texts = (list: typeof moves | typeof made) =>
      list.map(({ shard, role, from, to, drops }) => [shard, role, from, to, drops].join()).sort();
    expect(texts(made)).toEqual(texts(moves));
    expect(layout).toMatchObject({ id: 1, leaderMoves: 9, copies: 6, because: [{ event: 'imported' }] });
    expect(live.h.state.layout?.id).toBe(1);
    expect(live.aimed).toEqual([]);
    expect(live.export()).not.toHaveProperty('layout');
  });

  it('answers events that come within settleMs of each other together', async () => {
    const live = await atRest();
    for (const id of ['b5', 'b6']) {
      live.h.register(id);
      live.h.timeMs += settleMs - 1;
      expect(await live.pass()).toBe(false);
    }
    const because = ['b5', 'b6'].map((broker) => ({ event: 'broker_joined', broker }));
    expect(await live.plan()).toMatchObject({
      pending: { because, atMs: live.h.timeMs + 1 },
      layout: { leaderMoves: 4 },
    });
    live.h.timeMs += 1;
    await live.walk();
    expect(live.h.state.layout).toMatchObject({ id: 2, because, leaderMoves: 4 });
  });

  it('comes after ten times settleMs if the events never stop', async () => {
    const live = await atRest();
    const beganMs = live.h.timeMs;
    for (let n = 0; n < 30 && live.h.state.layout?.id === 1; n++) {
      live.h.register('b5');
      live.h.timeMs += settleMs / 2;
      await live.pass();
      expect(live.h.state.events.length).toBeLessThanOrEqual(4);
    }
    expect(live.h.state.layout?.madeAtMs).toBe(beganMs + 10 * settleMs);
  });

  it('never keeps a new shard waiting', async () => {
    const live = await atRest();
    live.h.create('t', { shards: 4 });
    await live.pass();
    expect(live.h.state.assignments.size).toBe(16);
  });

  it('starts no optional move once an event has outdated it, and leaves no aim to the next', async () => {
    const live = await atRest({ approval: 'rebalance' });
    expect(live.aimed).not.toEqual([]);
    live.h.ok({ type: 'approveLayout', id: 1 });
    live.h.ok({ type: 'removeBroker', broker: 'b4', incarnation: null });
    expect(await live.pass()).toBe(false);
    expect(JSON.stringify(live.export())).not.toContain('b4');
    live.h.timeMs += settleMs;
    await live.pass();
    expect([live.h.state.layout?.id, live.steps]).toEqual([2, []]);
    expect(JSON.stringify(live.h.state.assignments.list())).not.toContain('b4');
  });

  it('does not answer an event that came while it was made', async () => {
    const live = lopsided({ paused: true });
    const entries = await live.decide();
    live.h.ok({ type: 'removeBroker', broker: 'b4', incarnation: null });
    for (const entry of entries) live.h.ok(entry);
    expect(live.h.state.events[0]?.cause).toEqual({ event: 'broker_removed', broker: 'b4' });
    expect(JSON.stringify(live.h.state.assignments.list())).not.toContain('b4');
    await live.walk();
    expect(live.h.state.layout).toMatchObject({ id: 2, leaderMoves: 8 });
  });

  it('is replaced if a copy that it counts on fell out of sync while it was made', async () => {
    const live = lopsided({ paused: true });
    const { shard } = (await live.plan()).moves.find(({ copies }) => !copies)!;
    const entries = await live.decide();
    live.h.report('b1', [{ shard, inSync: ['b1'] }]);
    for (const entry of entries) live.h.ok(entry);
    live.setPolicy({ paused: false });
    live.h.timeMs += settleMs;
    await live.walk();
    expect([live.h.state.layout?.id, live.aimed]).toEqual([2, []]);
  });

  it('stays with its approval after a refused row, for which no layout is computed', async () => {
    const live = await atRest({ approval: 'rebalance' });
    live.h.ok({ type: 'approveLayout', id: 1 });
    const entries = await live.decide();
    for (const entry of [...entries, ...entries]) live.h.ok(entry);
    expect(live.h.state.events.map(({ cause }) => cause)).toContainEqual({ event: 'row_refused' });
    expect((await live.decide()).filter(({ type }) => type === 'layout')).toEqual([]);
    await live.walk();
    expect(live.h.state).toMatchObject({ layout: { id: 1, approved: true } });
    expect(live.aimed).toEqual([]);
  });

  it('gives way to a move by hand against an aim', async () => {
    const live = await atRest({ paused: true });
    const { state, timeMs } = live.h;
    const { shard } = state.assignments.list().find(({ aim }) => aim?.leader === 'b2')!;
    const answer = operatorMove(takeSnapshot(state, timeMs), NO_REPORTS, {
      shard,
      role: 'leader',
      from: null,
      to: 'b4',
    });
    if ('refused' in answer) throw new Error(answer.refused);
    live.h.ok({ type: 'placement', rows: [toPlacementRow(answer.step, state)!] });
    expect(live.aimed).not.toContain(shard);
    live.setPolicy({ paused: false });
    await live.walk();
    expect(live.h.assignment(shard).leader).toBe('b4');
    expect(state.layout).toMatchObject({ id: 2, because: [{ event: 'move_requested', shard }] });
    expect((await live.plan()).levels.leaderSpreadTotal).toBe(0);
  });
});

describe('a new Raft leader', () => {
  it('never shows the half-written layout of the last one', async () => {
    const live = lopsided({ paused: true }, 160);
    const { state } = live.h;
    const { revision, bytes } = state;
    const entries = await live.decide();
    const last = entries.pop()!;
    for (const entry of entries) live.h.ok(entry);
    expect(state.bytes).toBeGreaterThan(bytes);
    live.changeLeader();
    expect(live.h.refused(last).code).toBe('stale');
    expect([state.layout, live.aimed, state.revision, state.bytes]).toEqual([null, [], revision, bytes]);
    await live.pass();
    expect(live.aimed.length).toBeGreaterThanOrEqual(120);
    const revisions = new Set(live.aimed.map((shard) => live.h.assignment(shard).revision));
    expect(revisions).toEqual(new Set([state.layout?.revision]));
  });

  const clusters = scaled(40);
  it(
    `after every pass writes the same steps for each shard as one that stays (${clusters} clusters, seed ${SEED})`,
    { timeout: 120_000 * Math.max(1, SCALE) },
    async () => {
      const shape = {
        brokers: 7,
        resources: 3,
        shards: 8,
        zones: true,
        caps: true,
        troubles: true,
        fresh: true,
        skewed: true,
      };
      // A new leader ends moves at once, but starts none before its first layout. So two shards may swap their turns.
      const story = ({ steps, h }: Live): unknown => [
        h.state.layout?.id,
        Object.groupBy(
          steps.map(({ step, shard, next }) => ({ step, shard, next })),
          ({ shard }) => shard,
        ),
      ];
      let steps = 0;
      const property = fc.property(randomCluster(shape), async (file) => {
        const [stays, changes] = [new Live(file), new Live(file)];
        await stays.walk();
        await changes.walk(() => changes.changeLeader());
        expect(story(changes)).toEqual(story(stays));
        steps += stays.steps.length;
      });
      await fc.assert(property, { seed: SEED, numRuns: clusters });
      expect(steps).toBeGreaterThan(clusters);
    },
  );
});

describe('with approval', () => {
  const waiting = (): Promise<Live> => atRest({ approval: 'rebalance' });

  it('nothing optional starts before it, and more slots or a pause do not void it', async () => {
    const live = await waiting();
    expect(live.steps).toEqual([]);
    expect(new Set((await live.plan()).moves.map(({ state }) => state))).toEqual(
      new Set(['awaits_approval']),
    );
    live.h.ok({ type: 'approveLayout', id: 1 });
    for (const paused of [true, false]) live.setPolicy({ paused, maxConcurrentMoves: 4 });
    await live.walk();
    expect((await live.plan()).levels).toMatchObject({ leaderSpreadTotal: 0, copySpreadTotal: 0 });
  });

  it.each([12, 400])('a new resource beside %i shards changes no approved move', async (shards) => {
    const live = lopsided({ approval: 'rebalance' }, shards);
    await live.walk();
    live.h.ok({ type: 'approveLayout', id: 1 });
    await live.pass();
    const aims = (): unknown => live.aimed.map((shard) => live.h.assignment(shard).aim);
    const approved = aims();
    live.h.create('t', { shards: 7, replicationFactor: 2 });
    await live.pass();
    expect(live.h.state.assignments.size).toBe(shards + 7);
    expect(live.h.state).toMatchObject({ events: [], layout: { id: 1, approved: true } });
    expect(aims()).toEqual(approved);
  });

  it('a new resource does not hide another event', async () => {
    const live = await waiting();
    live.h.ok({ type: 'approveLayout', id: 1 });
    live.h.register('b5');
    live.h.create('t', { shards: 7 });
    await live.pass();
    expect(live.h.state.layout).toMatchObject({ id: 2, approved: false });
  });

  it('a loss is answered at once by a new layout, and the old one can no longer be approved', async () => {
    const live = await waiting();
    lose(live, 'b1');
    expect(live.h.refused({ type: 'approveLayout', id: 1 }).message).toMatch(/^an event is about to replace/);
    expect((await live.decide()).map(({ type }) => type)).toEqual(['placement']);
    await live.pass();
    expect(live.steps.map(({ step }) => step)).toEqual(Array(12).fill('promote'));
    expect(live.h.state.layout).toMatchObject({
      id: 2,
      approved: false,
      because: [{ event: 'broker_down' }],
    });
    expect(live.h.refused({ type: 'approveLayout', id: 1 }).message).toMatch(
      /^layout 2 has replaced layout 1/,
    );
    expect(live.h.refused({ type: 'approveLayout', id: 3 }).message).toMatch(/^there is no layout 3 yet/);
    live.h.timeMs += restoreAfterMs;
    await live.walk();
    expect(live.h.state.layout?.because).toEqual([{ event: 'broker_lost', broker: 'b1' }]);
    expect(reasonsOf(live)).toEqual(['failover', 'restore']);
    expect(live.h.state.copies.has('b1')).toBe(false);
  });

  it('a discard during a drain gives up only the optional moves, until a rebalance', async () => {
    const live = await waiting();
    live.h.ok({ type: 'setDrain', broker: 'b3', drain: true });
    live.h.timeMs += settleMs;
    await live.pass();
    live.h.ok({ type: 'discardLayout', id: null });
    expect(live.h.refused({ type: 'approveLayout', id: 2 }).message).toMatch(/was discarded/);
    await live.walk(() => live.changeLeader());
    expect([reasonsOf(live), live.aimed, live.h.state.copies.has('b3')]).toEqual([['drain'], [], false]);
    expect(live.export().assignments.map(({ inSync }) => inSync.length)).toEqual(Array(12).fill(2));
    expect(live.h.ok({ type: 'rebalance' })).toEqual({ id: 3 });
    await live.walk();
    live.h.ok({ type: 'approveLayout', id: 3 });
    await live.walk();
    expect((await live.plan()).levels.leaderSpreadTotal).toBe(0);
    expect(live.h.refused({ type: 'discardLayout', id: 3 }).message).toMatch(/no optional move left/);
  });
});
