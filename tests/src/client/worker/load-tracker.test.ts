import { expect, it } from 'vitest';
import { KeyLoadTracker } from '../../../../src/client/worker/keys/key-loads.ts';
import { errorLineOf } from '../../../../src/client/session/unserved-report.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

function track(limitMs?: number) {
  const clock = new VirtualClock();
  const tracker = new KeyLoadTracker(clock);
  const begin = (key: string, shard = 0) => tracker.begin({ key, shard, limitMs });
  return { clock, tracker, begin, failed: () => tracker.report('stream:jobs')?.failed };
}

it.each([
  [undefined, 10_000],
  [2_000, 2_000],
])(
  'with loadMs %s, a load fails at half of %i ms, and succeeds within all of it',
  async (loadMs, limitMs) => {
    const { clock, tracker, begin, failed } = track(loadMs);
    const [late, overdue] = [begin('late'), begin('overdue')];
    await clock.advance(limitMs / 2 - 1);
    expect(failed()).toBeUndefined();
    await clock.advance(1);
    expect(failed()).toMatchObject({ keys: 2, failsCallers: false });
    await clock.advance(limitMs / 2 - 1);
    late.returned(true);
    expect({ hasLoaded: tracker.hasLoaded, ...failed() }).toMatchObject({ hasLoaded: true, keys: 0 });
    await clock.advance(1);
    overdue.returned(true);
    expect(failed()).toMatchObject({ keys: 1, failsCallers: true, error: `load has taken ${limitMs} ms` });
  },
);

it('counts keys and not loads, and starts again after a success', () => {
  const { begin, failed } = track();
  for (const key of ['a', 'a', 'b']) begin(key).threw(new Error('no'), true);
  expect(failed()).toMatchObject({ keys: 2 });
  begin('c').returned(true);
  begin('a').threw(new Error('no'), true);
  expect(failed()).toMatchObject({ keys: 1 });
});

it.each([
  new TypeError('x is not a function'),
  new ReferenceError('x is not defined'),
  Object.assign(new Error('connect'), { code: 'ECONNREFUSED' }),
])('only the status of the request says whether a caller has suffered from %s', (error) => {
  const { tracker, begin, failed } = track();
  begin('a').threw(error, true);
  tracker.answered('a', 'succeeded');
  expect(failed()).toMatchObject({ keys: 1, failsCallers: false });
  tracker.answered('a', 'failed');
  expect(failed()).toMatchObject({ keys: 1, failsCallers: true });
});

it('a load whose shard has left never counts as failed', async () => {
  const { clock, tracker, begin } = track();
  const [slow, throwing] = [begin('a', 1), begin('b', 1), begin('c', 1)];
  tracker.forgetShard(1);
  await clock.advance(12_000);
  slow.returned(false);
  throwing.threw(new Error('no'), false);
  expect(tracker.report('stream:jobs')).toBeNull();
});

it('a trial waits 5 s from the first load, and while three keys are open or failed, until a value comes', async () => {
  const { clock, tracker, begin } = track();
  expect(tracker.isInDoubt).toBe(false);
  const first = begin('a');
  begin('b').threw(new Error('no'), true);
  expect(tracker.isInDoubt).toBe(true);
  await clock.advance(5_000);
  expect(tracker.isInDoubt).toBe(false);
  begin('c');
  await clock.advance(60_000);
  expect(tracker.isInDoubt).toBe(true);
  first.returned(true);
  expect(tracker.isInDoubt).toBe(false);
});

it('the line of an error ends with its innermost cause, however much SQL comes first', () => {
  const refused = new AggregateError([new Error('connect ECONNREFUSED ::1:5432')]);
  const sql = `Failed query: select ${'"column", '.repeat(50)}\nparams: 1`;
  const line = errorLineOf(new Error(sql, { cause: new Error('pool', { cause: refused }) }));
  expect(line).toMatch(/^Failed query: select .*…: connect ECONNREFUSED ::1:5432$/);
  expect(line.length).toBeLessThanOrEqual(200);
});

it('the line of an error survives an empty message and a cycle of causes', () => {
  class TimeoutError extends Error {}
  const cyclic = new Error('again');
  cyclic.cause = cyclic;
  expect([new TimeoutError(), cyclic, 'text'].map(errorLineOf)).toEqual(['TimeoutError', 'again', 'text']);
});
