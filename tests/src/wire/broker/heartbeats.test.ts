import { beforeEach, expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { HeartbeatGatherer } from '../../../../src/wire/broker/heartbeats.ts';
import { outcomeOf } from '../../../support/fakes/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

let clock: VirtualClock;
let gatherer: HeartbeatGatherer;
/** The brokers of each call to the leader. */
let calls: string[][];
let hasLeader: boolean;
const closed = new Set<string>();

beforeEach(() => {
  [clock, calls, hasLeader] = [new VirtualClock(), [], true];
  closed.clear();
  const answerTo = ({ broker }) => (broker === 'gone' ? null : { to: broker });
  const askLeader = async (_: string, params) => {
    calls.push((params.sessions ?? [params]).map(({ broker }) => broker));
    if (!hasLeader) throw new EvenkeelError('no_leader', 'no leader');
    if (params.sessions) return params.sessions.map(answerTo);
    return answerTo(params) ?? Promise.reject(new EvenkeelError('must_register', 'it is down'));
  };
  gatherer = new HeartbeatGatherer({ askLeader }, clock, 10_000);
});

const beat = (broker: string) =>
  outcomeOf(
    gatherer.send({ params: { broker }, heartbeatMs: 1_000, isConnected: () => !closed.has(broker) }),
  );

it('passes a lone heartbeat on at once, and those that follow it together', async () => {
  const outcomes = ['a', 'b', 'c'].map(beat);
  await clock.advance(249);
  expect(calls).toEqual([['a']]);
  await clock.advance(1);
  expect(calls).toEqual([['a'], ['b', 'c']]);
  expect(outcomes).toEqual(['a', 'b', 'c'].map((to) => ({ value: { to } })));
  expect(clock.timers).toBe(0);
});

it('makes four calls a second for a thousand brokers', async () => {
  for (let n = 0; n < 1_000; n++) {
    beat(`b${n}`);
    await clock.advance(1);
  }
  expect([calls.length, calls.flat().length]).toEqual([5, 1_000]);
});

it('gives a broker its own refusal, and the others their leases', async () => {
  const [, gone, other] = ['a', 'gone', 'c'].map(beat);
  await clock.advance(250);
  expect(gone?.error).toMatchObject({ code: 'must_register' });
  expect(other).toEqual({ value: { to: 'c' } });
});

it('fails all heartbeats of a call that fails', async () => {
  hasLeader = false;
  const outcomes = ['a', 'b', 'c'].map(beat);
  await clock.advance(250);
  expect(outcomes.map(({ error }) => error?.code)).toEqual(['no_leader', 'no_leader', 'no_leader']);
});

it('does not let the leader hear a connection that has closed meanwhile', async () => {
  const [, ended] = ['a', 'b', 'c', 'd'].map(beat);
  closed.add('b');
  await clock.advance(250);
  expect(calls).toEqual([['a'], ['c', 'd']]);
  expect(ended?.error).toMatchObject({ code: 'unavailable' });
});
