import { COPY_PATH } from '../../src/broker/index.ts';
import { ANY_LEADER, type HostSelector } from '../scenario.ts';
import { HEALTHY_DISK } from '../world/disk.ts';
import { EARLY_MS, LASTS_MS, type Family, type Kinds } from './family.ts';
import { MOMENT_MS, pairsBetween, type Injector } from './injector.ts';
import { isolate, pairsOf, type NetworkAction } from './network.ts';

/** A broker that is silent for this long is certainly declared down. */
export const COUNTED_OUT_MS = 9_000;
/** How long a broker hears nothing after an answer was lost. */
const DEAF_MS = 200;
/**
 * The delay of answers grows in steps of this size, because a broker that hears nothing for half a lease
 * connects elsewhere.
 */
const DELAY_STEP_MS = 500;
const DELAY_EVERY_MS = 1_000;
/** With disks this slow, a proposal takes seconds to commit. */
const SLOW_QUORUM = { syncMinMs: 1_000, syncMaxMs: 2_500 };
/** When the clients start to fill the leader's queue of proposals. */
const OVERLOAD_FROM_MS = 5_800;
const OVERLOAD_EVERY_MS = 4;
const OVERLOAD_WRITES = 30;
const OVERLOAD_LONGER_MS = 100;
/** A report with an unknown outcome is applied within this time. */
const DOUBT_MS = 5_000;
/** A time that is longer than the faults last, in ms. */
const LONG_MS = 60_000;

/** Faults of a broker's connections to the nodes and to other brokers. */
export type BrokerLinkAction = { readonly atMs: number; readonly target: HostSelector } &
  /** The broker registers and sends only heartbeats. Then it recovers or is killed. */
  (
    | { readonly type: 'mute'; readonly forMs: number; readonly kill: boolean }
    /**
     * The broker loses the nodes and the other brokers at once, so its shards fail over while it has a lease. Readers stay with
     * it, and producers go to its successors.
     */
    | { readonly type: 'depose'; readonly closes: boolean; readonly forMs: number }
    /** The answers to the broker's next reports are lost. */
    | { readonly type: 'loseAnswers'; readonly reports: number; readonly deafMs: number }
    /** Other brokers cannot reach its listener for copies, as with a wrong address or a firewall. */
    | { readonly type: 'refuseCopies'; readonly forMs: number }
    /** The nodes' answers arrive later and later, then the broker is cut off from them. */
    | { readonly type: 'lateAnswers'; readonly delayMs: number; readonly forMs: number }
    /** All other brokers are killed until they are declared down, and return together. */
    | { readonly type: 'otherBrokersReturn'; readonly downMs: number }
    /**
     * The broker is heard once more after it should be declared down, while a slow quorum still writes that.
     */
    | { readonly type: 'heardLate'; readonly silentMs: number; readonly forMs: number }
    /**
     * The broker is silent until it should be declared down, and is heard again while the leader's queue is
     * full.
     */
    | { readonly type: 'overload'; readonly silentMs: number }
    /** The broker restarts and never reaches `other` again. */
    | { readonly type: 'neverReached'; readonly other: string; readonly forMs: number }
    /**
     * The broker is the only one in sync. The outcome of its reports that add the returning brokers is
     * unknown.
     */
    | { readonly type: 'doubtfulReports'; readonly downMs: number; readonly lost: boolean }
  );

