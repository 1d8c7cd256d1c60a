import { ANY_FOLLOWER, ANY_LEADER, type HostSelector } from '../scenario.ts';
import { anyMember, aWhile, type Family, type Kinds } from './family.ts';
import type { Injector } from './injector.ts';
import { isolate } from './network.ts';

/** How often the injector checks whether a second member leads. */
const POLL_MS = 1;

/** Requests to members, and faults that meet a leader at a critical moment. */
export type ConsensusAction = { readonly atMs: number } & (
  | { readonly type: 'transfer'; readonly to: string }
  /** The leader is cut off just as many writes reach it. Its uncommitted entries must be replaced later. */
  | { readonly type: 'strand'; readonly writes: number; readonly forMs: number }
  /** The leader hands over while messages to it are delayed, so it learns late that another member leads. */
  | { readonly type: 'lateNews'; readonly delayMs: number; readonly forMs: number }
  | { readonly type: 'snapshot'; readonly target: HostSelector }
  /** Many writes at once, whose answers are ignored. */
  | { readonly type: 'burst'; readonly target: HostSelector; readonly writes: number }
);

const KINDS: Kinds<ConsensusAction> = {
  transfer: (c) => ({ type: 'transfer', atMs: c.atMs, to: c.random.pick(c.members) }),
  snapshot: (c) => ({ type: 'snapshot', atMs: c.atMs, target: anyMember(c) }),
  burst: (c) => ({ type: 'burst', atMs: c.atMs, target: anyMember(c), writes: 1 + c.random.below(40) }),
  strand: (c) => ({ type: 'strand', atMs: c.atMs, writes: 1 + c.random.below(20), forMs: aWhile(c) }),
  lateNews: (c) => ({
    type: 'lateNews',
    atMs: c.atMs,
    delayMs: Math.round(c.electionTimeoutMs * c.random.between(0.3, 1)),
    forMs: Math.round(c.electionTimeoutMs * c.random.between(1, 2)),
  }),
};

export const CONSENSUS: Family<ConsensusAction> = {
  pools: { members: KINDS },
  inject: {
    transfer({ to }, injector) {
      const { leader } = injector.cluster;
      if (leader !== null) injector.ask(leader, (member) => member.transferLeadership(to));
    },

    snapshot: ({ target }, injector) =>
      injector.ask(injector.cluster.resolve(target), (member) => member.snapshotNow()),

    burst: ({ target, writes }, injector) => injector.burst(injector.cluster.resolve(target), writes),

    strand(action, injector) {
      const id = injector.cluster.resolve(ANY_LEADER);
      isolate(injector, id, 'both', action.forMs);
      injector.burst(id, action.writes);
      injector.clients.onStranded(id);
    },

    /** Acknowledgements for the old leader are still on their way when another member leads. */
    lateNews({ delayMs, forMs }, injector) {
      const leader = injector.cluster.resolve(ANY_LEADER);
      const { network, plan } = injector.cluster;
      const { delayMinMs, delayMaxMs } = plan.settings;
      const others = plan.members.filter((id) => id !== leader);
      const setDelay = (delays: { delayMinMs: number; delayMaxMs: number }) => (): void => {
        for (const id of others) Object.assign(network.link(id, leader), delays);
      };
      const isLong = { delayMinMs: delayMs, delayMaxMs: delayMs };
      injector.during(forMs, setDelay(isLong), setDelay({ delayMinMs, delayMaxMs }));
      const to = injector.cluster.resolve(ANY_FOLLOWER);
      injector.ask(leader, (member) => member.transferLeadership(to));
      awaitTwoLeaders(injector, leader, to, injector.cluster.world.nowMs + forMs);
    },
  },
};

function awaitTwoLeaders(injector: Injector, old: string, next: string, untilMs: number): void {
  const { world } = injector.cluster;
  const leads = (id: string): boolean => injector.cluster.member(id)?.leads === true;
  if (injector.isHealed || !leads(old) || world.nowMs > untilMs) return;
  if (leads(next)) injector.clients.onSucceeded(old, next);
  else world.schedule(POLL_MS, 'two leaders', () => awaitTwoLeaders(injector, old, next, untilMs));
}
