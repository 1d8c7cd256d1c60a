import type { HostSelector } from '../scenario.ts';
import type { BitFlipAction } from './bit-flips.ts';
import type { Family, Kinds } from './family.ts';
import { stall, type HostAction } from './hosts.ts';
import { MOMENT_MS } from './injector.ts';

/** When the process is stalled after slow reads begin, in ms. By then a client's reads are in flight. */
const STALL_AFTER_MS = 600;

/** Faults of a broker's disk. Those that take data away wait until every shard is in sync elsewhere too. */
export type BrokerDiskAction = { readonly atMs: number; readonly target: HostSelector } &
  /** A broker's disk is copied while it is down and restored later. */
  (
    | {
        readonly type: 'restore';
        readonly afterMs: number;
        readonly powerCut: boolean;
        readonly downMs: number;
      }
    /**
     * A broker's disk is copied while it runs. Later all brokers crash, and this one returns first, on the copy. That
     * hits the shards that it led and those that it followed.
     */
    | {
        readonly type: 'returnsFirst';
        readonly afterMs: number;
        readonly downMs: number;
        readonly aloneMs: number;
      }
    /** Two copies of a broker's disk run in turns. */
    | { readonly type: 'clones'; readonly turns: number; readonly turnMs: number; readonly downMs: number }
    /** A broker is killed and its newest writes are gone when it restarts. */
    | { readonly type: 'loseTail'; readonly writes: number; readonly downMs: number }
    /** The broker's disk reads slowly, and the process is stopped during reads. */
    | {
        readonly type: 'slowReads';
        readonly readMaxMs: number;
        readonly stallMs: number;
        readonly forMs: number;
      }
  );

const KINDS: Kinds<BrokerDiskAction | HostAction | BitFlipAction> = {
  brokerDiskFails: ({ random, atMs, brokers }) => ({
    type: 'failDisk',
    atMs,
    target: random.pick(brokers),
    full: false,
    downMs: 0,
  }),
  brokerDiskFull: ({ random, atMs, brokers }) => ({
    type: 'failDisk',
    atMs,
    target: random.pick(brokers),
    full: true,
    downMs: Math.round(random.between(20, 2_000)),
  }),
  brokerRestored: ({ random, atMs, brokers }) => ({
    type: 'restore',
    atMs,
    target: random.pick(brokers),
    afterMs: Math.round(random.between(500, 6_000)),
    powerCut: random.chance(0.5),
    downMs: random.pick([10, 10, 1_000, 9_000]),
  }),
  brokerReturnsFirst: ({ random, atMs, brokers }) => ({
    type: 'returnsFirst',
    atMs,
    target: random.pick(brokers),
    afterMs: Math.round(random.between(500, 6_000)),
    downMs: random.pick([10, 1_000, 9_000]),
    aloneMs: random.pick([500, 8_000, 20_000]),
  }),
  brokerClones: ({ random, atMs, brokers }) => ({
    type: 'clones',
    atMs,
    target: random.pick(brokers),
    turns: 2 + random.below(3),
    turnMs: Math.round(random.between(2_000, 6_000)),
    downMs: random.pick([10, 500]),
  }),
  brokerTailLost: ({ random, atMs, brokers }) => ({
    type: 'loseTail',
    atMs,
    target: random.pick(brokers),
    writes: 1 + random.below(8),
    downMs: random.pick([10, 10, 1_000, 9_000]),
  }),
  brokerBitFlipped: ({ random, atMs, brokers }) => ({
    type: 'flipBit',
    atMs,
    target: random.pick(brokers),
    downMs: random.pick([10, 1_000]),
  }),
  brokerSlowReads: ({ random, atMs, brokers }) => ({
    type: 'slowReads',
    atMs,
    target: random.pick(brokers),
    readMaxMs: random.pick([50, 500, 1_000]),
    stallMs: random.pick([0, 5_000, 8_000]),
    forMs: Math.round(random.between(500, 8_000)),
  }),
};

export const BROKER_DISKS: Family<BrokerDiskAction> = {
  pools: { rare: KINDS },
  inject: {
    restore({ target, afterMs, powerCut, downMs }, injector) {
      const { cluster } = injector;
      cluster.kill(target, { powerCut, downMs: MOMENT_MS });
      const copy = cluster.disk(target).copy();
      injector.later(afterMs / 2, () => injector.append(target));
      injector.later(afterMs, () =>
        injector.loseData(target, downMs, () => cluster.disk(target).restore(copy)),
      );
    },

    returnsFirst({ target, afterMs, downMs, aloneMs }, injector) {
      const { cluster } = injector;
      const copy = cluster.disk(target).copy();
      const goBack = (): void => {
        cluster.disk(target).restore(copy);
        cluster.copies.wentBack(target);
        for (const id of cluster.plan.brokers) cluster.kill(id, { powerCut: true, downMs: downMs + aloneMs });
        injector.spareBrokers(downMs + aloneMs);
      };
      injector.later(afterMs / 2, () => injector.append(target));
      injector.later(afterMs, () => injector.loseData(target, downMs, goBack));
    },

    clones({ target, turns, turnMs, downMs }, injector) {
      const disk = injector.cluster.disk(target);
      injector.cluster.kill(target, { powerCut: false, downMs });
      let other = disk.copy();
      const swap = (): void => {
        const own = disk.copy();
        disk.restore(other);
        other = own;
      };
      for (let turn = 1; turn <= turns; turn++) {
        injector.later((turn - 0.5) * turnMs, () => injector.append(target));
        injector.later(turn * turnMs, () => injector.loseData(target, downMs, swap));
      }
    },

    /**
     * The broker is killed without a power cut. A power cut could also undo the broker's mark of how far it
     * had written, and so hide the loss.
     */
    loseTail({ target, writes, downMs }, injector) {
      injector.append(target);
      injector.loseData(target, downMs, () => injector.cluster.loseTail(target, writes), false);
    },

    slowReads({ target, readMaxMs, stallMs, forMs }, injector) {
      const { faults } = injector.cluster.disk(target);
      const set = (ms: number) => (): void => void (faults.readMaxMs = ms);
      injector.during(forMs, set(readMaxMs), set(faults.readMaxMs));
      injector.append(target);
      if (stallMs > 0)
        injector.later(STALL_AFTER_MS, () => stall(injector, target, { forMs: stallMs, timersFirst: true }));
    },
  },
};
