import { expect, it } from 'vitest';
import {
  AUDITED_FAILURES,
  FailedLogins,
  FAILURE_WINDOW_MS,
  MAX_ADDRESSES,
  MAX_DELAYED,
} from '../../../src/access/failed-logins.ts';
import { Guard, OPEN_ACCESS } from '../../../src/access/index.ts';
import { createSystemClock, createSystemRandom } from '../../../src/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import { HarnessNode } from '../../support/fakes/admin-node.ts';

/** A clock that stands still, notes each delay and ends it at once. */
function hurried() {
  const clock = {
    ...createSystemClock(),
    nowMs: 0,
    delays: [] as number[],
    now: () => clock.nowMs,
    setTimeout(callback: () => void, delayMs: number) {
      clock.delays.push(delayMs);
      queueMicrotask(callback);
      return {};
    },
  };
  return clock;
}

it('failed logins of an address wait longer and longer, and are logged in part; valid ones never wait', async () => {
  const clock = hurried();
  const guard = new Guard({
    config: { ...OPEN_ACCESS, mode: 'require' },
    node: new HarnessNode(),
    clock,
    random: createSystemRandom(),
    logger: SILENT_LOGGER,
  });
  const fail = async (address: string): Promise<void> =>
    (await guard.login({ address, token: 'wrong', certified: null }, () => {})).close();
  for (let n = 0; n < 300; n++) await fail('a');
  expect(clock.delays).toHaveLength(295);
  expect(clock.delays.splice(0).slice(0, 7)).toEqual([50, 100, 200, 400, 800, 1_000, 1_000]);
  const lines = guard.audit.tail({ after: 0, limit: 1_000 });
  expect([lines.length, JSON.parse(lines.at(-1)!)]).toMatchObject([
    AUDITED_FAILURES.perAddress,
    { address: 'a', failures: 20 },
  ]);
  expect(guard.counts.denied.get('unauthenticated')).toBe(300);
  const certified = { name: 'cert:view/ann', role: 'view', expiresAtMs: null, tokenId: null } as const;
  expect((await guard.login({ address: 'a', token: null, certified }, () => {})).principal).toBe(certified);
  await fail('b');
  clock.nowMs += FAILURE_WINDOW_MS;
  await fail('a');
  expect(clock.delays).toEqual([]);
});

it('failed logins take bounded memory, however many addresses fail', async () => {
  const clock = hurried();
  const failed = new FailedLogins(clock);
  const counts = await Promise.all(
    Array.from({ length: MAX_ADDRESSES + 2_000 }, (_, n) => failed.add(`a${n}`)),
  );
  expect(counts.filter(({ isAudited }) => isAudited)).toHaveLength(AUDITED_FAILURES.perNode);
  expect([counts.at(-1)?.failures, clock.delays.length]).toEqual([2_000, MAX_DELAYED]);
});
