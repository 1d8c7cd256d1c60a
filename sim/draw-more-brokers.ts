import type { BrokerMaker } from './draw-actions.ts';
import { SimRandom } from './random.ts';

/** A day and a month. */
const FAR_MS = [86_400_000, 30 * 86_400_000];
/** A broker that is silent for this long is certainly declared down. */
const COUNTED_OUT_MS = 9_000;
/** These faults come once and early, and last longer than a shard may be without service. */
export const LASTING: readonly string[] = [
  'brokerNeverReached',
  'brokerReportsLost',
  'brokerMutedInHandOver',
  'brokerRestartLoop',
];
export const EARLY_MS = 5_000;
export const LASTS_MS = 45_000;
export const LASTING_END_MS = 60_000;
/** Imports come late, because records acknowledged before an import are not checked. */
const IMPORTS_FROM_MS = 30_000;

/** The part of seeds that have one of these kinds. */
const MORE_PART = 0.6;

/** Draws at most one kind, from its own random stream, so the rest of the plan does not depend on it. */
export function drawOneMore(seed: number): string[] {
  const random = new SimRandom(seed, 'one more');
  return random.chance(MORE_PART) ? [random.pick(Object.keys(MORE_MAKERS))] : [];
}

/** Faults of brokers' disks and connections, and what operators do meanwhile. */
export const MORE_MAKERS: Readonly<Record<string, BrokerMaker>> = {
  brokerDiskFails: ({ random, atMs }, brokers) => ({
    type: 'failDisk',
    atMs,
    target: random.pick(brokers),
    full: false,
    downMs: 0,
  }),
  brokerDiskFull: ({ random, atMs }, brokers) => ({
    type: 'failDisk',
    atMs,
    target: random.pick(brokers),
    full: true,
    downMs: Math.round(random.between(20, 2_000)),
  }),
  brokerRestored: ({ random, atMs }, brokers) => ({
    type: 'restore',
    atMs,
    target: random.pick(brokers),
    afterMs: Math.round(random.between(500, 6_000)),
    powerCut: random.chance(0.5),
    downMs: random.pick([10, 10, 1_000, 9_000]),
  }),
  brokerClones: ({ random, atMs }, brokers) => ({
    type: 'clones',
    atMs,
    target: random.pick(brokers),
    turns: 2 + random.below(3),
    turnMs: Math.round(random.between(2_000, 6_000)),
    downMs: random.pick([10, 500]),
  }),
  brokerTailLost: ({ random, atMs }, brokers) => ({
    type: 'loseTail',
    atMs,
    target: random.pick(brokers),
    writes: 1 + random.below(8),
    downMs: random.pick([10, 10, 1_000, 9_000]),
  }),
  brokerBitFlipped: ({ random, atMs }, brokers) => ({
    type: 'flipBit',
    atMs,
    target: random.pick(brokers),
    downMs: random.pick([10, 1_000]),
  }),
  brokerSlowReads: ({ random, atMs }, brokers) => ({
    type: 'slowReads',
    atMs,
    target: random.pick(brokers),
    readMaxMs: random.pick([50, 500, 1_000]),
    stallMs: random.pick([0, 5_000, 8_000]),
    forMs: Math.round(random.between(500, 8_000)),
  }),
  /** Cuts two brokers off from each other. The nodes reach both. */
  brokerPairCut: ({ random, atMs }, brokers) => {
    const [from = '', to = ''] = random.shuffle(brokers);
    const isBoth = random.chance(0.6);
    return {
      type: 'cut',
      atMs,
      pairs: isBoth
        ? [
            [from, to],
            [to, from],
          ]
        : [[from, to]],
      forMs: random.pick([15_000, 45_000]),
    };
  },
  brokerCopiesRefused: ({ random, atMs }, brokers) => ({
    type: 'refuseCopies',
    atMs,
    target: random.pick(brokers),
    forMs: random.pick([5_000, 45_000]),
  }),
  brokerMute: ({ random, atMs }, brokers) => ({
    type: 'mute',
    atMs,
    target: random.pick(brokers),
    forMs: random.pick([4_000, 15_000, 45_000]),
    kill: random.chance(0.5),
  }),
  brokerAnswersLost: ({ random, atMs }, brokers) => ({
    type: 'loseAnswers',
    atMs,
    target: random.pick(brokers),
    reports: 1 + random.below(3),
    deafMs: random.pick([50, 300, 1_500]),
  }),
  brokerAnswersLate: ({ random, atMs }, brokers) => ({
    type: 'lateAnswers',
    atMs,
    target: random.pick(brokers),
    delayMs: Math.round(random.between(2_600, 3_800)),
    forMs: 12_000,
  }),
  brokersReturn: ({ random, atMs }, brokers) => ({
    type: 'otherBrokersReturn',
    atMs,
    target: random.pick(brokers),
    downMs: COUNTED_OUT_MS,
  }),
  brokerHeardLate: ({ random, atMs }, brokers) => ({
    type: 'heardLate',
    atMs,
    target: random.pick(brokers),
    silentMs: Math.round(random.between(6_450, 6_600)),
    forMs: COUNTED_OUT_MS,
  }),
  brokerOverload: ({ random, atMs }, brokers) => ({
    type: 'overload',
    atMs,
    target: random.pick(brokers),
    silentMs: Math.round(random.between(6_300, 8_000)),
  }),
  /** A broker becomes leader and never reaches one copy. The nodes reach both brokers. */
  brokerNeverReached: ({ random }, brokers) => {
    const [target = '', other = ''] = random.shuffle(brokers);
    return { type: 'neverReached', atMs: EARLY_MS, target, other, forMs: LASTS_MS };
  },
  brokerReportsInDoubt: ({ random, atMs }, brokers) => ({
    type: 'doubtfulReports',
    atMs,
    target: random.pick(brokers),
    downMs: COUNTED_OUT_MS,
    lost: false,
  }),
  brokerReportsLost: ({ random }, brokers) => ({
    type: 'doubtfulReports',
    atMs: EARLY_MS,
    target: random.pick(brokers),
    downMs: COUNTED_OUT_MS,
    lost: true,
  }),
  brokerDiesInHandOver: ({ random, atMs }, brokers) => ({
    type: 'inHandOver',
    atMs,
    target: random.pick(brokers),
    hit: 'kill',
    forMs: random.pick([COUNTED_OUT_MS, 14_000]),
  }),
  brokerMutedInHandOver: ({ random }, brokers) => ({
    type: 'inHandOver',
    atMs: EARLY_MS,
    target: random.pick(brokers),
    hit: 'mute',
    forMs: LASTS_MS,
  }),
  brokerThinLink: ({ random, atMs }, brokers) => {
    const [target = '', other = ''] = random.shuffle(brokers);
    const bytesPerMs = random.pick([0.03, 0.05, 0.1]);
    return { type: 'thinLink', atMs, target, other, bytesPerMs, forMs: 18_000 };
  },
  brokerHalfSnapshot: ({ random, atMs }, brokers) => ({
    type: 'halfSnapshot',
    atMs,
    target: random.pick(brokers),
    cutMs: Math.round(random.between(2_000, 5_000)),
    forMs: Math.round(random.between(8_000, 15_000)),
  }),
  reimport: ({ random, atMs }) => ({
    type: 'reimport',
    atMs: Math.max(atMs, IMPORTS_FROM_MS),
    byMs: random.pick([0, -1, 1]) * random.pick(FAR_MS),
  }),
  movesCancelled: ({ atMs }) => ({ type: 'cancelMoves', atMs }),
  policyChanged: ({ random, atMs }) => ({
    type: 'policy',
    atMs,
    changes: random.pick([
      { fenceTimeoutMs: 1_000 },
      { fenceMaxLagRecords: 0 },
      { maxConcurrentMoves: 5, maxConcurrentHandovers: 3 },
      { moveTimeoutMs: 5_000, moveStallMs: 2_000 },
    ]),
    forMs: Math.round(random.between(2_000, 15_000)),
  }),
};
