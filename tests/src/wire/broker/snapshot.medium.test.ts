import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Routes } from '../../../../src/client/router/routes.ts';
import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../../src/protocol/index.ts';
import { SharedPushes, type SnapshotReader } from '../../../../src/wire/broker/shared-pushes.ts';
import type { SnapshotPush } from '../../../../src/wire/broker/snapshot.ts';
import { BrokerWatch } from '../../../../src/wire/broker/watch.ts';
import { Semaphore } from '../../../../src/platform/semaphore.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';

const ROUTER = { resources: new Set(['stream:s']), runs: true };
const FIRST = { watchId: 1, fromRevision: 0 };

function readAll(reader: SnapshotReader): SnapshotPush[] {
  const parts: SnapshotPush[] = [];
  while (parts.at(-1)?.done !== true) {
    const part = reader.next();
    if (part !== null) parts.push(part);
  }
  return parts;
}

function routesOf(parts: readonly SnapshotPush[]): Routes {
  const routes = new Routes();
  for (const { resources = [], brokers, assignments, runs = [] } of parts) {
    for (const resource of resources) routes.apply({ kind: 'resource', resource });
    for (const broker of brokers) routes.apply({ kind: 'broker', broker });
    for (const assignment of assignments) routes.apply({ kind: 'assignment', assignment });
    for (const run of runs) routes.addRun(run);
  }
  return routes;
}

const anyRow = fc.option(
  fc.record({
    leader: fc.constantFrom('b1', 'b2', 'gone'),
    state: fc.constantFrom('active' as const, 'active' as const, 'assigning' as const, 'draining' as const),
    epoch: fc.integer({ min: 1, max: 9 }),
    isInSync: fc.constantFrom(true, true, true, false),
  }),
);

it('a router has the same routes from runs as from rows', async () => {
  const rows = fc.array(anyRow, { minLength: 1, maxLength: 400, size: 'max' });
  const property = fc.property(rows, fc.boolean(), (drawn, isExclusive) => {
    const state = new HandState('b1', 'b2');
    state.broker('gone', { lifecycle: 'down', downSinceMs: 0 });
    state.stream('s', drawn.length, isExclusive ? {} : { exclusive: false });
    drawn.forEach((row, n) => {
      if (row === null) return;
      const { leader, isInSync, ...fields } = row;
      state.shard(`stream:s/${n}`, [leader], { ...fields, inSync: isInSync ? [leader] : [] });
    });
    const answers = (runs: boolean): unknown[] => {
      const routes = routesOf(readAll(new SharedPushes().snapshot(state.view, { ...ROUTER, runs }, FIRST)));
      const keys = Array.from({ length: 300 }, (_, n) => `key-${n}`);
      return keys.map((key) => [routes.find('stream:s', key), routes.causeOf('stream:s', key)]);
    };
    expect(answers(true)).toEqual(answers(false));
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

it('runs take a twentieth of the bytes of rows, in parts of limited size', () => {
  const state = new HandState('b1');
  state.shards(25_000, ['b1']);
  const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
  const sizes = (runs: boolean): number[] =>
    readAll(new SharedPushes().snapshot(state.view, { ...ROUTER, runs }, FIRST)).map(
      (part) => codec.encode(part).length,
    );
  const [ofRuns, ofRows] = [sizes(true), sizes(false)];
  const sum = (all: number[]): number => all.reduce((a, b) => a + b);
  expect(sum(ofRuns)).toBeLessThan(sum(ofRows) / 20);
  expect(Math.max(...ofRuns)).toBeLessThan(100 * 1024);
});

it('routers that read at the same time share each message and its frame', () => {
  const state = new HandState('b1');
  state.shards(25_000, ['b1']);
  const shared = new SharedPushes();
  const first = shared.snapshot(state.view, ROUTER, FIRST);
  expect(first.next()).toBeNull();
  state.shard('stream:s/0', ['b1'], { epoch: 99 });
  const second = shared.snapshot(state.view, ROUTER, FIRST);
  const [ofSecond, ofFirst] = [readAll(second), readAll(first)];
  const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
  expect([second.revision, ofSecond.length]).toEqual([state.view.revision - 1, 3]);
  ofFirst.forEach((part, n) => expect(shared.frame(part, codec)).toBe(shared.frame(ofSecond[n]!, codec)));
  expect(ofSecond.flatMap(({ runs = [] }) => runs.flatMap(({ epochs }) => epochs))).not.toContain(99);
});

it.each([
  ['needs a later revision', ROUTER, { watchId: 1, fromRevision: 4 }],
  ['has another watch id', ROUTER, { watchId: 2, fromRevision: 0 }],
  ['wants other resources', { ...ROUTER, resources: 'all' as const }, FIRST],
])('a router that %s gets a snapshot of its own', (_, filter, watch) => {
  const state = new HandState('b1');
  state.shards(1, ['b1']);
  const shared = new SharedPushes();
  readAll(shared.snapshot(state.view, ROUTER, FIRST));
  state.broker('b2');
  expect(readAll(shared.snapshot(state.view, filter, watch))).toMatchObject([{ revision: 4 }]);
});

it('a snapshot is forgotten when its last reader has ended', () => {
  const state = new HandState('b1');
  state.shards(1, ['b1']);
  const shared = new SharedPushes();
  const [first, second] = [0, 1].map(() => shared.snapshot(state.view, ROUTER, FIRST));
  readAll(first!);
  first!.close();
  state.broker('b2');
  const third = shared.snapshot(state.view, ROUTER, FIRST);
  second!.close();
  third.close();
  expect([third.revision, shared.snapshot(state.view, ROUTER, FIRST).revision]).toEqual([3, 4]);
});

it('routers that wait for a short snapshot get it in turns of their own', async () => {
  const state = new HandState('b1');
  state.shards(1, ['b1']);
  const [clock, gate] = [new VirtualClock(), new Semaphore(1)];
  const turns: number[] = [];
  const host = {
    clock,
    gate,
    shared: new SharedPushes(),
    node: {
      state: state.view,
      feed: { floor: 0, subscribe: () => () => {} },
      activity: { watches: new Set() },
    },
    fanOut: { subscribe: () => () => {} },
    push: () => turns.push(clock.turns),
    unreadBytes: () => 0,
  };
  const blocker = (): void => {};
  gate.enter(blocker);
  for (let n = 0; n < 50; n++) new BrokerWatch(host as never, 1, ROUTER).start(null);
  await clock.advance(1);
  gate.leave(blocker);
  await clock.advance(1);
  expect(new Set(turns).size).toBe(50);
});
