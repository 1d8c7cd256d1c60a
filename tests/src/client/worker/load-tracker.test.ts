import { expect, it } from 'vitest';
import { comparableFailures } from '../../../../placement/service/index.ts';
import { KeyLoadTracker } from '../../../../src/client/worker/keys/key-loads.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

function track() {
  const clock = new VirtualClock();
  const tracker = new KeyLoadTracker(clock);
  const begin = (key: string, shard = 0) => tracker.begin({ key, shard, limitMs: undefined });
  return { clock, tracker, begin, failed: () => tracker.report('stream:jobs', () => 2)?.failed };
}

it('an answer of 404 excuses a failed load only until the worker has loaded a key', () => {
  const { tracker, begin, failed } = track();
  const miss = (key: string) => {
    begin(key).failed(new Error('no database'), true);
    tracker.answered(key, 'missing');
  };
  miss('a');
  expect(failed()).toBeUndefined();
  begin('b').succeeded();
  miss('c');
  expect(failed()).toMatchObject({ keys: 1, failsCallers: false });
});

it.each([
  { what: 'many keys at once', keys: 20, apartMs: 500, failedKeys: 11 },
  { what: 'a few busy keys', keys: 9, apartMs: 500, failedKeys: undefined },
  { what: 'a stray key now and then', keys: 20, apartMs: 4_000, failedKeys: undefined },
])(
  'answers of 404 count only if many come together, and never hold a trial: $what',
  async ({ keys, apartMs, failedKeys }) => {
    const { clock, tracker, begin, failed } = track();
    for (let n = 0; n < 20; n++) {
      begin(`k${n % keys}`).failed(new Error('access denied'), true);
      tracker.answered(`k${n % keys}`, 'missing');
      await clock.advance(apartMs);
    }
    expect([failed()?.keys, tracker.isInDoubt]).toEqual([failedKeys, false]);
  },
);

function trackAfterManyMissing() {
  const tracked = track();
  const miss = (key: string) => {
    tracked.begin(key).failed(new Error('no such cart'), true);
    tracked.tracker.answered(key, 'missing');
  };
  for (let n = 0; n < 12; n++) miss(`k${n}`);
  return { ...tracked, miss };
}

it.each([false, true])(
  'a stray 404 long after many counts only if they got the worker blamed: %s',
  async (isBlamed) => {
    const { clock, tracker, miss, failed } = trackAfterManyMissing();
    if (isBlamed) tracker.noteBlame();
    await clock.advance(60_000);
    miss('stray');
    expect(failed()?.agoMs).toBe(isBlamed ? 0 : 60_000);
  },
);

it('keys that were missing hold a trial once they fail otherwise', async () => {
  const { clock, tracker, begin } = trackAfterManyMissing();
  for (const key of ['k9', 'k10', 'k11']) begin(key).failed(new Error('Connection terminated'), false);
  await clock.advance(6_000);
  expect(tracker.isInDoubt).toBe(true);
});

it('a success outweighs one recent failure of its own shard', () => {
  const { begin, failed } = track();
  for (const key of ['a', 'b']) begin(key).failed(new Error('bad key'), false);
  begin('c', 1).succeeded();
  expect(failed()?.recent?.keys).toBe(2);
  begin('d').succeeded();
  expect(failed()?.recent?.keys).toBe(1);
});

it.each([
  Object.assign(new Error('connect'), { code: 'ECONNREFUSED' }),
  Object.assign(new Error('the database system is starting up'), { code: '57P03', severity: 'FATAL' }),
  new Error('cannot load', { cause: new Error('Connection terminated unexpectedly') }),
  new Error('Query read timeout'),
  Object.assign(new Error('current transaction is aborted'), { code: '25P02' }),
  new Error('Client has encountered a connection error and is not queryable'),
  new Error("Can't add new command when connection is in closed state"),
  new Error('Reached the max retries per request limit (which is 20).'),
  new Error('Connection is closed.'),
  new Error('The client is closed'),
  Object.assign(new Error('connection 1 closed'), { name: 'MongoNetworkError' }),
  new Error('Command timed out'),
  new DOMException('The operation was aborted due to timeout', 'TimeoutError'),
  Object.assign(new Error('canceling statement due to statement timeout'), { code: '57014' }),
  new Error('select * from carts - Connection terminated unexpectedly'),
  Object.assign(new Error('write CONNECTION_CLOSED'), { code: 'CONNECTION_CLOSED' }),
  Object.assign(new Error('Connection lost'), { code: 'PROTOCOL_CONNECTION_LOST' }),
  new Error('no cart', { cause: new Error('no server', { cause: { code: 'ECONNREFUSED' } }) }),
])('an answer of 404 does not excuse a load that has not reached its store: $message', (error) => {
  const { tracker, begin, failed } = track();
  begin('a').failed(error, true);
  tracker.answered('a', 'missing');
  expect(failed()).toMatchObject({ keys: 1, certain: { keys: 1 }, failsCallers: true });
});

