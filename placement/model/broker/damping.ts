// Damping keeps leaderships away from a broker that goes down often. This code runs while log entries are
// applied, so its numbers and texts are part of the stored format, and must not change. A new command that
// needs another duration carries that duration itself.
import { brokerFields, type Broker } from './broker.ts';
import { lostAtMs } from './eligibility.ts';
import { policyInForce, type Policy } from '../policy.ts';

const MOST_DOUBLINGS = 5;
/** How long a worker must stay up after one crash before it gets shards that other workers can take, ms. */
const PROBATION_MS = 10_000;

/** The text that `damping.reason` stores for each cause. */
export const DAMPING_REASONS = {
  /** The broker has crashed, or has gone down too often. */
  downs: '',
  /** The worker's handlers fail, or it cannot load keys. */
  failures: 'its handlers failed',
  /** The worker is a spare (`service/spare.ts`): first it is emptied, and then it tries its shard. */
  emptying: 'it makes room to try a parked shard',
  trying: 'it tries a parked shard',
  /** The worker's release fails its requests. The damping is also the record of that halt. */
  halt: 'the rollout of its release is halted',
  haltByKeys: 'its release cannot load or save keys',
} as const;

export type DampingCause = keyof typeof DAMPING_REASONS;

const CAUSES = Object.keys(DAMPING_REASONS) as DampingCause[];

/** Returns why a broker is damped; `undefined` if it is not, or if a cluster file has given another reason. */
export function dampingCause({ damping }: Broker): DampingCause | undefined {
  return damping && CAUSES.find((cause) => DAMPING_REASONS[cause] === damping.reason);
}

type Damping = Pick<Broker, 'damping' | 'downsAtMs'>;

/**
 * Returns the broker's `downsAtMs` after it has fallen silent at `atMs` (cluster time). A silence during
 * maintenance is expected, and does not count.
 */
export function countDown(broker: Broker, atMs: number, policy: Policy): Pick<Broker, 'downsAtMs'> {
  const { dampWindowMs, dampForMs } = policyInForce(policy);
  if (dampForMs === 0 || broker.maintenance !== undefined) return {};
  // Damping may last longer than the window. While a broker is damped its old downs keep counting, so that a
  // new failure does not start from zero.
  const counts = (ms: number): boolean => broker.damping !== undefined || atMs - ms < dampWindowMs;
  return { downsAtMs: [...(broker.downsAtMs ?? []).filter(counts), atMs].slice(-brokerFields.downsAtMs.max) };
}

/**
 * Returns the damping of a broker that registers again at `nowMs` (cluster time). The result is empty unless
 * the broker has gone down too often.
 *
 * @param before The broker's row before the registration.
 */
export function dampingOnReturn(before: Broker, nowMs: number, policy: Policy): Pick<Broker, 'damping'> {
  const { dampAfterDowns, dampForMs } = policyInForce(policy);
  const { downsAtMs = [], downSinceMs } = before;
  const downs = downsAtMs.length;
  if (dampForMs === 0 || downs <= dampAfterDowns || downsAtMs.at(-1) !== downSinceMs) return {};
  // One long absence is not flapping. If the broker were damped, it would get copies now, and other copies
  // for its leaderships later.
  if (downs === 1 && lostAtMs(before, policy) <= nowMs) return {};
  return dampingAfterDowns(downs, nowMs, policy);
}

/**
 * Returns the downs and the damping of an unreachable broker that is reached again at `nowMs` (cluster time). Its
 * absence has cost its shards as much as a crash, so it counts as a down.
 */
export function dampingOnReach(broker: Broker, nowMs: number, policy: Policy): Damping {
  const counted = countDown(broker, nowMs, policy);
  const downs = counted.downsAtMs?.length ?? 0;
  const isTooOften = downs > policyInForce(policy).dampAfterDowns;
  return { ...counted, ...(isTooOften && dampingAfterDowns(downs, nowMs, policy)) };
}

function dampingAfterDowns(downs: number, nowMs: number, policy: Policy): Pick<Broker, 'damping'> {
  const { dampAfterDowns, dampForMs } = policyInForce(policy);
  const quietMs = dampForMs * 2 ** Math.min(downs - dampAfterDowns - 1, MOST_DOUBLINGS);
  return { damping: { untilMs: nowMs + quietMs, reason: DAMPING_REASONS.downs } };
}

/**
 * Returns the damping of a worker that registers at `nowMs` (cluster time) in place of a crashed worker. Each
 * further crash doubles the duration, up to `dampForMs`. A process that never stays up that long therefore
 * gets no shard.
 */
export function dampingAfterCrash(crashed: Broker, nowMs: number, policy: Policy): Damping {
  const isCounted = crashed.downSinceMs !== null && crashed.downsAtMs?.at(-1) === crashed.downSinceMs;
  const { downsAtMs } = isCounted ? crashed : countDown(crashed, nowMs, policy);
  if (downsAtMs === undefined) return {};
  const quietMs = Math.min(PROBATION_MS * 2 ** (downsAtMs.length - 1), policyInForce(policy).dampForMs);
  return { downsAtMs, damping: { untilMs: nowMs + quietMs, reason: DAMPING_REASONS.downs } };
}

/**
 * Returns the damping of a worker on which a shard fails at `nowMs` (cluster time). Each further failure
 * doubles the duration.
 */
export function dampingAfterFailure(
  worker: Broker,
  nowMs: number,
  policy: Policy,
  mostMs = Infinity,
): Damping {
  const { downsAtMs } = hasFailingHandlers(worker) ? {} : countDown(worker, nowMs, policy);
  if (downsAtMs === undefined) return {};
  const quietMs = policyInForce(policy).dampForMs * 2 ** Math.min(downsAtMs.length - 1, MOST_DOUBLINGS);
  return {
    downsAtMs,
    damping: { untilMs: nowMs + Math.min(quietMs, mostMs), reason: DAMPING_REASONS.failures },
  };
}

/** Whether the worker is damped because shards have failed on it. */
export function hasFailingHandlers(worker: Broker): boolean {
  return dampingCause(worker) === 'failures';
}
