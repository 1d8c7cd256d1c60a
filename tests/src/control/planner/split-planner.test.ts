import { beforeEach, expect, it } from 'vitest';
import { SplitPlanner } from '../../../../src/control/index.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { outcomeOf } from '../../../support/fakes/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { QUIET } from '../../../support/worlds/broker-world.ts';
import { about, input } from './fixture.ts';
import { HandThread } from './hand-thread.ts';

const IDLE_MS = 120_000;

let clock: VirtualClock;
let threads: HandThread[];
let state: HandState;
let planner: SplitPlanner;

beforeEach(() => {
  clock = new VirtualClock({ thorough: true });
  threads = [];
  state = new HandState('b1');
  const spawn = () => threads[threads.push(new HandThread()) - 1]!.worker;
  planner = new SplitPlanner(state.view, state.ring, { clock, log: QUIET, spawn });
  planner.start();
});

const explain = () => planner.call('explain', about('stream:s/0'));
const running = () => threads.map(({ exit }) => exit === null);

async function answer(thread: number, value: unknown): Promise<void> {
  await clock.settle();
  threads[thread]!.answer(value);
  await clock.settle();
}

it.each([
  ['a layout', () => planner.call('layOut', input)],
  ['a whole plan', () => planner.call('fullPlan', input)],
  ['an explanation', explain],
  ['a price', () => planner.call('preview', about({}))],
])('a pass and a cancellation do not wait for %s that is being made', async (_, read) => {
  const reading = outcomeOf<unknown>(read());
  await clock.settle();
  const pass = outcomeOf(planner.call('plan', input));
  await answer(0, { plan: 1, summary: { steps: 7 } });
  expect(pass.value?.summary).toEqual({ steps: 7 });
  const cancel = outcomeOf(planner.call('cancel', about('stream:s/0')));
  await answer(0, { refused: 'nothing moves' });
  expect(cancel.value).toEqual({ refused: 'nothing moves' });
  expect(reading).toStrictEqual({});
});

it('an explanation does not wait for a layout', async () => {
  outcomeOf(planner.call('layOut', input));
  const read = outcomeOf(explain());
  await answer(2, 'why');
  expect(read).toEqual({ value: 'why' });
});

it('a layout goes ahead of the prices that wait, and none begins until it has been read', async () => {
  for (let n = 0; n < 2; n++) outcomeOf(planner.call('preview', about({})));
  await clock.settle();
  const layout = outcomeOf(planner.call('layOut', input));
  await answer(1, 'a price');
  await answer(1, { plan: 1, summary: {} });
  expect(threads[1]!.kinds).toEqual(['reset', 'part', 'preview', 'layOut']);
  layout.value?.close?.();
  await clock.settle();
  expect(threads[1]!.kinds.at(-1)).toBe('preview');
});

it('the thread for reads starts with the first, and has no rows from two minutes after the last', async () => {
  expect(running()).toEqual([true]);
  void explain();
  await answer(1, null);
  await clock.advance(IDLE_MS - 1);
  void explain();
  const slow = outcomeOf(explain());
  await answer(1, null);
  await clock.advance(2 * IDLE_MS);
  await answer(1, null);
  expect(slow).toEqual({ value: null });
  expect(threads[1]!.kinds).toEqual(['reset', 'part', 'explain', 'explain', 'explain']);
  await clock.advance(IDLE_MS);
  expect(threads[1]!.kinds.slice(5)).toEqual(['reset']);

  outcomeOf(explain());
  await clock.settle();
  expect(threads[1]!.kinds.slice(6)).toEqual(['reset', 'part', 'explain']);
});

it('a thread on demand gets changes only before its next job', async () => {
  void explain();
  await answer(1, null);
  state.broker('b2');
  await clock.settle();
  expect(threads.map(({ kinds }) => kinds.at(-1))).toEqual(['part', 'explain']);
  outcomeOf(explain());
  await clock.settle();
  expect(threads[1]!.kinds.slice(3)).toEqual(['part', 'explain']);
});

it('all threads end with the leader term, and a later read starts none', async () => {
  const open = outcomeOf(explain());
  await clock.settle();
  planner.stop();
  const late = outcomeOf(explain());
  await clock.settle();
  expect([open.error, late.error]).toMatchObject([{ code: 'no_leader' }, { code: 'no_leader' }]);
  expect(running()).toEqual([false, false]);
});

it("reads whose threads keep dying go to the thread of the passes, and not to Raft's", async () => {
  for (const thread of [1, 2, 3]) {
    outcomeOf(explain());
    threads[thread]!.emit('exit', 1);
  }
  const read = outcomeOf(explain());
  await answer(0, 'from the thread');
  expect(read).toEqual({ value: 'from the thread' });
});

it('the findings about a shard come from the thread of the layouts', async () => {
  const layout = outcomeOf(planner.call('layOut', input));
  await answer(1, { plan: 1, summary: {} });
  layout.value?.close?.();
  const found = outcomeOf(planner.call('findings', about('stream:s/0')));
  await answer(1, ['no room']);
  expect(found).toEqual({ value: ['no room'] });
});
