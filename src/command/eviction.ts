import { admittedFromMs, type Broker } from '../../placement/model/index.ts';

/** Returns why an evicted broker may not register at this cluster time (ms), or null if it may. */
export function evictionProblem(
  broker: Broker | undefined,
  nowMs: number,
): { readonly code: 'evicted'; readonly message: string } | null {
  if (broker === undefined || admittedFromMs(broker) <= nowMs) return null;
  const wait = `as unresponsive: wait ${Math.ceil((admittedFromMs(broker) - nowMs) / 1_000)} s, or`;
  const message = `broker ${broker.id} was evicted ${broker.evicted === 'operator' ? 'by an operator:' : wait} run evenkeel broker readmit ${broker.id}`;
  return { code: 'evicted', message };
}
