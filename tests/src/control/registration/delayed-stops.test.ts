import { expect, it } from 'vitest';
import { shutdown } from '../../../../src/control/registration/leave.ts';
import { outcomeOf } from '../../../support/fakes/outcome.ts';
import { HandLeader, sessionOf } from '../hand-leader.ts';

function cluster({ replicas = ['b1', 'b2'], inSync = replicas, checking = ['b1'] }) {
  const l = new HandLeader();
  l.state.shards(1, replicas, { inSync });
  for (const id of checking) l.term.reports.vitals.note({ ...sessionOf(id), checking: true });
  return l;
}

/** Asks to stop as a broker does, again and again. Its value is how long that has taken. */
function stops(l: HandLeader, broker: string, timeoutMs?: number) {
  const beganAtMs = l.nowMs;
  const ask = (): Promise<number> =>
    shutdown(l.term, l.state.view, { ...sessionOf(broker), step: 'stopping', timeoutMs }).then(
      () => l.nowMs - beganAtMs,
      (error) => (error.code === 'unavailable' ? ask() : Promise.reject(error)),
    );
  return outcomeOf(ask());
}

it.each([
  { name: 'the only other copy is being checked', waitsMs: 15_000 },
  { name: 'that copy is still catching up', inSync: ['b2'], waitsMs: 15_000 },
  { name: 'the broker has set itself a limit of 4 s', timeoutMs: 4_000, waitsMs: 3_000 },
  {
    name: 'the third copy is not in sync',
    replicas: ['b1', 'b2', 'b3'],
    inSync: ['b1', 'b2'],
    waitsMs: 15_000,
  },
  { name: 'two copies stay in sync', replicas: ['b1', 'b2', 'b3'], waitsMs: 0 },
  { name: 'its own copy is not in sync', inSync: ['b1'], waitsMs: 0 },
  { name: 'the checking broker shares no shard with it', replicas: ['b2', 'b3'], waitsMs: 0 },
])('a stop is delayed by $waitsMs ms if $name', async ({ waitsMs, timeoutMs, ...scene }) => {
  const l = cluster(scene);
  const outcome = stops(l, 'b2', timeoutMs);
  await l.advance(16_000);
  expect(outcome.value).toBeGreaterThanOrEqual(waitsMs);
  expect(outcome.value).toBeLessThan(waitsMs + 100);
  expect(l.warnings.length > 0).toBe(waitsMs > 0);
});

it('the check is hurried, and the stop goes on as soon as it has ended', async () => {
  const l = cluster({});
  const outcome = stops(l, 'b2');
  await l.advance(5_000);
  expect({ outcome, isHurried: l.term.reports.vitals.isCheckAwaited('b1', l.nowMs) }).toEqual({
    outcome: {},
    isHurried: true,
  });
  l.term.reports.vitals.note(sessionOf('b1'));
  await l.advance(200);
  expect({ isOver: 'value' in outcome, warnings: l.warnings }).toEqual({ isOver: true, warnings: [] });
});

it('checking brokers that are stopped together do not wait for each other', async () => {
  const l = cluster({ checking: ['b1', 'b2'] });
  l.onPropose = (command) => void l.state.broker(command.broker ?? 'b2', { shutdown: 'stopping' });
  const outcomes = [stops(l, 'b1'), stops(l, 'b2')];
  await l.advance(300);
  expect(outcomes.map((each) => 'value' in each)).toEqual([true, true]);
});

it('a broker that waits is named to the operator, and one that dies meanwhile is not heard again', async () => {
  const l = cluster({});
  const request = { ...sessionOf('b2'), step: 'stopping' } as const;
  const outcome = outcomeOf(shutdown(l.term, l.state.view, request));
  await l.advance(500);
  expect(l.term.delayedStops.waiting).toEqual(['b2']);
  l.term.leases.liveness.disconnected('b2', 1, request.session);
  l.term.reports.vitals.note(sessionOf('b1'));
  await l.advance(200);
  expect({ outcome, written: l.commands() }).toMatchObject({
    outcome: { error: { code: 'unavailable' } },
    written: [],
  });
});
