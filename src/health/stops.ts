import { stopText } from '../../placement/model/index.ts';
import type { Concerns } from '../node/index.ts';
import { firstLines } from '../platform/text/lists.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

const MAX_NAMED = 5;

/**
 * Reports the moves that an operator has stopped. The check fails only if a drain or re-replication waits
 * because of a stop.
 */
export function stopChecks(concerns: Concerns | null): Finding[] {
  const stops = concerns?.stops?.toSorted((a, b) => b.needed - a.needed) ?? [];
  if (stops.length === 0) return [];
  const lines = stops.map((stop) =>
    stop.needed === 0
      ? stopText(stop)
      : `drains or re-replications (${stop.needed}) wait because ${stopText(stop)}`,
  );
  return [
    {
      name: 'stops',
      ok: stops.every(({ needed }) => needed === 0),
      detail: firstLines(lines, MAX_NAMED).join('; '),
      facts: stops.map((stop) => fact('moves_stopped', stop)),
    },
  ];
}