const KINDS: Kinds<BrokerLinkAction | NetworkAction> = {
  /** Cuts two brokers off from each other. The nodes reach both. */
  brokerPairCut: ({ random, atMs, brokers }) => {
    const [from = '', to = ''] = random.shuffle(brokers);
    const pairs = random.chance(0.6) ? pairsBetween([from], [to]) : pairsOf(from, [to], 'out');
    return { type: 'cut', atMs, pairs, forMs: random.pick([15_000, 45_000]) };
  },
  brokerDeposed: ({ random, atMs, brokers }) => ({
    type: 'depose',
    atMs,
    target: random.pick(brokers),
    closes: random.chance(0.7),
    forMs: random.pick([1_000, 3_000, 8_000]),
  }),
  brokerCopiesRefused: ({ random, atMs, brokers }) => ({
    type: 'refuseCopies',
    atMs,
    target: random.pick(brokers),
    forMs: random.pick([5_000, 45_000]),
  }),
  brokerMute: ({ random, atMs, brokers }) => ({
    type: 'mute',
    atMs,
    target: random.pick(brokers),
    forMs: random.pick([4_000, 15_000, 45_000]),
    kill: random.chance(0.5),
  }),
  brokerAnswersLost: ({ random, atMs, brokers }) => ({
    type: 'loseAnswers',
    atMs,
    target: random.pick(brokers),
    reports: 1 + random.below(3),
    deafMs: random.pick([50, 300, 1_500]),
  }),
  brokerAnswersLate: ({ random, atMs, brokers }) => ({
    type: 'lateAnswers',
    atMs,
    target: random.pick(brokers),
    delayMs: Math.round(random.between(2_600, 3_800)),
    forMs: 12_000,
  }),
  brokersReturn: ({ random, atMs, brokers }) => ({
    type: 'otherBrokersReturn',
    atMs,
    target: random.pick(brokers),
    downMs: COUNTED_OUT_MS,
  }),
  brokerHeardLate: ({ random, atMs, brokers }) => ({
    type: 'heardLate',
    atMs,
    target: random.pick(brokers),
    silentMs: Math.round(random.between(6_450, 6_600)),
    forMs: COUNTED_OUT_MS,
  }),
  brokerOverload: ({ random, atMs, brokers }) => ({
    type: 'overload',
    atMs,
    target: random.pick(brokers),
    silentMs: Math.round(random.between(6_300, 8_000)),
  }),
  /** A broker becomes leader and never reaches one copy. The nodes reach both brokers. */
  brokerNeverReached: ({ random, brokers }) => {
    const [target = '', other = ''] = random.shuffle(brokers);
    return { type: 'neverReached', atMs: EARLY_MS, target, other, forMs: LASTS_MS };
  },
  brokerReportsInDoubt: ({ random, atMs, brokers }) => ({
    type: 'doubtfulReports',
    atMs,
    target: random.pick(brokers),
    downMs: COUNTED_OUT_MS,
    lost: false,
  }),
  brokerReportsLost: ({ random, brokers }) => ({
    type: 'doubtfulReports',
    atMs: EARLY_MS,
    target: random.pick(brokers),
    downMs: COUNTED_OUT_MS,
    lost: true,
  }),
};

