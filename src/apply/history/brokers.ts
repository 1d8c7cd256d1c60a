import { isServing, MODES, overridableFields, type Broker } from '../../../placement/model/index.ts';
import type { BrokerRow } from '../../state/index.ts';
import { differences } from './differences.ts';
import { type Fact, ending, lasting } from './fact.ts';

/**
 * A broker's row in a live or a simulated cluster. A simulated broker has no store, and always returns with
 * its data.
 */
type Row = Broker & Partial<Pick<BrokerRow, 'imported' | 'storeId'>>;

const ofSettings = differences(overridableFields);

/** Yields the history's facts about one change of a broker's row. `nowMs` is the cluster time. */
export function* brokerFacts(before: Row | undefined, after: Row, nowMs: number): Iterable<Fact> {
  if (before === undefined) {
    yield { event: 'broker_joined', detail: ['fields', ...ofSettings(before, after)] };
    return;
  }
  yield* processFacts(before, after, nowMs);
  if (before.drain !== after.drain) yield { event: after.drain ? 'broker_drained' : 'broker_undrained' };
  for (const mode of MODES) {
    const was = before[mode];
    const is = after[mode];
    const downs = mode === 'damping' && { because: ['downs', after.downsAtMs?.length ?? 0] as const };
    if (is !== undefined && is.untilMs !== was?.untilMs)
      yield { event: `${mode}_began`, ...lasting(is, nowMs), ...downs };
    if (is === undefined && was !== undefined) yield { event: `${mode}_ended`, ...ending(was, nowMs) };
  }
  const fields = ofSettings(before, after);
  if (overridden(before) !== overridden(after)) fields.push('overrides', '', overridden(after));
  if (fields.length > 0) yield { event: 'broker_changed', detail: ['fields', ...fields] };
}

function* processFacts(before: Row, after: Row, nowMs: number): Iterable<Fact> {
  const detail = ['incarnation', after.incarnation] as const;
  const departure = departureFact(before, after);
  if (before.incarnation !== after.incarnation) {
    const hasCopies = before.storeId === null ? before.imported : after.storeId === before.storeId;
    yield {
      event: 'broker_registered',
      detail: hasCopies ? detail : ['emptyIncarnation', after.incarnation],
    };
  } else if (departure !== null) {
    yield departure;
  } else if (before.lifecycle !== after.lifecycle && !isServing(after)) {
    const because = ['silent', nowMs - (after.downSinceMs ?? nowMs)] as const;
    yield after.lifecycle === 'down'
      ? { event: 'broker_down', detail, because }
      : { event: 'broker_left', detail };
  } else if (isServing(after) && !isServing(before)) {
    yield { event: 'broker_registered', detail };
  }
}

function overridden({ registered = {} }: Row): string {
  return (
    Object.keys(overridableFields)
      .filter((key) => key in registered)
      .join(' ') || 'null'
  );
}

/**
 * Returns the fact for a shutdown, an eviction or a change of disk health within one incarnation, or `null`.
 */
export function departureFact(before: Broker, after: Broker): Fact | null {
  const detail = ['incarnation', after.incarnation] as const;
  if (before.evicted !== after.evicted) {
    if (after.evicted === undefined) return { event: 'broker_readmitted' };
    const because = ['unresponsive'] as const;
    return { event: 'broker_evicted', detail, ...(after.evicted === 'unresponsive' && { because }) };
  }
  if (before.shutdown !== after.shutdown && after.shutdown && after.lifecycle !== 'left')
    return { event: `broker_${after.shutdown}`, detail };
  if (!isServing(after)) return null;
  if (before.disk !== after.disk)
    return { event: 'broker_changed', detail: ['fields', 'disk', before.disk ?? 'ok', after.disk ?? 'ok'] };
  if (before.unreachable !== after.unreachable) {
    const [was, is] = [before, after].map(({ unreachable = false }) => String(unreachable)) as [
      string,
      string,
    ];
    return { event: 'broker_changed', detail: ['fields', 'unreachable', was, is] };
  }
  return before.shutdown === after.shutdown ? null : { event: 'broker_changed', detail: ['notStopped'] };
}
