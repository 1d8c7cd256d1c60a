import type { ClockStatus } from '../node/index.ts';
import { durationText } from '../views/duration.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/** Returns a check that fails while the wall clock of a member differs from those of the others. */
export function clockChecks({ wrong, offsetsMs, isConfirmed }: ClockStatus, self: string): Finding[] {
  if (wrong.length === 0) return [];
  const found = wrong.map((member) => ({ member, offsetMs: offsetsMs.get(member) ?? 0 }));
  const lines = found
    .filter(({ offsetMs }) => offsetMs !== 0)
    .map(({ member, offsetMs }) => {
      const side = offsetMs > 0 ? 'ahead of' : 'behind';
      const by = durationText(Math.round(Math.abs(offsetMs) / 1_000) * 1_000);
      return `the clock of ${member} is ${by} ${side} ${isConfirmed ? 'the others' : self}`;
    });
  const effect = isConfirmed
    ? 'the nodes go by the time of the majority'
    : 'no majority agrees, so epochs, tokens and backups may get a wrong time';
  const detail = `${lines.join(', ')}; ${effect}; synchronise the clocks, for example with NTP`;
  return [{ name: 'clocks', ok: false, detail, facts: found.map((each) => fact('clock_differs', each)) }];
}
