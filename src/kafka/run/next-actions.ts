// Decides what a step does about one poll, so that its moves are in flight under their throttle.
import type { Cluster } from './polls/cluster.ts';
import { MOST_CALLS_PER_POLL, nextChangesBesideOthers } from './throttle/beside-others.ts';
import { isList } from './throttle/settings.ts';
import type { Change, ThrottlePlan } from './throttle/throttle-plan.ts';

/**
 * - `wait`: change nothing, because more polls must show what another run does.
 * - `clear`: remove all throttle settings with `--verify`.
 * - `alter`: change settings.
 * - `execute`: start the pending moves. With a throttle, the same call sets that for all moves.
 * - `trim`: take the entries of finished moves off their lists, after an `execute`.
 */
export type Action =
  | { readonly type: 'wait' | 'clear' }
  | { readonly type: 'alter' | 'trim'; readonly changes: readonly Change[] }
  | { readonly type: 'execute'; readonly throttle: ThrottlePlan['byExecute'] };

export interface Situation {
  readonly cluster: Cluster;
  readonly plan: ThrottlePlan;
  readonly hasPending: boolean;
  /** Whether `--verify` may run. */
  readonly mayClear: boolean;
  /** It is `null` unless another run may be changing the settings too. */
  readonly sharing: Sharing | null;
}

export interface Sharing {
  /** The brokers of the run's moves in flight. */
  readonly owned: ReadonlySet<string>;
  /** Whether the run has moves in flight, or the entries of others around the pending ones have stayed the same for long enough. */
  readonly isSteady: boolean;
  /** Whether `needsConfirming` has held for long enough. */
  readonly isConfirmed: boolean;
}

/** Returns the actions to take before the next poll, in their order. There are none if all is in place. */
export function nextActions(situation: Situation): Action[] {
  const first = situation.sharing && besideOthers(situation, situation.sharing);
  if (first !== null) return [first];
  const { cluster, plan, hasPending, mayClear } = situation;
  const { byExecute, changes, returns } = plan;
  // The settings of finished moves go all at once by `--verify` if that is safe, or else one by one.
  if (mayClear && hasStaleSettings(plan))
    return [{ type: 'clear' }, ...(byExecute === null ? [] : [execute(byExecute)])];
  const leftovers = cluster.brokers === null ? [] : plan.leftovers;
  if (byExecute === null) {
    // A copy starts only after a poll has confirmed its settings.
    const due = nextChangesAlone({ ...plan, leftovers });
    return due.length === 0 && hasPending ? [execute(null)] : ifAny('alter', due);
  }
  // If the run only gives a few brokers their old rates back, the last poll is still fresh enough for `--execute`.
  const isBrief = new Set(returns.map(({ name }) => name)).size <= MOST_CALLS_PER_POLL;
  if (returns.length > 0 && !(hasPending && isBrief)) return ifAny('alter', returns);
  if (changes.length === 0 && !hasPending) return ifAny('alter', leftovers);
  // The entries of the last batch are removed only after the new ones are set. Otherwise another run could take a broker in between.
  return [
    ...ifAny('alter', returns),
    execute(changes.length > 0 ? byExecute : null),
    ...ifAny('trim', leftovers),
  ];
}

/** Whether the cluster has settings of the run that only finished moves have needed. */
export function hasStaleSettings({ returns, leftovers }: ThrottlePlan): boolean {
  return returns.length + leftovers.length > 0;
}

/** Whether the run is about to take further brokers, and has all its entries for them in place. */
export function needsConfirming(plan: ThrottlePlan, owned: Sharing['owned']): boolean {
  return !plan.changes.some(addsEntries) && plan.rates.some(({ name }) => !owned.has(name));
}

/** Returns the next step towards the throttle, as `beside-others.ts` describes, or `null` if the throttle is in place. */
function besideOthers(
  { cluster, plan }: Situation,
  { owned, isSteady, isConfirmed }: Sharing,
): Action | null {
  const isEntering = plan.changes.some(addsEntries) && plan.leftovers.length === 0;
  if (isEntering && !isSteady) return { type: 'wait' };
  const rates = plan.changes.filter((change) => !isList(change));
  // A copy in flight gets its rate at once.
  const urgent = rates.filter(({ name }) => owned.has(name));
  if (urgent.length > 0) return { type: 'alter', changes: urgent };
  const changes = nextChangesBesideOthers(
    [...plan.returns, ...plan.changes.filter(isList), ...plan.leftovers],
    cluster,
  );
  if (changes.length > 0) return { type: 'alter', changes };
  if (needsConfirming(plan, owned) && !isConfirmed) return { type: 'wait' };
  return rates.length === 0 ? null : { type: 'alter', changes: rates };
}

/**
 * Returns the changes that a run on its own makes before the next poll. Rates go back before their entries go. A rate that is
 * already there may belong to a run whose entries the last poll has not shown, so a poll of all topics comes before it is replaced.
 */
function nextChangesAlone({ changes, returns, leftovers }: ThrottlePlan): Change[] {
  const rates = changes.filter((change) => !isList(change));
  const mustLook = changes.some(addsEntries) && rates.some(({ before }) => before !== undefined);
  return [...returns, ...changes.filter(isList), ...leftovers, ...(mustLook ? [] : rates)];
}

function addsEntries(change: Change): boolean {
  return isList(change) && change.values.length > 0;
}

function execute(throttle: ThrottlePlan['byExecute']): Action {
  return { type: 'execute', throttle };
}

function ifAny(type: 'alter' | 'trim', changes: readonly Change[]): Action[] {
  return changes.length === 0 ? [] : [{ type, changes }];
}