it.each([
  ['failed', 1],
  ['missing', 0],
  ['thrown', 0],
  ['succeeded', 0],
] as const)('any other error is certain only if its request has failed: %s', (answer, keys) => {
  const { tracker, begin, failed } = track();
  begin('a').succeeded();
  begin('b').failed(Object.assign(new Error('no such file'), { code: 'ENOENT' }), true);
  tracker.answered('b', answer);
  expect(failed()).toMatchObject({ recent: { keys: 1 }, certain: { keys } });
});

it.each([
  Object.assign(new Error('column "total" does not exist'), { code: '42703' }),
  new Error('no cart', { cause: { code: '42883' } }),
  new ReferenceError('pool is not defined'),
])('an answer of 404 does not excuse a mistake in load: $message', (error) => {
  const { tracker, begin, failed } = track();
  begin('a').failed(error, true);
  tracker.answered('a', 'missing');
  expect(failed()).toMatchObject({ certain: { keys: 1 }, unanswered: { keys: 0 }, failsCallers: true });
});

it('a tenant whose database does not exist is a missing document', () => {
  const { tracker, begin, failed } = track();
  const error = Object.assign(new Error('database "x" does not exist'), { code: '3D000', severity: 'FATAL' });
  begin('a').failed(error, true);
  tracker.answered('a', 'missing');
  expect(failed()).toBeUndefined();
});

it.each([true, false])(
  'a load that throws late has failed its caller (reported before: %s)',
  async (isReported) => {
    const { clock, tracker, begin, failed } = track();
    begin('a').succeeded();
    const load = begin('b');
    await clock.advance(5_000);
    if (isReported) failed();
    load.failed(new Error('Command timed out after 5000ms waiting to be sent'), true);
    tracker.answered('b', 'thrown');
    expect(failed()).toMatchObject({ keys: 1, certain: { keys: 1 }, failsCallers: true });
    begin('c').succeeded();
    expect(failed()).toMatchObject({ keys: 0, failsCallers: false });
  },
);

it('a missing document in a slow store fails no caller', async () => {
  const { clock, tracker, begin, failed } = track();
  const load = begin('a');
  await clock.advance(5_000);
  failed();
  load.failed(new Error('no such document'), true);
  tracker.answered('a', 'missing');
  expect(failed()).toMatchObject({ failsCallers: false });
});

it.each([
  [20_000, 5_000, true],
  [1_000, 400, false],
  [1_000, 999, true],
])(
  'under a loadMs of %i, an error after %i ms has failed its caller: %s',
  async (limitMs, ms, failsCallers) => {
    const { clock, tracker, failed } = track();
    const load = tracker.begin({ key: 'a', shard: 0, limitMs });
    await clock.advance(ms);
    load.failed(new Error('no value'), true);
    tracker.answered('a', 'thrown');
    expect(failed()).toMatchObject({ failsCallers });
  },
);

it('a load that throws only after loadMs has ended its request has failed its caller', async () => {
  const { clock, tracker, failed } = track();
  const load = tracker.begin({ key: 'a', shard: 0, limitMs: 1_000 });
  await clock.advance(1_000);
  tracker.answered('a', 'thrown');
  load.failed(new Error('This operation was aborted'), false);
  expect(failed()).toMatchObject({ failsCallers: true });
});

it.each([
  [Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }), 0, true],
  [new Error('the driver has given up'), 5_000, true],
  [new Error('no such room'), 0, false],
  [new Error('no such room: a - Connection terminated'), 0, false],
])(
  'for a socket or an answer of 200, "%s" after %i ms fails the caller: %s',
  async (error, ms, failsCallers) => {
    for (const answer of [null, 'skipped', 'succeeded'] as const) {
      const { clock, tracker, begin, failed } = track();
      const load = begin('a');
      await clock.advance(ms);
      load.failed(error, answer !== null);
      if (answer !== null) tracker.answered('a', answer);
      expect(failed()).toMatchObject({ failsCallers });
    }
  },
);

it('a key that keeps failing is counted once in 5 s', async () => {
  const { clock, tracker, begin } = track();
  for (let second = 0; second < 12; second++) {
    begin('a').failed(new Error('bad key'), false);
    await clock.advance(1_000);
  }
  expect(tracker.report('stream:jobs', () => 2)?.counts).toEqual({ shards: 2, failed: 3, certain: 0 });
});

it.each([undefined, 60_000])(
  'a late load is a fresh failure while a caller waits, with loadMs %s',
  async (limitMs) => {
    const { clock, tracker, begin, failed } = track();
    let isAwaited = true;
    begin('a').succeeded();
    tracker.noteBlame();
    tracker.begin({ key: 'b', shard: 0, limitMs, isAwaited: () => isAwaited });
    await clock.advance(70_000);
    expect(failed()?.agoMs).toBe(3_000);
    isAwaited = false;
    expect(failed()?.agoMs).toBe(70_000);
  },
);

