import { describe, expect, it } from 'vitest';
import type { Message } from '../../../raft/index.ts';
import { AppendChecks } from '../../../sim/checks/appends.ts';

const append = (prevIndex: number, entries: number): Message => ({
  type: 'append',
  from: 'n1',
  to: 'n2',
  term: 3,
  prevIndex,
  prevTerm: 2,
  commit: 0,
  entries: Array.from({ length: entries }, (_, i) => ({
    index: prevIndex + 1 + i,
    term: 3,
    kind: 'noop' as const,
    data: new Uint8Array(),
  })),
});

describe('AppendChecks', () => {
  it('the same entries sent over and over', () => {
    const checks = new AppendChecks(() => true);
    for (let i = 0; i < 8; i++) checks.sent('n1', [append(4, 2)], i);
    expect(() => checks.sent('n1', [append(4, 2)], 9)).toThrow(
      'bound: n1 sends n2 the entries after 4 9 times in 1000 ms',
    );
  });

  it('bears probes without entries, other entries, and repetition over a longer time', () => {
    const checks = new AppendChecks(() => true);
    for (let i = 0; i < 50; i++) checks.sent('n1', [append(4, 0), append(i, 1)], i);
    for (let i = 0; i < 50; i++) checks.sent('n1', [append(4, 1)], i * 200);
  });

  it('bears more repetitions on a link that reorders frames, but not endless ones', () => {
    const checks = new AppendChecks(() => false);
    for (let i = 0; i < 32; i++) checks.sent('n1', [append(4, 2)], i);
    expect(() => checks.sent('n1', [append(4, 2)], 33)).toThrow('33 times');
  });
});
