import { beforeEach, describe, expect, it } from 'vitest';
import { WAITS, type StoppedMoves } from '../../../placement/model/index.ts';
import { reportProgress, reportStatus } from '../../../src/control/progress.ts';
import { layoutHeader, staged } from '../../support/rows.ts';
import { HandLeader, NOTHING_LEFT, type HandPlan } from './hand-leader.ts';

const PAUSE = { kind: 'paused', scope: 'broker', name: 'b1', untilMs: null, reason: '' } as const;
let l: HandLeader;

beforeEach(() => {
  l = new HandLeader();
  l.state.shards(2, ['b1', 'b2']);
});

const status = () => reportStatus(l.term, l.state.view);
const left = (counts: Partial<typeof NOTHING_LEFT>): HandPlan => ({ left: { ...NOTHING_LEFT, ...counts } });
const setLayout = (fields: Parameters<typeof layoutHeader>[0]): void =>
  l.state.write((state) => state.setLayout(layoutHeader(fields)));

async function progress(plan: HandPlan) {
  await l.pass(plan);
  return reportProgress(l.term, l.state.view);
}

describe('a cluster', () => {
  it('is level only while a plan of its current revision wants nothing', async () => {
    expect(status()).toStrictEqual({ paused: false, level: false, leaderMovesLeft: null, movesInFlight: 0 });
    await l.pass();
    expect(status()).toStrictEqual({ paused: false, level: true, leaderMovesLeft: 0, movesInFlight: 0 });
    l.state.policy({ paused: true });
    expect(status()).toMatchObject({ paused: true, level: false });
  });

  it.each<[string, HandPlan]>([
    ['has a step', { steps: 1 }],
    ['has a layout to write', { decided: { header: layoutHeader(), answers: 0 } }],
    ['waits for a layout', { pending: { because: [], atMs: 0 } }],
    ['has an optional move left', left({ optional: 1 })],
    ['has a needed move left', left({ needed: 1 })],
    ['has a move of each kind left', left({ needed: 1, optional: 1 })],
  ])('is not level while its plan %s', async (_, plan) => {
    l.planningMs = 10;
    await l.pass(plan);
    await l.advance(10);
    expect([l.term.passes.results.last?.revision, status().level]).toEqual([l.state.view.revision, false]);
  });

  it.each<[string, () => unknown, number]>([
    ['a shard is not placed', () => l.state.stream('t', 1), 0],
    ['a move is in flight', () => l.state.shard('stream:s/0', ['b1', 'b2'], { move: staged() }), 1],
    ['its layout is discarded', () => setLayout({ discarded: true }), 0],
  ])('is not level while %s', async (_, change, movesInFlight) => {
    change();
    expect(await progress({})).toMatchObject({ level: false, movesInFlight });
  });

  it('shows the number of its stops in its status', () => {
    l.state.write((state) => state.setStops([PAUSE]));
    expect(status().stops).toBe(1);
  });
});

describe('the progress of a layout', () => {
  it('has bytes only where sizes are known', async () => {
    expect(await progress(left({ copies: 3 }))).not.toHaveProperty('bytes');
    setLayout({ copies: 9, copyBytes: 1_000 });
    const { bytes } = await progress({ ...left({ copies: 3 }), bytesLeft: 900 });
    expect(bytes).toEqual({ done: 100, total: 1_000 });
  });

  it.each([
    ['a layout', { leaderMoves: 5, copies: 9 }, { done: 3, total: 5 }, { done: 6, total: 9 }],
    ['more moves than planned', { leaderMoves: 1, copies: 1 }, { done: 0, total: 2 }, { done: 0, total: 3 }],
    ['a discarded layout', { copies: 9, discarded: true }, { done: 0, total: 2 }, { done: 0, total: 3 }],
  ])('counts the moves that are done, with %s', async (_, layout, leaderMoves, copies) => {
    setLayout(layout);
    expect(await progress(left({ leaderMoves: 2, copies: 3 }))).toMatchObject({
      layout,
      leaderMoves,
      copies,
    });
  });

  it.each([
    [700, 700],
    [-700, 0],
  ])('shows a layout and the end of a pause that are %i ms away as %i ms away', async (awayMs, ms) => {
    const atMs = l.nowMs + awayMs;
    const stops = [atMs, null].map((untilMs) => ({ ...PAUSE, untilMs, needed: 0, optional: 0 }));
    expect(await progress({ pending: { because: [], atMs }, stops })).toMatchObject({
      pending: { inMs: ms },
      stops: [{ leftMs: ms }, { leftMs: null }],
    });
  });

  const stop = (fields: Partial<StoppedMoves>): StoppedMoves => ({
    ...PAUSE,
    needed: 1,
    optional: 2,
    ...fields,
  });
  const stops = [stop({}), stop({ name: 'b2' }), stop({ scope: 'resource', needed: 0, optional: 0 })];

  it.each<[string, HandPlan, Record<string, number>]>([
    ['nothing stops them', {}, { queued: 30 }],
    ['placement is paused', { hold: 'paused' }, { paused: 30 }],
    ['approval is missing', { hold: 'awaits_approval' }, { awaits_approval: 20, queued: 10 }],
    ['no move needs approval', { hold: 'awaits_approval', ...left({ needed: 1 }) }, { queued: 1 }],
    ['two brokers are paused', { stops }, { broker_paused: 6, queued: 24 }],
    ['both apply', { stops, hold: 'awaits_approval' }, { awaits_approval: 16, broker_paused: 6, queued: 8 }],
  ])('counts each waiting move under one reason if %s', async (_, plan, counts) => {
    const { waiting } = await progress({ ...left({ needed: 10, optional: 20 }), ...plan });
    expect(waiting.map(({ reason, count }) => [reason, count])).toEqual(Object.entries(counts));
  });

  it('explains each reason, and gives a shard that waits or has no place as an example', async () => {
    const rows = (reason: string) =>
      new Map([[reason, { count: 2, first: { shard: 'stream:s/1', reason, detail: `its ${reason}` } }]]);
    const plan = { waiting: rows('leased'), unplaceable: rows('no_room'), ...left({ needed: 1 }) };
    expect((await progress({ ...plan, hold: 'paused' })).waiting).toEqual([
      { reason: 'paused', count: 1, detail: WAITS.paused },
      { reason: 'leased', count: 2, detail: 'stream:s/1: its leased' },
      { reason: 'no_room', count: 2, detail: 'stream:s/1: its no_room' },
    ]);
  });
});
