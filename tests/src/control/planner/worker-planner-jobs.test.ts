import { beforeEach, describe, expect, it } from 'vitest';
import { WorkerPlanner } from '../../../../src/control/index.ts';
import { QUIET } from '../../../support/worlds/broker-world.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { outcomeOf } from '../../../support/fakes/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { about, input } from './fixture.ts';
import { HandThread } from './hand-thread.ts';

let state: HandState;
let clock: VirtualClock;
let threads: HandThread[];
let planner: WorkerPlanner;

beforeEach(() => {
  [state, clock, threads] = [new HandState('b1'), new VirtualClock({ thorough: true }), []];
  const spawn = () => threads[threads.push(new HandThread()) - 1]!.worker;
  planner = new WorkerPlanner(state.view, state.ring, { clock, log: QUIET, spawn });
  planner.start();
});

const asks = () => outcomeOf(planner.call('explain', about('stream:s/0')));

async function answer(value: unknown): Promise<void> {
  await clock.settle();
  threads[0]!.answer(value);
  await clock.settle();
}

async function slicesOfPlan() {
  const open = planner.call('plan', input);
  await answer({ plan: 8, summary: {} });
  return (await open).slices[Symbol.asyncIterator]();
}

describe("the planner's thread", () => {
  it('gets the whole state, one part each turn, before the first call', async () => {
    state.shards(1_001, ['b1']);
    asks();
    await clock.settle();
    expect([threads[0]!.kinds, clock.turns]).toEqual([['reset', 'part', 'part', 'explain'], 3]);
  });

  it('gets changes as they come, and starts again from nothing after a snapshot', async () => {
    await clock.settle();
    state.broker('b2');
    await clock.settle();
    state.install(() => state.broker('b3'));
    await clock.settle();
    expect(threads[0]!.kinds).toEqual(['reset', 'part', 'part', 'reset', 'part']);
  });

  it('gets one call at a time, with the facts of that moment, also after a call has failed', async () => {
    const [first] = [asks(), asks()];
    await clock.settle();
    state.policy({ paused: true });
    await clock.settle();
    expect(threads[0]!.calls).toHaveLength(1);
    threads[0]!.fail('broken');
    await clock.settle();
    expect(first.error).toMatchObject({ message: 'broken' });
    expect(threads[0]!.calls[1]?.call.params).toMatchObject({ facts: { policy: { paused: true } } });
  });

  it('gets a call that comes while nothing else happens', async () => {
    await clock.settle();
    asks();
    await clock.settle();
    expect(threads[0]!.calls).toHaveLength(1);
  });

  it('is ended when the node stops in the middle of a term', async () => {
    void planner.close();
    expect(threads[0]!.exit).not.toBeNull();
  });

  it('is replaced if it dies: running and waiting calls fail, and later ones go to the new thread', async () => {
    const calls = [asks(), asks()];
    await clock.settle();
    threads[0]!.emit('error', new Error('died'));
    asks();
    await clock.settle();
    expect(calls).toMatchObject(Array.from({ length: 2 }, () => ({ error: { message: 'died' } })));
    expect(threads[1]!.kinds).toEqual(['reset', 'part', 'explain']);
  });

  it('is not started again after three deaths, not even in a new term, and callers still get answers', async () => {
    for (const n of [0, 1, 2]) threads[n]!.emit('exit', 1);
    planner.stop();
    planner.start();
    expect(await planner.call('explain', about('stream:s/0'))).toBeNull();
    expect([(await planner.call('fullPlan', input)).steps, threads.length]).toEqual([[], 3]);
  });

  it('gets nothing more after the term: running, waiting and later calls fail with no_leader', async () => {
    const calls = [asks(), asks()];
    await clock.settle();
    state.broker('b2');
    planner.stop();
    calls.push(asks());
    await clock.settle();
    expect(calls).toMatchObject(Array.from({ length: 3 }, () => ({ error: { code: 'no_leader' } })));
    expect(threads[0]!.kinds).toEqual(['reset', 'part', 'explain']);
  });

  it('has exited before the planner counts as closed, even if the term ended earlier', async () => {
    planner.stop();
    const closed = outcomeOf(planner.close());
    await clock.settle();
    expect(closed).toStrictEqual({});
    threads[0]!.exit!();
    await clock.settle();
    expect([closed, threads.length]).toStrictEqual([{ value: undefined }, 1]);
  });

  it('may die while it reads ahead for a caller that has stopped reading', async () => {
    const first = (await slicesOfPlan()).next();
    await answer({ rows: ['a'], left: 1 });
    threads[0]!.emit('exit', 1);
    await clock.settle();
    expect((await first).value).toEqual(['a']);
  });

  it('is asked for the next slice of a plan while one is used, and for none after the last', async () => {
    const [thread, slices] = [threads[0]!, await slicesOfPlan()];
    const first = slices.next();
    expect(thread.calls, 'other work runs first').toHaveLength(1);
    await answer({ rows: ['a'], left: 1 });
    await answer({ rows: ['b'], left: 0 });
    const read = [await first, await slices.next(), await slices.next()];
    await clock.settle();
    expect(read.map(({ value }) => value as unknown)).toEqual([['a'], ['b'], undefined]);
    expect(thread.calls.slice(1).map(({ call }) => call.params)).toEqual(
      Array.from({ length: 2 }, () => ({ plan: 8, list: 'steps' })),
    );
  });
});
