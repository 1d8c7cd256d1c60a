import { ANY_LEADER, type HostSelector } from '../scenario.ts';
import type { SimRandom } from '../world/random.ts';
import type { Family, Kinds } from './family.ts';
import type { HostAction } from './hosts.ts';
import { pairsBetween } from './injector.ts';
import { pairsOf, type NetworkAction } from './network.ts';
import type { OperatorAction } from './operator.ts';

/** The fraction of broker faults that last until other brokers take over the shards. */
const LONG_PART = 0.25;

/** The everyday faults of hosts and links, aimed at brokers. Only two of them need actions of their own. */
export type BrokerAction = { readonly atMs: number } &
  /**
   * The Raft leader is cut off from the other members together with these brokers. Clients reach both sides.
   */
  (
    | { readonly type: 'island'; readonly brokers: readonly string[]; readonly forMs: number }
    /** A broker loses its disk, if every shard that it has in sync is in sync elsewhere too. */
    | { readonly type: 'wipe'; readonly target: HostSelector; readonly downMs: number }
  );

/**
 * Draws the length of a broker's outage, in ms: from a moment to twice the silence after which its shards
 * move away.
 */
function anOutage(random: SimRandom): number {
  if (random.chance(LONG_PART)) return Math.round(random.between(7_000, 14_000));
  return Math.round(Math.exp(random.between(Math.log(100), Math.log(14_000))));
}

const KINDS: Kinds<BrokerAction | NetworkAction | HostAction | OperatorAction> = {
  brokerKill: ({ random, atMs, brokers }) => ({
    type: 'kill',
    atMs,
    target: random.pick(brokers),
    powerCut: random.chance(0.5),
    downMs: anOutage(random),
  }),
  brokerStall: ({ random, atMs, brokers }) => ({
    type: 'stall',
    atMs,
    target: random.pick(brokers),
    timersFirst: random.chance(0.5),
    forMs: anOutage(random),
  }),
  /** Cuts the broker off from the nodes only. Clients and other brokers still reach it. */
  brokerCut: ({ random, atMs, members, brokers }) => {
    const broker = random.pick(brokers);
    const way = random.pick(['both', 'both', 'in', 'out'] as const);
    const pairs = way === 'both' ? pairsBetween(members, [broker]) : pairsOf(broker, members, way);
    return { type: 'cut', atMs, pairs, forMs: anOutage(random) };
  },
  brokerIsolated: ({ random, atMs, brokers }) => ({
    type: 'isolate',
    atMs,
    target: random.pick(brokers),
    way: random.pick(['both', 'in', 'out']),
    forMs: anOutage(random),
  }),
  /**
   * Cuts the broker off together with the Raft leader, for longer than a lease, so that a new leader may move
   * its shards.
   */
  brokerIsland: ({ random, atMs, brokers }) => ({
    type: 'island',
    atMs,
    brokers: random.shuffle(brokers).slice(0, 1 + random.below(2)),
    forMs: Math.round(random.between(9_000, 16_000)),
  }),
  brokerSlowLink: ({ random, atMs, brokers }) => {
    const [from = '', to = ''] = random.shuffle(brokers);
    return {
      type: 'slowLink',
      atMs,
      from,
      to,
      delayMaxMs: random.pick([100, 500, 3_000]),
      bytesPerMs: random.pick([0, 1]),
      forMs: anOutage(random),
    };
  },
  brokerBreakLinks: ({ random, atMs, brokers }) => ({
    type: 'breakLinks',
    atMs,
    target: random.pick(brokers),
  }),
  brokerSlowDisk: ({ random, atMs, brokers }) => ({
    type: 'slowDisk',
    atMs,
    target: random.pick(brokers),
    syncMaxMs: random.pick([50, 500]),
    forMs: anOutage(random),
  }),
  brokerWall: ({ random, atMs, brokers }) => ({
    type: 'jumpWall',
    atMs,
    target: random.pick(brokers),
    byMs: Math.round(random.between(-60_000, 60_000)),
  }),
  brokerWiped: ({ random, atMs, brokers }) => ({
    type: 'wipe',
    atMs,
    target: random.pick(brokers),
    downMs: anOutage(random),
  }),
  drain: ({ random, atMs, brokers }) => ({
    type: 'drain',
    atMs,
    broker: random.pick(brokers),
    forMs: anOutage(random),
  }),
};

export const BROKERS: Family<BrokerAction> = {
  pools: { brokers: KINDS },
  // Workers need no action here, because `workload/service.ts` starts and restarts them.
  ownKinds: ['workers'],
  inject: {
    island({ brokers, forMs }, injector) {
      const { cluster } = injector;
      const inside = [cluster.resolve(ANY_LEADER), ...brokers];
      const outside = cluster.hosts.filter((id) => !inside.includes(id));
      injector.cut(pairsBetween(inside, outside), forMs);
    },

    wipe: ({ target, downMs }, injector) =>
      injector.loseData(target, downMs, () => injector.cluster.disk(target).wipe()),
  },
};
