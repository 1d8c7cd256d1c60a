import { expect, test } from 'vitest';
import { encodeConfiguration, type Entry } from '../../../raft/index.ts';
import { LeaderRequests } from '../../../raft/node/requests.ts';
import { FIVE, THREE } from '../support/one-core.ts';
import { flush, outcomeOf } from '../support/outcome.ts';

test('a transfer replaced by another one rejects, even if the leadership was lost and won in between', async () => {
  const requests = new LeaderRequests();
  const first = requests.addTransfer('n2', 1_000);
  requests.observe({ leaderId: null, leads: false, transferringTo: null });
  const second = requests.addTransfer('n3', 2_000);
  await expect(first).rejects.toMatchObject({ code: 'outcomeUnknown' });
  requests.observe({ leaderId: 'n3', leads: false, transferringTo: null });
  await second;
});

test('a membership change that has expired no longer wakes the node', async () => {
  const requests = new LeaderRequests();
  const change = requests.addChange({ index: 5, term: 1 }, 1_000);
  expect(requests.nextDeadlineMs).toBe(1_000);
  expect(requests.expire(1_000)).toBe(false);
  await expect(change).rejects.toMatchObject({ code: 'deadlineExceeded' });
  expect(requests.nextDeadlineMs).toBe(Infinity);
});

const configEntry = (index: number, term: number, configuration = FIVE): Entry => ({
  index,
  term,
  kind: 'config',
  data: encodeConfiguration(configuration),
});

test('a membership change resolves with the first configuration from its entry on that is not joint', async () => {
  const requests = new LeaderRequests();
  const change = outcomeOf(requests.addChange({ index: 5, term: 2 }, 1_000));
  requests.applied(configEntry(4, 1, THREE));
  requests.applied(configEntry(5, 2, { ...FIVE, outgoing: THREE.voters }));
  requests.applied({ index: 6, term: 3, kind: 'noop', data: new Uint8Array() });
  requests.applied(configEntry(7, 3));
  await flush();
  expect([change.now, requests.nextDeadlineMs]).toEqual([FIVE, Infinity]);
});

test('a membership change rejects if another change takes its place, or another entry its index', async () => {
  const requests = new LeaderRequests();
  const changes = [1, 2].map((term) => outcomeOf(requests.addChange({ index: 5, term }, 1_000)));
  requests.applied(configEntry(5, 3));
  await flush();
  expect([changes.map(({ now }) => now), requests.nextDeadlineMs]).toEqual([
    ['outcomeUnknown', 'notCommitted'],
    Infinity,
  ]);
});

test.each<[string, (requests: LeaderRequests) => unknown, unknown]>([
  [
    'succeeded',
    (requests) => requests.observe({ leaderId: 'n2', leads: false, transferringTo: null }),
    undefined,
  ],
  [
    'was given up',
    (requests) => requests.observe({ leaderId: 'n1', leads: true, transferringTo: null }),
    'refused',
  ],
  ['has expired', (requests) => expect(requests.expire(1_000)).toBe(true), 'deadlineExceeded'],
])('a transfer that %s neither wakes the node nor aborts a later one', async (_, end, outcome) => {
  const requests = new LeaderRequests();
  const transfer = outcomeOf(requests.addTransfer('n2', 1_000));
  requests.observe({ leaderId: 'n1', leads: true, transferringTo: 'n2' });
  expect([requests.expire(999), requests.nextDeadlineMs]).toEqual([false, 1_000]);
  end(requests);
  await flush();
  expect([transfer.now, requests.nextDeadlineMs, requests.expire(2_000)]).toEqual([outcome, Infinity, false]);
});
