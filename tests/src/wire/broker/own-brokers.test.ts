import { expect, it } from 'vitest';
import { Activity, type ControlNode } from '../../../../src/node/index.ts';
import { Semaphore } from '../../../../src/platform/semaphore.ts';
import type { BrokerPush } from '../../../../src/protocol/index.ts';
import { FanOut, type WatchFilter } from '../../../../src/watch/index.ts';
import { SharedPushes } from '../../../../src/wire/broker/shared-pushes.ts';
import { BrokerWatch } from '../../../../src/wire/broker/watch.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const workerOf = (name: string) => ({ labels: { [`evenkeel/worker/stream:${name}`]: '1' } });

function rowsIn(push: BrokerPush): string[] {
  if (push.type === 'watch.snapshot') return push.brokers.map(({ id }) => id);
  if (push.type !== 'watch.changes') return [];
  return push.changes.map((change) => (change.kind === 'broker' ? change.broker.id : change.kind));
}

/** A node with the stream `a` on two of three brokers, and the services `x` and `y`. */
function cluster() {
  const state = new HandState('b1');
  for (const id of ['b2', 'b3']) state.broker(id);
  for (const name of ['x1', 'x2', 'y1']) state.broker(name, workerOf(name[0]!));
  for (const [name, ...replicas] of [
    ['a', 'b1', 'b2'],
    ['x', 'x1'],
    ['y', 'y1'],
  ]) {
    state.stream(name!, 1);
    state.shard(`stream:${name}/0`, replicas);
  }
  const clock = new VirtualClock({ thorough: true });
  const node = {
    feed: state.ring,
    state: state.view,
    activity: new Activity(),
    leadership: () => ({ leaderId: 'n1' }),
  } as unknown as ControlNode;
  const host = {
    clock,
    node,
    gate: new Semaphore(4),
    fanOut: new FanOut(state.ring, clock),
    shared: new SharedPushes(),
  };
  async function watch(name: string, more: WatchFilter = {}, fromRevision: number | null = null) {
    const sent: string[] = [];
    const push = (message: BrokerPush): void => void sent.push(...rowsIn(message));
    const filter = { resources: new Set([`stream:${name}`]), ownBrokers: true, runs: true, ...more };
    const started = new BrokerWatch({ ...host, push, unreadBytes: () => 0, tooSlow: () => {} }, 1, filter);
    started.start(fromRevision);
    await clock.settle();
    return { started, news: () => sent.splice(0) };
  }
  return { state, clock, watch };
}

it('a snapshot has the brokers with a copy, and all workers of the resource', async () => {
  const { clock, watch } = cluster();
  expect((await watch('a')).news()).toEqual(['b1', 'b2']);
  const { started, news } = await watch('x');
  expect(news()).toEqual(['x1', 'x2']);
  started.extend(['stream:a']);
  await clock.settle();
  expect(news()).toEqual(['b1', 'b2']);
});

it('a broker comes before its first copy, also in a resumed watch, but only for watches that lack it', async () => {
  const { state, watch } = cluster();
  const [own, all] = [await watch('a'), await watch('a', { ownBrokers: false })];
  for (const each of [own, all]) each.news();
  const before = state.view.revision;
  state.shard('stream:a/0', ['b1', 'b3']);
  expect({ own: own.news(), all: all.news() }).toEqual({ own: ['b3', 'assignment'], all: ['assignment'] });
  expect((await watch('a', {}, before)).news()).toEqual(['b3', 'assignment']);
});

it('the workers of other resources cause no message', async () => {
  const { state, watch } = cluster();
  const { news } = await watch('x');
  news();
  state.broker('y2', workerOf('y'));
  state.broker('x3', workerOf('x'));
  expect(news()).toEqual(['x3']);
});

it('an owner that has dropped the resource is sent, but not to limited credentials', async () => {
  const { state, watch } = cluster();
  state.broker('x1', workerOf('y'));
  expect((await watch('x')).news()).toEqual(['x1', 'x2']);
  expect((await watch('x', { otherWorkers: false })).news()).toEqual(['x2']);
});
