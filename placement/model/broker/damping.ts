import { brokerFields, type Broker } from './broker.ts';
import { lostAtMs } from './eligibility.ts';
import { policyInForce, type Policy } from '../policy.ts';

const MOST_DOUBLINGS = 5;

/** Returns the fields that count a broker's silence since `atMs` (cluster time). In maintenance it is expected. */
export function countDown(broker: Broker, atMs: number, policy: Policy): Pick<Broker, 'downsAtMs'> {
  const { dampWindowMs, dampForMs } = policyInForce(policy);
  if (dampForMs === 0 || broker.maintenance !== undefined) return {};
  // A quiet time may be longer than the window. A broker that fails in it must not start from zero.
  const counts = (ms: number): boolean => broker.damping !== undefined || atMs - ms < dampWindowMs;
  return { downsAtMs: [...(broker.downsAtMs ?? []).filter(counts), atMs].slice(-brokerFields.downsAtMs.max) };
}

/**
 * Returns the damping of a broker that registers at `nowMs` (cluster time), if it returns from one down too many.
 *
 * @param before Its row before the registration.
 */
export function dampingOnReturn(before: Broker, nowMs: number, policy: Policy): Pick<Broker, 'damping'> {
  const { dampAfterDowns, dampForMs } = policyInForce(policy);
  const { downsAtMs = [], downSinceMs } = before;
  const downs = downsAtMs.length;
  if (dampForMs === 0 || downs <= dampAfterDowns || downsAtMs.at(-1) !== downSinceMs) return {};
  // One long absence is not a flap. Damped, the broker would get copies now and others for its leaderships later.
  if (downs === 1 && lostAtMs(before, policy) <= nowMs) return {};
  const quietMs = dampForMs * 2 ** Math.min(downs - dampAfterDowns - 1, MOST_DOUBLINGS);
  return { damping: { untilMs: nowMs + quietMs, reason: '' } };
}
