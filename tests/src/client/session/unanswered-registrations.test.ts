import { expect, it } from 'vitest';
import { UnansweredRegistrations } from '../../../../src/client/session/unanswered-registrations.ts';

const clock = { ms: 1_000, now: () => clock.ms };

it('each registration without an answer explains one newer incarnation, for a minute', () => {
  const registrations = new UnansweredRegistrations(clock);
  expect(registrations.explainOne()).toBe(false);
  registrations.answered(registrations.sent());
  expect(registrations.explainOne()).toBe(false);

  registrations.sent();
  clock.ms += 1;
  registrations.sent();
  expect([1, 2, 3].map(() => registrations.explainOne())).toEqual([true, true, false]);

  registrations.sent();
  clock.ms += 60_000;
  registrations.sent();
  clock.ms += 1;
  expect([1, 2].map(() => registrations.explainOne())).toEqual([true, false]);
});

it('a registration without an answer still counts after exactly a minute, and after another was answered', () => {
  const registrations = new UnansweredRegistrations(clock);
  registrations.sent();
  clock.ms += 60_000;
  registrations.answered(registrations.sent());
  expect([1, 2].map(() => registrations.explainOne())).toEqual([true, false]);
});