export const BROKER_LINKS: Family<BrokerLinkAction> = {
  pools: { rare: KINDS },
  lasting: ['brokerNeverReached', 'brokerReportsLost'],
  inject: {
    depose({ target, closes, forMs }, injector) {
      const { network, hosts } = injector.cluster;
      injector.clients.onDeposed(target);
      if (closes) for (const other of hosts) network.breakConnections(target, other);
      isolate(injector, target, 'both', forMs);
    },

    mute: ({ target, forMs, kill }, injector) => mute(injector, target, forMs, kill),

    loseAnswers({ target, reports, deafMs }, injector) {
      Object.assign(injector.cluster.line(target), { answersToLose: reports, deafMs });
      injector.append(target);
    },

    refuseCopies({ target, forMs }, injector) {
      const { cluster } = injector;
      injector.during(
        forMs,
        () => cluster.network.setRefused(target, COPY_PATH, true),
        () => cluster.network.setRefused(target, COPY_PATH, false),
      );
    },

    neverReached({ target, other, forMs }, injector) {
      injector.cut(pairsBetween([target], [other]), forMs);
      injector.cluster.kill(target, { powerCut: false, downMs: MOMENT_MS });
    },

    /** The last answers arrive so late that a lease counted from their arrival would last too long. */
    lateAnswers({ target, delayMs, forMs }, injector) {
      const { network, plan } = injector.cluster;
      const links = plan.members.map((id) => network.link(id, target));
      const { delayMinMs, delayMaxMs } = plan.settings;
      const steps = Math.ceil(delayMs / DELAY_STEP_MS);
      for (let step = 1; step <= steps; step++) {
        const later = Math.min(delayMs, step * DELAY_STEP_MS);
        injector.later(step * DELAY_EVERY_MS, () => {
          for (const link of links) Object.assign(link, { delayMinMs: later, delayMaxMs: later });
        });
      }
      const rampMs = (steps + 4) * DELAY_EVERY_MS;
      injector.later(rampMs, () => {
        injector.cut(pairsOf(target, plan.members, 'out'), forMs);
      });
      injector.later(rampMs + forMs, () => {
        for (const link of links) Object.assign(link, { delayMinMs, delayMaxMs });
      });
    },

    otherBrokersReturn({ target, downMs }, injector) {
      const { cluster } = injector;
      const others = cluster.plan.brokers.filter((id) => id !== target);
      for (const id of others) cluster.kill(id, { powerCut: false, downMs });
      injector.later(downMs, () => {
        Object.assign(cluster.line(target), { answersToLose: 2, deafMs: DEAF_MS });
        injector.append(target);
      });
    },

    /**
     * The other brokers are declared down and return. With `lost`, the report that adds them never arrives and
     * they are killed at once. Otherwise its answer is lost and it is applied seconds later, while the added
     * copies write slowly.
     */
    doubtfulReports({ target, downMs, lost }, injector) {
      const { cluster } = injector;
      const line = cluster.line(target);
      const others = cluster.plan.brokers.filter((id) => id !== target);
      const strike = (named: ReadonlySet<string>): 'goesOn' | 'lost' => {
        const back = others.filter((id) => named.has(id));
        if (back.length === 0) line.onReport = strike;
        else if (lost) for (const id of back) cluster.kill(id, { powerCut: false, downMs: LONG_MS });
        else {
          Object.assign(line, { answersToLose: 1, deafMs: DEAF_MS });
          slowDisks(injector, cluster.plan.members, DOUBT_MS, { syncMinMs: 2_000, syncMaxMs: 3_000 });
          slowDisks(injector, back, DOUBT_MS, { syncMinMs: 300, syncMaxMs: 1_000 });
        }
        injector.append(target);
        return lost && back.length > 0 ? 'lost' : 'goesOn';
      };
      for (const id of others) cluster.kill(id, { powerCut: false, downMs });
      injector.later(downMs, () => (line.onReport = strike));
    },

    /** The last heartbeat is answered as late as possible. The broker hears nothing after that. */
    heardLate({ target, silentMs, forMs }, injector) {
      const { cluster } = injector;
      const { members } = cluster.plan;
      const line = cluster.line(target);
      const pairs = pairsBetween([target], members);
      injector.cut(pairs, silentMs);
      injector.later(OVERLOAD_FROM_MS, () => slowDisks(injector, members, forMs, SLOW_QUORUM));
      injector.later(silentMs, () => {
        line.onAnswer = (type) => {
          if (type !== 'heartbeat.ok') return;
          line.onAnswer = null;
          injector.cut(pairs, forMs);
        };
      });
    },

    overload({ target, silentMs }, injector) {
      const { members, settings } = injector.cluster.plan;
      // The fault is skipped if the leader takes thousands of proposals, because its queue cannot be filled
      // then.
      if (settings.limits.maxPendingProposals > OVERLOAD_WRITES) return;
      injector.cut(pairsOf(target, members, 'out'), silentMs);
      for (let atMs = OVERLOAD_FROM_MS; atMs < silentMs + OVERLOAD_LONGER_MS; atMs += OVERLOAD_EVERY_MS) {
        injector.later(atMs, () => injector.burst(injector.cluster.resolve(ANY_LEADER), OVERLOAD_WRITES));
      }
    },
  },
};

export function mute(injector: Injector, target: string, forMs: number, kill: boolean): void {
  const line = injector.cluster.line(target);
  injector.during(
    forMs,
    () => (line.swallowed = new Set(['report', 'confirm'])),
    () => {
      line.swallowed = new Set();
      if (kill) injector.cluster.kill(target, { powerCut: false, downMs: MOMENT_MS });
    },
  );
}

function slowDisks(
  injector: Injector,
  hosts: readonly string[],
  forMs: number,
  slow: { syncMinMs: number; syncMaxMs: number },
): void {
  const disks = hosts.map((id) => injector.cluster.disk(id).faults);
  const { syncMinMs } = HEALTHY_DISK;
  const { syncMaxMs } = injector.cluster.plan.settings;
  injector.during(
    forMs,
    () => disks.forEach((faults) => Object.assign(faults, slow)),
    () => disks.forEach((faults) => Object.assign(faults, { syncMinMs, syncMaxMs })),
  );
}
