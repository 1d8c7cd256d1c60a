import { describe, expect, it } from 'vitest';
import type { Message } from '../../../../raft/index.ts';
import { FirstProbe } from '../../../../src/wire/peer/first-probe.ts';

const envelope = { from: 'a', to: 'b', term: 1, commit: 0 };
const probe = (prevIndex: number): Message => ({
  ...envelope,
  type: 'append',
  prevIndex,
  prevTerm: 1,
  entries: [],
});
const HEARTBEAT: Message = { ...envelope, type: 'heartbeat', round: 1 };

function member(isNew = true) {
  const open = new Set<string>();
  return { open, first: new FirstProbe(isNew, (peer) => open.has(peer)) };
}

describe("the leader's first probe", () => {
  it('is kept until the member can reply to its sender, and passed on once', () => {
    const { open, first } = member();
    expect([HEARTBEAT, probe(5), probe(6)].map((message) => first.keeps([message]))).toEqual([
      false,
      true,
      false,
    ]);
    open.add('c');
    expect(first.take()).toBeNull();
    open.add('a');
    expect([first.take(), first.take()]).toEqual([probe(5), null]);
    open.clear();
    expect(first.keeps([probe(7)])).toBe(false);
  });

  it('is dropped if another message reaches Raft before it', () => {
    const { open, first } = member();
    first.keeps([probe(5)]);
    open.add('a');
    expect([first.keeps([probe(6)]), first.take()]).toEqual([false, null]);
    open.clear();
    expect(first.keeps([probe(7)])).toBe(false);
  });

  it('is not kept for a member that has a log, nor without the rest of its frame', () => {
    expect(member(false).first.keeps([probe(5)])).toBe(false);
    expect(member().first.keeps([probe(5), probe(6)])).toBe(false);
  });
});
