import { KEYS } from '../scenario.ts';
import type { PlacementView } from '../targets/target.ts';
import type { Family, Kinds } from './family.ts';
import { OPERATOR_MS, type Injector } from './injector.ts';

const DRAIN_MS = 2_000;
/** The shifts of time in an import, in ms: a day and a month. */
const FAR_MS = [86_400_000, 30 * 86_400_000];
/**
 * Imports come no earlier than this, in ms, because records that were acknowledged before an import are not
 * checked.
 */
const IMPORTS_FROM_MS = 30_000;

/** What an operator does. */
export type OperatorAction = { readonly atMs: number } &
  /** An operator drains a broker, and ends the drain later. */
  (
    | { readonly type: 'drain'; readonly broker: string; readonly forMs: number }
    /** Exports the cluster and imports it over itself, with all times in the file shifted by `byMs`. */
    | { readonly type: 'reimport'; readonly byMs: number }
    /** Puts a broker in a mode, which ends by its time. */
    | {
        readonly type: 'mode';
        readonly broker: string;
        readonly mode: 'maintenance' | 'cordon';
        readonly forMs: number;
      }
    /** Overrides the weight of a broker until everything is healed. */
    | { readonly type: 'weigh'; readonly broker: string; readonly weight: number }
    | {
        readonly type: 'pauseMoves';
        readonly scope: 'broker' | 'resource';
        readonly name: string;
        readonly forMs: number;
      }
    /** Cancels all moves in flight. */
    | { readonly type: 'cancelMoves' }
    /** Changes the placement policy, and restores the defaults later. */
    | { readonly type: 'policy'; readonly changes: Readonly<Record<string, number>>; readonly forMs: number }
  );

const KINDS: Kinds<OperatorAction> = {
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

/** Maintenance, cordons and overrides. */
const MODE_KINDS: Kinds<OperatorAction> = {
  brokerModes: ({ random, atMs, brokers }) => {
    const broker = random.pick(brokers);
    if (random.chance(0.2)) return { type: 'weigh', atMs, broker, weight: 2 + random.below(3) };
    const mode = random.chance(0.7) ? 'maintenance' : 'cordon';
    return { type: 'mode', atMs, broker, mode, forMs: random.pick([30, 500, 5_000, 15_000]) };
  },
};

/**
 * Pauses of moves. Nobody resumes them, so the cluster becomes balanced only if each pause ends on time,
 * under whichever Raft leader.
 */
const PAUSE_KINDS: Kinds<OperatorAction> = {
  movesPaused: ({ random, atMs, brokers }) => {
    const scope = random.pick(['broker', 'resource'] as const);
    const name = scope === 'broker' ? random.pick(brokers) : `stream:${random.pick(KEYS)}`;
    return { type: 'pauseMoves', atMs, scope, name, forMs: random.pick([30, 2_000, 15_000]) };
  },
};

export const OPERATOR: Family<OperatorAction> = {
  pools: { rare: KINDS, modes: MODE_KINDS, pauses: PAUSE_KINDS },
  inject: {
    drain: ({ broker, forMs }, injector) => drain(injector, broker, forMs),

    policy: ({ changes, forMs }, injector) => setPolicy(injector, changes, forMs),

    cancelMoves: (_, injector) => cancelAllMoves(injector),

    reimport({ byMs }, injector) {
      injector.hasImported = true;
      injector.operate((placement) => placement.reimport(byMs, OPERATOR_MS));
    },

    mode({ broker, mode, forMs }, injector) {
      injector.operate((placement) =>
        placement.operate({ type: 'setMode', broker, mode, forMs, reason: '' }, OPERATOR_MS),
      );
    },

    weigh({ broker, weight }, injector) {
      injector.operate((placement) =>
        placement.operate({ type: 'overrideBroker', broker, change: { weight } }, OPERATOR_MS),
      );
    },

    pauseMoves({ scope, name, forMs }, injector) {
      injector.operate((placement) =>
        placement.operate({ type: 'setPause', scope, name, forMs, reason: '' }, OPERATOR_MS),
      );
    },
  },
};

export function drain(injector: Injector, broker: string, forMs: number): void {
  injector.leftBehind.drains.add(broker);
  const set = (drains: boolean) => (): void =>
    injector.operate((placement) => placement.setDrain(broker, drains, DRAIN_MS));
  injector.during(forMs, set(true), set(false));
}

export function setPolicy(
  injector: Injector,
  changes: Readonly<Record<string, number>>,
  forMs: number,
): void {
  injector.leftBehind.policy = true;
  const set = (to: typeof changes | null) => (): void =>
    injector.operate((placement) => placement.setPolicy(to, OPERATOR_MS));
  injector.during(forMs, set(changes), set(null));
}

export function cancelAllMoves(injector: Injector): void {
  injector.leftBehind.cancellations = true;
  injector.operate((placement) => placement.cancelMoves(OPERATOR_MS));
}

export type Revert = (placement: PlacementView, deadlineMs: number) => Promise<void>;

/** Returns the requests that end what these actions may have left behind. */
export function planReverts({ leftBehind }: Injector): Revert[] {
  const reverts = [...leftBehind.drains].map(
    (broker): Revert =>
      (placement, deadlineMs) =>
        placement.setDrain(broker, false, deadlineMs),
  );
  if (leftBehind.policy) reverts.push((placement, deadlineMs) => placement.setPolicy(null, deadlineMs));
  if (leftBehind.cancellations) reverts.push((placement, deadlineMs) => placement.rebalance(deadlineMs));
  return reverts;
}
