import { hasWorkerLabel, isServing } from '../../../placement/model/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';
import type { StateView } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';
import { isLarge, type Failover } from './failover.ts';
import type { UnservedShards } from './unserved-shards.ts';

/** The longest that a pass waits, ms. */
const MOST_MS = 30_000;
/** Shards that wait for longer than this without any change are stuck, and may need the layout, ms. */
const STILL_MS = 1_000;
/** Fewer shards than this open all the time, as moves end. */
const MANY_SHARDS = 100;
const LOOK_EVERY_MS = 50;

interface Parts {
  readonly state: StateView;
  readonly clock: Clock;
  readonly liveness: Liveness;
  readonly unserved: UnservedShards;
  readonly failover: Failover;
  readonly isOver: () => boolean;
}

/**
 * Holds the next pass of a large cluster back while many durable shards are being served again, or while a broker is unheard and
 * may be about to fail. Its layout would take half of the CPU, and be outdated when it ends.
 *
 * @returns `null` if there is nothing to wait for
 */
export function serveFirst(parts: Parts): Promise<void> | null {
  return isLarge(parts.state) && isRecovering(parts) ? untilServed(parts) : null;
}

async function untilServed(parts: Parts): Promise<void> {
  const { clock, failover, isOver } = parts;
  const endMs = clock.now() + MOST_MS;
  do {
    await failover.tick(new Map());
    await sleep(clock, LOOK_EVERY_MS);
  } while (!isOver() && clock.now() < endMs && isRecovering(parts));
}

function isRecovering({ state, liveness, unserved }: Parts): boolean {
  const brokers = [...state.brokers.values()].filter(
    ({ id, labels }) => state.copies.has(id) && !hasWorkerLabel(labels),
  );
  if (liveness.unheard(brokers).length > 0) return true;
  if (unserved.needsScan && !brokers.every(isServing)) return true;
  const { shards, stillForMs } = unserved.recovery;
  return shards >= MANY_SHARDS && stillForMs < STILL_MS;
}