it.each([1, 10])(
  'behind a backlog, the store needs the time between two values of a pool of %i',
  async (pool) => {
    const { clock, tracker, begin } = track();
    const overdue = () => tracker.report('stream:jobs', () => 2)?.overdue;
    const loads = Array.from({ length: 120 * pool }, (_, n) => begin(`k${n}`));
    for (let turn = 0; turn < 300; turn++) {
      await clock.advance(100);
      for (const load of loads.splice(0, pool)) load.succeeded();
      for (let n = 0; n < pool; n++) loads.push(begin(`k${turn}-${n}`));
    }
    expect(overdue()?.needsMs).toBeLessThanOrEqual(100 / pool);
    expect(overdue()?.needsMs).toBeGreaterThanOrEqual(90 / pool);
    await clock.advance(5_000);
    expect(overdue()).toBeUndefined();
  },
);

it('many quick loads do not hide a slow one in the mean time', async () => {
  const { clock, tracker, begin } = track();
  for (const ms of [2_000, ...Array(50).fill(1)]) {
    const load = begin('a');
    await clock.advance(ms);
    load.succeeded();
  }
  expect(tracker.report('stream:jobs', () => 2)?.loaded?.meanMs).toBeGreaterThan(1_500);
});

it('overdue values are reported until their shard leaves, or a value comes in time', async () => {
  const { clock, tracker, begin } = track();
  const overdue = () => tracker.report('stream:jobs', () => 2)?.overdue;
  const [a, b, unwanted] = [begin('a', 1), begin('b', 2), begin('c', 1)];
  await clock.advance(10_000);
  for (const load of [a, b]) load.succeeded();
  expect(overdue()).toEqual({ keys: 2, firstAgoMs: 10_000, shard: 1, needsMs: 0 });
  tracker.forgetShard(1);
  unwanted.succeeded(false);
  expect(overdue()).toMatchObject({ keys: 1, shard: 2 });
  begin('d').succeeded();
  expect(overdue()).toBeUndefined();
});

it('a worker reports its quickest load until a value has come in time', async () => {
  const { clock, tracker, begin } = track();
  const load = async (key: string, ms: number) => {
    const begun = begin(key);
    await clock.advance(ms);
    begun.succeeded();
    return [tracker.report('stream:jobs', () => 2)?.loaded?.quickestMs, tracker.hasLoadedInTime];
  };
  await load('a', 11_000);
  expect(await load('b', 12_000)).toEqual([11_000, false]);
  await load('c', 9_000);
  expect(await load('d', 12_000)).toEqual([undefined, true]);
});

it.each([
  [true, [0, 0]],
  [false, [1, 2]],
])(
  'overdue values end a run of failures only if the cluster compares times: %s',
  async (isCompared, keys) => {
    const { clock, tracker, begin, failed } = track();
    const loadLate = async (key: string) => {
      const begun = begin(key);
      await clock.advance(11_000);
      failed();
      begun.succeeded();
      return failed()?.keys ?? 0;
    };
    tracker.isCompared = isCompared;
    begin('a').succeeded();
    expect([await loadLate('b'), await loadLate('c')]).toEqual(keys);
  },
);

it('an answer of 404 still excuses a failed load after an overdue value', async () => {
  const { clock, tracker, begin, failed } = track();
  const heavy = begin('a');
  await clock.advance(11_000);
  heavy.succeeded();
  begin('b').failed(new Error('no such document'), true);
  tracker.answered('b', 'missing');
  expect(failed()).toBeUndefined();
});

it('callers who join hanging loads displace a stray failure as the choice of an empty shard', async () => {
  const { clock, tracker, begin } = track();
  const emptyShard = () =>
    tracker.report(
      'stream:jobs',
      () => 11,
      (shard) => shard > 0,
    )?.failed?.emptyShard;
  begin('stray').failed(new Error('damaged'), false);
  const keys = Array.from({ length: 10 }, (_, n) => `k${n}`);
  for (const [n, key] of keys.entries())
    tracker.begin({ key, shard: n + 1, limitMs: undefined, isAwaited: () => true });
  await clock.advance(4_000);
  expect(emptyShard()).toBe(0);
  for (const key of keys) tracker.asked(key);
  expect(emptyShard()).toBeUndefined();
});

it('corrupt rows compare with those of another worker, but not with its lost connection', () => {
  const failing = (message: string) => {
    const { tracker, begin, failed } = track();
    for (const key of ['a', 'b', 'c']) {
      begin(key).failed(new Error(message), true);
      tracker.answered(key, 'failed');
    }
    return failed();
  };
  const [corrupt, cutOff] = [failing('not JSON'), failing('Connection terminated')];
  expect(comparableFailures(corrupt, cutOff)?.keys).toBe(0);
  expect(comparableFailures(corrupt, corrupt)?.keys).toBe(3);
  expect(comparableFailures(cutOff, cutOff)?.keys).toBe(3);
});
