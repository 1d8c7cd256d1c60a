import { expect, it } from 'vitest';
import { EvenkeelError } from '../../../src/errors.ts';
import { LeaderCalls } from '../../../src/node/leader-calls.ts';
import { sleep, within } from '../../../src/platform/waits.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

/** Returns how a call of 8 s ends, and how often the leader has begun it. */
async function outcomeOver(loses: (method: string) => boolean) {
  const clock = new VirtualClock();
  const services = new Map();
  const node = { clock, leadership: () => ({ leaderId: 'n1', term: 1 }), onLeadership: () => () => {} };
  const late = () => Promise.reject(new EvenkeelError('deadline_exceeded', 'no answer'));
  const peers = {
    applicants: [],
    serve: (method: string, service: unknown) => void services.getOrInsert(method, service),
    call: (_: string, method: string, params: Uint8Array, deadlineMs: number) =>
      within(
        clock,
        deadlineMs,
        loses(method) ? new Promise(() => {}) : services.get(method)(params, {}),
        late,
      ),
  } as never;
  let runs = 0;
  new LeaderCalls(peers, node).serve(
    'slow',
    () => (runs++, sleep(clock, 8_000).then(() => Uint8Array.of(1))),
  );
  const outcome = new LeaderCalls(peers, node).call('n1', 'slow', Uint8Array.of(7), 10_000).then(
    () => 'answered',
    ({ data }) => `${data.reason} after ${Math.round((clock.now() - beganAtMs) / 1_000)} s`,
  );
  const beganAtMs = clock.now();
  await clock.advance(11_000);
  return [await outcome, runs];
}

it('a slow leader is waited for', async () =>
  expect(await outcomeOver(() => false)).toEqual(['answered', 1]));

it('a call that has not arrived is given up', async () =>
  expect(await outcomeOver((method) => method === 'slow')).toEqual(['bad_link after 2 s', 0]));

it('so is one whose connection is held up', async () =>
  expect(await outcomeOver(() => true)).toEqual(['bad_link after 4 s', 0]));
