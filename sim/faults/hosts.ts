import type { HostSelector } from '../scenario.ts';
import type { CrashPoint } from '../targets/taps.ts';
import { anyMember, aWhile, type Family, type Kinds } from './family.ts';
import { MOMENT_MS, type Injector } from './injector.ts';

/** A broker whose disk failed is restarted after this time. */
const RESTART_MS = 4_000;
const FAIL_AFTER_MS = 200;
const CRASH_POINTS: readonly CrashPoint[] = [
  'beforeWrite',
  'duringWrite',
  'afterWrite',
  'beforeChunk',
  'duringChunk',
  'beforeSend',
  'afterApply',
];

/** Faults of a host's process, disk or clock. */
export type HostAction = { readonly atMs: number } & (
  | { readonly type: 'blackout'; readonly powerCut: boolean; readonly downMs: number }
  | ({ readonly target: HostSelector } & (
      | { readonly type: 'kill'; readonly powerCut: boolean; readonly downMs: number }
      | {
          readonly type: 'crashAt';
          readonly point: CrashPoint;
          /** How often the process passes the point before it is killed. */
          readonly skip: number;
          readonly powerCut: boolean;
          readonly downMs: number;
        }
      | { readonly type: 'stall'; readonly timersFirst: boolean; readonly forMs: number }
      | { readonly type: 'slowDisk'; readonly syncMaxMs: number; readonly forMs: number }
      | { readonly type: 'failDisk'; readonly full: boolean; readonly downMs: number }
      | { readonly type: 'jumpWall'; readonly byMs: number }
    ))
);

const KINDS: Kinds<HostAction> = {
  kill: (c) => ({ type: 'kill', atMs: c.atMs, target: anyMember(c), powerCut: false, downMs: aWhile(c) }),
  powerCut: (c) => ({ type: 'kill', atMs: c.atMs, target: anyMember(c), powerCut: true, downMs: aWhile(c) }),
  blackout: (c) => ({ type: 'blackout', atMs: c.atMs, powerCut: c.random.chance(0.5), downMs: aWhile(c) }),
  crashAt: (c) => ({
    type: 'crashAt',
    atMs: c.atMs,
    target: anyMember(c),
    point: c.random.pick(CRASH_POINTS),
    skip: c.random.below(12),
    powerCut: c.random.chance(0.5),
    downMs: aWhile(c),
  }),
  stall: (c) => ({
    type: 'stall',
    atMs: c.atMs,
    target: anyMember(c),
    timersFirst: c.random.chance(0.5),
    forMs: aWhile(c),
  }),
  slowDisk: (c) => ({
    type: 'slowDisk',
    atMs: c.atMs,
    target: anyMember(c),
    syncMaxMs: c.random.pick([20, 100, 600]),
    forMs: aWhile(c),
  }),
  failDisk: (c) => ({
    type: 'failDisk',
    atMs: c.atMs,
    target: anyMember(c),
    full: c.random.chance(0.3),
    downMs: aWhile(c),
  }),
  jumpWall: (c) => ({
    type: 'jumpWall',
    atMs: c.atMs,
    target: anyMember(c),
    byMs: Math.round(c.random.between(-86_400_000, 86_400_000)),
  }),
};

export const HOSTS: Family<HostAction> = {
  pools: { members: KINDS },
  inject: {
    kill: (action, { cluster }) => cluster.kill(cluster.resolve(action.target), action),

    crashAt: (action, { cluster }) => cluster.arm(cluster.resolve(action.target), action),

    blackout(action, { cluster }) {
      for (const id of cluster.plan.members) cluster.kill(id, action);
    },

    stall: (action, injector) => stall(injector, injector.cluster.resolve(action.target), action),

    slowDisk(action, injector) {
      const { cluster } = injector;
      const { faults } = cluster.disk(cluster.resolve(action.target));
      const { syncMaxMs } = action;
      injector.during(
        action.forMs,
        () => Object.assign(faults, { syncMaxMs }),
        () => Object.assign(faults, { syncMaxMs: cluster.plan.settings.syncMaxMs }),
      );
    },

    failDisk({ target, full, downMs }, injector) {
      const { cluster } = injector;
      const id = cluster.resolve(target);
      if (cluster.plan.brokers.includes(id)) failBrokerDisk(injector, id, full, downMs);
      else cluster.failDisk(id, full, downMs);
    },

    jumpWall: ({ target, byMs }, { cluster }) =>
      cluster.process(cluster.resolve(target))?.clock.jumpWall(byMs),
  },
};

export function stall(injector: Injector, id: string, how: { forMs: number; timersFirst: boolean }): void {
  const process = injector.cluster.process(id);
  if (process === null) return;
  injector.during(
    how.forMs,
    () => process.stall(),
    () => process.resume(how.timersFirst),
  );
}

/**
 * Makes a write of a broker fail, appends more afterwards, and restarts the broker to see what became of
 * those writes.
 */
function failBrokerDisk(injector: Injector, broker: string, full: boolean, forMs: number): void {
  injector.append(broker);
  injector.later(FAIL_AFTER_MS, () => injector.cluster.failDisk(broker, full, forMs));
  injector.later(FAIL_AFTER_MS + forMs, () => injector.append(broker));
  injector.later(RESTART_MS, () => injector.cluster.kill(broker, { powerCut: false, downMs: MOMENT_MS }));
}
