import type { VirtualCluster } from '../cluster.ts';
import { ANY_LEADER, type HostSelector } from '../scenario.ts';
import type { PlacementView } from '../targets/target.ts';
import type { BrokerLinkAction } from './broker-links.ts';
import { EARLY_MS, LASTS_MS, type Family, type Kinds } from './family.ts';
import type { HostAction } from './hosts.ts';
import { OPERATOR_MS, type Injector } from './injector.ts';
import { pairsOf } from './network.ts';

const RESTART_TAKES_MS = 100;

/** A broker leaves while clients append. A deaf broker learns nothing of what the cluster does next. */
export type BrokerExitAction = { readonly atMs: number; readonly target: HostSelector } &
  /**
   * The broker's process ends every `everyMs`, before it can confirm or report anything. With `isClean`, only
   * the first end is a kill.
   */
  (
    | {
        readonly type: 'restartLoop';
        readonly everyMs: number;
        readonly isClean: boolean;
        readonly forMs: number;
      }
    /** A controlled shutdown, and a restart. */
    | {
        readonly type: 'shutDown';
        readonly timeoutMs: number;
        readonly isDeaf: boolean;
        readonly downMs: number;
      }
    /** An operator evicts the broker, and readmits it later. */
    | { readonly type: 'evict'; readonly force: boolean; readonly isDeaf: boolean; readonly forMs: number }
  );

/** Shutdowns, evictions, restart loops, disks that their brokers report, and copies that fall below `minInSync`. */
const KINDS: Kinds<BrokerExitAction | HostAction | BrokerLinkAction> = {
  brokerShutsDown: ({ random, atMs, brokers }) => ({
    type: 'shutDown',
    atMs,
    target: random.pick(brokers),
    timeoutMs: random.pick([0, 20, 20_000, 20_000]),
    isDeaf: random.chance(0.3),
    downMs: random.pick([10, 1_000, 8_000]),
  }),
  brokerEvicted: ({ random, atMs, brokers }) => ({
    type: 'evict',
    atMs,
    target: random.pick(brokers),
    force: random.chance(0.3),
    isDeaf: random.chance(0.5),
    forMs: random.pick([100, 4_000, 12_000]),
  }),
  brokerRestartLoop: ({ random, brokers }) => ({
    type: 'restartLoop',
    atMs: EARLY_MS,
    target: random.pick(brokers),
    everyMs: Math.round(random.between(2_200, 6_000)),
    isClean: random.chance(0.5),
    forMs: LASTS_MS,
  }),
  brokerDiskCrawls: ({ random, atMs, brokers }) => ({
    type: 'slowDisk',
    atMs,
    target: random.pick(brokers),
    syncMaxMs: random.pick([3_000, 15_000]),
    forMs: random.pick([5_000, 15_000]),
  }),
  belowMinInSync: ({ random, atMs, brokers }) => ({
    type: 'refuseCopies',
    atMs,
    target: random.pick(brokers),
    forMs: 15_000,
  }),
};

export const DEPARTURES: Family<BrokerExitAction> = {
  pools: { departures: KINDS },
  lasting: ['brokerRestartLoop'],
  inject: {
    shutDown(action, injector) {
      beginDeparture(action, injector);
      shutDown(action, injector.cluster);
    },

    evict(action, injector) {
      const { cluster } = injector;
      beginDeparture(action, injector);
      const ask = (request: (placement: PlacementView) => Promise<void>) => (): void => {
        const placement = cluster.member(cluster.resolve(ANY_LEADER))?.placement;
        if (placement) request(placement).catch(() => {});
      };
      injector.during(
        action.forMs,
        ask((placement) => placement.evict(action.target, action.force, OPERATOR_MS)),
        ask((placement) => placement.readmitAll(OPERATOR_MS)),
      );
    },

    restartLoop({ target, everyMs, isClean, forMs }, injector) {
      const { cluster } = injector;
      injector.append(target);
      const { world } = cluster;
      const untilMs = world.nowMs + forMs;
      const restart = (isKilled: boolean): void => {
        if (injector.isHealed) return;
        const goesOn = world.nowMs < untilMs;
        cluster.line(target).swallowed = new Set(goesOn ? ['report', 'confirm'] : []);
        if (isKilled) cluster.kill(target, { powerCut: false, downMs: RESTART_TAKES_MS });
        else shutDown({ target, timeoutMs: 0, downMs: RESTART_TAKES_MS }, cluster);
        if (goesOn) world.schedule(everyMs, 'restart loop', () => restart(!isClean));
      };
      restart(true);
    },
  },
};

function beginDeparture({ target, isDeaf }: { target: string; isDeaf: boolean }, injector: Injector): void {
  injector.append(target);
  if (isDeaf) injector.cut(pairsOf(target, injector.cluster.plan.members, 'in'), OPERATOR_MS);
}

function shutDown(
  { target, timeoutMs, downMs }: { target: string; timeoutMs: number; downMs: number },
  cluster: VirtualCluster,
): void {
  const process = cluster.process(target);
  const exit = (): void => {
    if (process?.alive === true) cluster.kill(target, { powerCut: false, downMs });
  };
  cluster.copies.running.get(target)?.close(timeoutMs).then(exit, exit);
}
