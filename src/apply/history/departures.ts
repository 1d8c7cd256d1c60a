import { isServing, type Broker } from '../../../placement/model/index.ts';
import type { Fact } from './fact.ts';

/** Returns the shutdown, eviction or report of a disk in a change of one incarnation, or `null`. */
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
  return before.shutdown === after.shutdown ? null : { event: 'broker_changed', detail: ['notStopped'] };
}
