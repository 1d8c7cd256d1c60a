import type { HostSelector } from '../scenario.ts';
import { anyMember, aWhile, type Family, type Kinds } from './family.ts';
import { pairsBetween, type HostPair, type Injector } from './injector.ts';

/** Faults of the links between hosts. */
export type NetworkAction = { readonly atMs: number } & (
  | { readonly type: 'cut'; readonly pairs: readonly HostPair[]; readonly forMs: number }
  | {
      readonly type: 'isolate';
      readonly target: HostSelector;
      readonly way: CutWay;
      readonly forMs: number;
    }
  | {
      readonly type: 'slowLink';
      readonly from: string;
      readonly to: string;
      readonly delayMaxMs: number;
      readonly bytesPerMs: number;
      readonly forMs: number;
    }
  | { readonly type: 'breakLinks'; readonly target: HostSelector }
  | {
      readonly type: 'lossyLinks';
      readonly lossPart: number;
      readonly duplicatePart: number;
      readonly reorderPart: number;
      /** The largest extra delay of a reordered or doubled frame. */
      readonly lateMs: number;
      readonly resetPart: number;
      readonly forMs: number;
    }
);

type CutWay = 'both' | 'in' | 'out';

const KINDS: Kinds<NetworkAction> = {
  partition: (c) => {
    const order = c.random.shuffle(c.members);
    const at = 1 + c.random.below(order.length - 1);
    return {
      type: 'cut',
      atMs: c.atMs,
      pairs: pairsBetween(order.slice(0, at), order.slice(at)),
      forMs: aWhile(c),
    };
  },
  bridge: (c) => {
    // The two halves reach each other only through the member in the middle.
    const [, ...rest] = c.random.shuffle(c.members);
    const half = Math.ceil(rest.length / 2);
    return {
      type: 'cut',
      atMs: c.atMs,
      pairs: pairsBetween(rest.slice(0, half), rest.slice(half)),
      forMs: aWhile(c),
    };
  },
  oneWay: (c) => {
    const [from = '', to = ''] = c.random.shuffle(c.members);
    return { type: 'cut', atMs: c.atMs, pairs: [[from, to]], forMs: aWhile(c) };
  },
  isolate: (c) => ({
    type: 'isolate',
    atMs: c.atMs,
    target: anyMember(c),
    way: c.random.pick(['both', 'both', 'in', 'out']),
    forMs: aWhile(c),
  }),
  slowLink: (c) => {
    const [from = '', to = ''] = c.random.shuffle(c.members);
    return {
      type: 'slowLink',
      atMs: c.atMs,
      from,
      to,
      delayMaxMs: c.random.pick([20, 100, 800]),
      bytesPerMs: c.random.pick([0, 1, 10]),
      forMs: aWhile(c),
    };
  },
  breakLinks: (c) => ({ type: 'breakLinks', atMs: c.atMs, target: anyMember(c) }),
  lossyLinks: (c) => ({
    type: 'lossyLinks',
    atMs: c.atMs,
    lossPart: c.random.pick([0, 0.02, 0.2]),
    duplicatePart: c.random.pick([0, 0.05, 0.3]),
    reorderPart: c.random.pick([0, 0.1, 0.5]),
    lateMs: c.random.pick([0, 0, 1, 4]) * c.electionTimeoutMs,
    resetPart: c.random.pick([0, 0, 0.005]),
    forMs: aWhile(c) * 2,
  }),
};

export const NETWORK: Family<NetworkAction> = {
  pools: { members: KINDS },
  inject: {
    cut: ({ pairs, forMs }, injector) => injector.cut(pairs, forMs),

    isolate: ({ target, way, forMs }, injector) =>
      isolate(injector, injector.cluster.resolve(target), way, forMs),

    slowLink(action, injector) {
      const { network, plan } = injector.cluster;
      const { delayMaxMs, bytesPerMs } = action;
      const link = network.link(action.from, action.to);
      const before = { delayMaxMs: plan.settings.delayMaxMs, bytesPerMs: 0 };
      injector.during(
        action.forMs,
        () => Object.assign(link, { delayMaxMs, bytesPerMs }),
        () => Object.assign(link, before),
      );
    },

    lossyLinks(action, injector) {
      const { network, plan } = injector.cluster;
      const { lossPart, duplicatePart, reorderPart, lateMs, resetPart } = action;
      const links = plan.members.flatMap((a) =>
        plan.members.filter((b) => b !== a).map((b) => network.link(a, b)),
      );
      const set = (rates: object): void => {
        for (const link of links) Object.assign(link, rates);
      };
      injector.during(
        action.forMs,
        () => set({ lossPart, duplicatePart, reorderPart, lateMs, resetPart }),
        () => set({ lossPart: 0, duplicatePart: 0, reorderPart: 0, lateMs: 0, resetPart: 0 }),
      );
    },

    breakLinks({ target }, { cluster }) {
      const id = cluster.resolve(target);
      for (const other of cluster.hosts) cluster.network.breakConnections(id, other);
    },
  },
};

export function isolate(injector: Injector, id: string, way: CutWay, forMs: number): void {
  const others = injector.cluster.hosts.filter((other) => other !== id);
  injector.cut(pairsOf(id, others, way), forMs);
}

/** The directions from `others` to a host (`in`), from it to them (`out`), or both. */
export function pairsOf(id: string, others: readonly string[], way: CutWay): HostPair[] {
  if (way === 'both') return pairsBetween([id], others);
  return others.map((other) => (way === 'in' ? [other, id] : [id, other]));
}
