import { expect, it } from 'vitest';
import { StateListeners } from '../../../raft/node/listeners.ts';
import type { RaftState } from '../../../raft/status.ts';

const follower: RaftState = { role: 'follower', term: 1, leaderId: 'n2', noopApplied: false };
const elected: RaftState = { role: 'leader', term: 2, leaderId: 'n1', noopApplied: false };
const ready: RaftState = { ...elected, noopApplied: true };

it("a listener is called with the member's present state, then once for each change until it unsubscribes", () => {
  const listeners = new StateListeners(follower);
  const heard: RaftState[] = [];
  const late: RaftState[] = [];
  const unsubscribe = listeners.add((state) => heard.push(state));
  listeners.observe({ ...follower });
  listeners.observe(elected);
  listeners.add((state) => late.push(state));
  listeners.observe({ ...elected });
  listeners.observe(ready);
  unsubscribe();
  listeners.observe(follower);
  expect(heard).toEqual([follower, elected, ready]);
  expect(late).toEqual([elected, ready, follower]);
});

it.each<Partial<RaftState>>([{ role: 'preCandidate' }, { term: 2 }, { leaderId: null }])(
  'a listener hears of a change of only %j',
  (change) => {
    const listeners = new StateListeners(follower);
    const heard: RaftState[] = [];
    listeners.add((state) => heard.push(state));
    listeners.observe({ ...follower, ...change });
    expect(heard).toHaveLength(2);
  },
);
