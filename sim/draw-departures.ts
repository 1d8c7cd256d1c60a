import type { BrokerMaker } from './draw-actions.ts';
import { EARLY_MS, LASTS_MS } from './draw-more-brokers.ts';
import { SimRandom } from './random.ts';

/** The part of the seeds that get one of these kinds of fault. */
const DRAWN_PART = 0.2;

/** Shutdowns, evictions, restart loops, disks that their brokers report, and copies that fall below `minInSync`. */
export const DEPARTURE_MAKERS: Readonly<Record<string, BrokerMaker>> = {
  brokerShutsDown: ({ random, atMs }, brokers) => ({
    type: 'shutDown',
    atMs,
    target: random.pick(brokers),
    timeoutMs: random.pick([0, 20, 20_000, 20_000]),
    isDeaf: random.chance(0.3),
    downMs: random.pick([10, 1_000, 8_000]),
  }),
  brokerEvicted: ({ random, atMs }, brokers) => ({
    type: 'evict',
    atMs,
    target: random.pick(brokers),
    force: random.chance(0.3),
    isDeaf: random.chance(0.5),
    forMs: random.pick([100, 4_000, 12_000]),
  }),
  brokerRestartLoop: ({ random }, brokers) => ({
    type: 'restartLoop',
    atMs: EARLY_MS,
    target: random.pick(brokers),
    everyMs: Math.round(random.between(2_200, 6_000)),
    isClean: random.chance(0.5),
    forMs: LASTS_MS,
  }),
  brokerDiskCrawls: ({ random, atMs }, brokers) => ({
    type: 'slowDisk',
    atMs,
    target: random.pick(brokers),
    syncMaxMs: random.pick([3_000, 15_000]),
    forMs: random.pick([5_000, 15_000]),
  }),
  belowMinInSync: ({ random, atMs }, brokers) => ({
    type: 'refuseCopies',
    atMs,
    target: random.pick(brokers),
    forMs: 15_000,
  }),
};

/** Draws at most one of the kinds, from a random stream of its own. */
export function drawDeparture(seed: number): string[] {
  const random = new SimRandom(seed, 'departures');
  return random.chance(DRAWN_PART) ? [random.pick(Object.keys(DEPARTURE_MAKERS))] : [];
}

/** The `minInSync` of all resources in a run with these kinds of fault. */
export function minInSyncOf({ faults }: { readonly faults: readonly string[] }): number {
  return faults.includes('belowMinInSync') ? 2 : 1;
}
