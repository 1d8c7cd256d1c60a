import { describe, expect, test } from 'vitest';
import { checkedLimits, RaftError, type Entry } from '../../../raft/index.ts';
import { PendingProposals } from '../../../raft/node/proposals.ts';
import { CountedDeadlines, LOOKS } from '../support/counted-deadline.ts';

const at = (index: number, term: number): Entry => ({
  index,
  term,
  kind: 'command',
  data: new Uint8Array(1),
});

function placed(pending: PendingProposals, index: number, term: number, deadlineMs = 100): Promise<unknown> {
  const answer = pending.add(new Uint8Array(10), deadlineMs).then(
    (applied) => applied.result,
    (error: RaftError) => error.code,
  );
  pending.place(term, () => index);
  return answer;
}

describe('pending proposals', () => {
  test('a proposal resolves once exactly its (index, term) is applied', async () => {
    const pending = new PendingProposals(checkedLimits());
    const answer = placed(pending, 9, 2);
    pending.applied(at(8, 2), 'other');
    pending.applied(at(9, 2), 'own');
    expect(await answer).toBe('own');
    expect(pending.size).toBe(0);
  });

  test('a proposal rejects with notCommitted if another entry is applied at its index', async () => {
    const pending = new PendingProposals(checkedLimits());
    const answer = placed(pending, 9, 2);
    pending.applied(at(9, 3), 'other');
    expect(await answer).toBe('notCommitted');
  });

  test('a proposal rejects with outcomeUnknown if another entry is only appended at its index', async () => {
    const pending = new PendingProposals(checkedLimits());
    const older = placed(pending, 9, 2);
    const newer = placed(pending, 9, 4);
    expect(await older).toBe('outcomeUnknown');
    pending.applied(at(9, 4), 'newer');
    expect(await newer).toBe('newer');
  });

  test('the error is created only if a proposal waits to be refused', async () => {
    const pending = new PendingProposals(checkedLimits());
    let made = 0;
    const refuse = (): void =>
      pending.refuseInbox(() => {
        made += 1;
        return new RaftError('notLeader', 'n2 is the leader', 'n2');
      });
    refuse();
    expect(made).toBe(0);
    const waiting = [1, 2].map(() => pending.add(new Uint8Array(0), 100));
    refuse();
    expect(made).toBe(1);
    for (const each of waiting) await expect(each).rejects.toMatchObject({ code: 'notLeader' });
    expect(pending.size).toBe(0);
  });

  test('a proposal rejects with outcomeUnknown if a snapshot covers its index', async () => {
    const pending = new PendingProposals(checkedLimits());
    const [passed, after] = [placed(pending, 9, 2), placed(pending, 10, 2)];
    pending.skippedTo(9);
    expect(await passed).toBe('outcomeUnknown');
    pending.applied(at(10, 2), 'after');
    expect(await after).toBe('after');
  });

  test('proposals expire both in the log and before it, and the counted bytes follow', async () => {
    const pending = new PendingProposals(checkedLimits());
    const inLog = placed(pending, 9, 2, 50);
    const waiting = pending.add(new Uint8Array(10), 60).catch((error: RaftError) => error.code);
    expect(pending.nextDeadlineMs).toBe(50);
    pending.expire(49);
    expect(pending.size).toBe(2);
    pending.expire(50);
    expect(await inLog).toBe('deadlineExceeded');
    expect(pending).toMatchObject({ size: 1, nextDeadlineMs: 60, inboxBytes: 10 });
    pending.expire(60);
    expect(await waiting).toBe('deadlineExceeded');
    expect(pending).toMatchObject({ size: 0, nextDeadlineMs: Infinity, inboxBytes: 0 });
  });

  test.each(['in the log', 'not in it yet'])('expiring 10 of 10,000 that are %s looks at few', (where) => {
    const counted = new CountedDeadlines();
    const pending = new PendingProposals(checkedLimits());
    for (let at = 0; at < 10_000; at++) {
      const deadlineMs = counted.at(at < 10 ? 1 : 1_000 + at);
      pending.add(new Uint8Array(1), deadlineMs).catch(() => undefined);
    }
    if (where === 'in the log') pending.place(2, () => 5);
    expect(counted.during(() => pending.expire(1))).toBeLessThan(10 * LOOKS);
    expect(pending.size).toBe(9_990);
    expect(pending.inboxBytes).toBe(where === 'in the log' ? 0 : 9_990);
    expect(counted.during(() => pending.expire(1_009))).toBeLessThan(5);
  });
});

test.each<[string, (pending: PendingProposals) => void]>([
  ['applied', (pending) => (pending.place(2, () => 9), pending.applied(at(9, 2), null))],
  ['refused', (pending) => pending.refuseInbox(() => new RaftError('notLeader', 'no leader is known'))],
])('a proposal that was %s leaves neither its bytes nor its deadline behind', (_, end) => {
  const pending = new PendingProposals(checkedLimits());
  pending.add(new Uint8Array(10), 100).catch(() => undefined);
  end(pending);
  expect(pending).toMatchObject({ size: 0, inboxBytes: 0, nextDeadlineMs: Infinity });
});
