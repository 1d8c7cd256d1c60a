import type { Stop } from '../../../placement/model/index.ts';
import { causesPhrase, type Fact, type Written, ending, lasting } from './fact.ts';

/** Records the pauses and cancellations that began or ended. Any command may end some. */
export function* stopChanges({ changes, state }: Written): Iterable<Fact> {
  for (const change of changes) {
    if (change.kind !== 'stops') continue;
    const { stops, previous = [], because = [] } = change;
    const before = new Set(previous);
    const after = new Set(stops);
    const begun = stops.filter((stop) => !before.has(stop));
    // The cancellation of a single shard is already recorded as `move_cancelled`.
    for (const stop of begun) if (stop.scope !== 'shard') yield beginOf(stop, state.timeMs);
    // If a stop has begun, the ones that disappear were prolonged or replaced by it, so their end is not
    // recorded.
    if (begun.length > 0) continue;
    for (const stop of previous)
      if (!after.has(stop)) yield { ...endOf(stop, state.timeMs), because: causesPhrase(because) };
  }
}

function beginOf(stop: Stop, nowMs: number): Fact {
  const { untilMs, reason } = stop;
  if (untilMs === null) return { ...subjectOf(stop), event: 'cancellation_began' };
  return { ...subjectOf(stop), event: 'pause_began', ...lasting({ untilMs, reason }, nowMs) };
}

function endOf(stop: Stop, nowMs: number): Fact {
  const event = stop.kind === 'paused' ? 'pause_ended' : 'cancellation_ended';
  return { ...subjectOf(stop), event, ...ending(stop, nowMs) };
}

function subjectOf({ scope, name }: Stop): Partial<Fact> {
  if (scope === 'all') return {};
  return scope === 'broker' ? { brokers: [name] } : { [scope]: name };
}
