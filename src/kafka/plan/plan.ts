import { EvenkeelError } from '../../errors.ts';
import {
  brokersToPlanOn,
  withCordonedRemoved,
  withFullClosed,
  type BrokerOptions,
  type Brokers,
} from '../brokers.ts';
import {
  ascending,
  isSameOrder,
  nameOf,
  partitionsOf,
  without,
  type Listing,
  type Note,
  type Partition,
  type RackPolicy,
  type Replicas,
} from '../model.ts';
import { invalid, listed } from '../words.ts';
import { arrange, type Arrangement } from './arrange.ts';
import { divideIntoBatches, type Batch, type BatchLimits } from './batches.ts';
import { lacksSize, type Change } from './change.ts';
import { orderFollowers } from './followers.ts';
import { checkLoads, type Measured } from './load.ts';
import { policyOf, type Spending } from './planner.ts';
import { judgeLostRacks } from './racks-lost.ts';
import { checkScopeOptions, decideRepairScope, decideScope, type Scope, type ScopeOptions } from './scope.ts';
import {
  checkCapacityOptions,
  checkDisks,
  NOT_WRITTEN,
  Overfilled,
  type CapacityOptions,
  type PlannedDisks,
} from './capacity.ts';
import type { RackOptions } from '../racks.ts';

export interface PlanOptions
  extends BrokerOptions, ScopeOptions, Measured, BatchLimits, Spending, CapacityOptions, RackOptions {
  /** Default: `zone`. */
  readonly zonePolicy?: RackPolicy | undefined;
  /** Whether a partition may change for the order of its followers alone. */
  readonly reorderFollowers?: boolean | undefined;
}

/** Takes back the options that ask for more than repairs. */
const ONLY_REPAIRS: PlanOptions = {
  only: 'remove',
  replicationFactor: undefined,
  loads: undefined,
  sizeTolerance: undefined,
  copyBudget: undefined,
  copyBudgetBytes: undefined,
};

/** A reassignment plan: the changes and batches that lead from a listing to a balanced cluster. */
export interface Plan extends Omit<Arrangement, 'places'>, Measured, RackOptions, PlannedDisks {
  readonly listing: Listing;
  readonly brokers: Brokers;
  readonly scope: Scope;
  readonly policy: RackPolicy;
  readonly spending: Spending;
  /** What the plan gives up in order to repair. */
  readonly notes: readonly Note[];
  /** The partitions that change, sorted by topic and partition number. */
  readonly changes: readonly Change[];
  readonly batches: readonly Batch[];
  /** Partitions that keep their replicas, but are not led by the preferred one. */
  readonly elections: readonly Partition[];
  /** Whether the racks are uneven, so that the other zone policy might give a different plan. */
  readonly hasTrade: boolean;
}

/**
 * Plans a reassignment. The same input gives the same plan, in whatever order it lists topics and brokers.
 *
 * A repair is refused only if doing nothing is safer. So if the whole plan is refused, its repairs are planned alone.
 *
 * @throws EvenkeelError `invalid_argument`, with the cause, if there is no safe plan; `refused` if it would overfill a disk
 */
export function planReassignment(listing: Listing, options: PlanOptions): Plan {
  const brokers = brokersToPlanOn(listing, options);
  checkScopeOptions(options, brokers);
  checkOptions(options);
  checkCapacityOptions(options, brokers);
  if (options.loads !== undefined) checkLoads(partitionsOf(listing.topics), options.loads);
  try {
    return planAroundFull(listing, brokers, decideScope, options);
  } catch (refusal) {
    if (!isRefusal(refusal)) throw refusal;
    const plan = planRepairs(listing, brokers, { ...options, ...ONLY_REPAIRS });
    if (plan === null) throw refusal;
    const detail = `this plan only repairs. The rest is refused: ${refusal.message.replace(NOT_WRITTEN, '')}`;
    return { ...plan, notes: [{ code: 'repairs_only', detail, names: [] }, ...plan.notes] };
  }
}

/**
 * Whether the plan leaves undone what was asked for. It may have only the repairs, although a live broker was to be emptied or
 * the factor to change. Or a cordon or a dead follower may keep a demoted broker the preferred leader of a partition.
 */
export function putsRequestOff(
  { notes, brokers, scope }: Plan,
  { remove = [], replicationFactor }: PlanOptions,
): boolean {
  if ([...scope.besideCordon, ...scope.outOfSync].some(({ replicas }) => brokers.demoted.has(replicas[0]!)))
    return true;
  const asksForMore = replicationFactor !== undefined || remove.some((id) => brokers.live.has(id));
  return notes.some(({ code }) => code === 'repairs_only') && asksForMore;
}

/** Plans the repairs alone, or returns `null` if none is possible. Live brokers of `--remove` stay if repairs need them. */
function planRepairs(listing: Listing, brokers: Brokers, options: PlanOptions): Plan | null {
  const scope = decideRepairScope(listing, brokers, options);
  const { removed, live, racks } = brokers;
  const mayStay = (id: number): boolean => live.has(id) && (racks.size === 0 || racks.has(id));
  const withLive = brokersToPlanOn(listing, {
    ...options,
    remove: [...removed].filter((id) => !mayStay(id)),
  });
  const wider = decideRepairScope(listing, withLive, options);
  if (wider.movable.size > scope.movable.size)
    return planAroundFull(listing, withLive, decideRepairScope, options);
  return scope.movable.size === 0 ? null : planAroundFull(listing, brokers, decideRepairScope, options);
}

function isRefusal(error: unknown): error is EvenkeelError {
  return error instanceof EvenkeelError && ['invalid_argument', 'refused'].includes(error.code);
}

/**
 * If a plan that removes brokers would overfill others, it is made again without any copy to those. The refusal stands if that
 * second plan is refused too, moves fewer partitions, or gives up racks: the full brokers are then needed.
 */
function planAroundFull(
  listing: Listing,
  brokers: Brokers,
  decide: typeof decideScope,
  options: PlanOptions,
): Plan {
  const scope = decide(listing, brokers, options);
  try {
    return planScope(listing, brokers, scope, options);
  } catch (refusal) {
    const full = refusal instanceof Overfilled ? refusal.brokers.filter((id) => !brokers.closed.has(id)) : [];
    if (full.length === 0 || brokers.removed.size === 0) throw refusal;
    try {
      const plan = planAroundFull(listing, withFullClosed(brokers, full), decide, options);
      const losesRacks = plan.notes.some(({ code }) => code === 'racks_given_up');
      if (!losesRacks && plan.scope.movable.size === scope.movable.size) return plan;
    } catch (error) {
      if (!isRefusal(error)) throw error;
    }
    throw refusal;
  }
}

function planScope(listing: Listing, brokers: Brokers, scope: Scope, options: PlanOptions): Plan {
  const { zonePolicy: policy = 'zone', only, sizes, loads, loadTolerance } = options;
  const all = partitionsOf(listing.topics);
  const spending = policyOf(options);
  const setting = { brokers: withCordonedRemoved(brokers), policy, spending, only };
  const arrangement = arrange(all, scope, { ...setting, sizes, loads, loadTolerance });
  const changes = withOrderedFollowers(all, arrangement, brokers, options.reorderFollowers === true);
  const notes = judgeLostRacks(changes, listing, scope.topics, brokers);
  checkBudgetIsKnown(changes, options);
  const changed = new Set(changes.map(({ partition }) => partition));
  const batches = divideIntoBatches(changes, brokers, options);
  const hasTrade = only !== 'leaders' && brokers.demoted.size === 0 && hasUnevenRacks(brokers);
  const { places: _places, ...findings } = arrangement;
  return {
    ...findings,
    notes,
    spending,
    listing,
    brokers,
    scope,
    policy,
    sizes,
    loads,
    loadTolerance,
    changes,
    batches,
    ...checkDisks(listing, { changes, batches }, options, brokers),
    minInsyncReplicas: options.minInsyncReplicas,
    elections: [
      ...scope.movable.keys(),
      ...scope.besideCordon.filter(({ replicas }) => !brokers.demoted.has(replicas[0]!)),
    ].filter((each) => needsElection(each) && !changed.has(each)),
    hasTrade,
  };
}

function checkOptions(options: PlanOptions): void {
  const { only, loads, sizes, demote = [], add, sizeTolerance, copyBudgetBytes } = options;
  if (loads !== undefined && only === 'remove')
    throw invalid('--only remove changes nothing else, so it cannot balance --load: make two plans');
  if (demote.length > 0 && loads !== undefined && only !== 'leaders')
    throw invalid('--demote changes no other leader, so it cannot balance --load: add --only leaders');
  if (demote.length > 0 && add !== undefined)
    throw invalid('--demote copies nothing, so it cannot fill the brokers of --add: make two plans');
  if (sizes === undefined && (sizeTolerance ?? copyBudgetBytes) !== undefined)
    throw invalid(
      `${sizeTolerance === undefined ? '--copy-budget-bytes' : '--size-tolerance'} needs the sizes of partitions: give them with --log-dirs`,
    );
  if (Object.keys(policyOf(options)).length > 0 && (only !== undefined || demote.length > 0)) {
    const flag = only === undefined ? '--demote' : `--only ${only}`;
    throw invalid(`${flag} makes no optional copy, so it takes neither a budget nor --size-tolerance`);
  }
}

function checkBudgetIsKnown(changes: readonly Change[], { sizes, copyBudgetBytes }: PlanOptions): void {
  const unsized = copyBudgetBytes === undefined ? [] : changes.filter((change) => lacksSize(change, sizes));
  if (unsized.length === 0) return;
  const names = listed(unsized.map(({ partition }) => nameOf(partition)));
  throw invalid(
    `--copy-budget-bytes cannot be kept, since --log-dirs lacks partitions that the plan copies: ${names}`,
  );
}

/** Orders the followers of a target: those that stay keep their order, and new ones come last. */
function withKeptOrder(place: Change): Change {
  const { partition, to: arranged } = place;
  if (arranged === partition.replicas) return place;
  const followers = arranged.slice(1);
  const kept = partition.replicas.filter((id) => followers.includes(id));
  return { partition, to: [arranged[0]!].concat(kept, ascending(without(followers, kept))) };
}

function isChange({ partition, to }: Change): boolean {
  return !isSameOrder(to, partition.replicas);
}

function withOrderedFollowers(
  all: readonly Partition[],
  arrangement: Arrangement,
  { demoted }: Brokers,
  reordersAll: boolean,
): Change[] {
  const isDemoted = (id: number): boolean => demoted.has(id);
  // A demoted broker comes last, so that a failover elects it only if no other replica can lead.
  const hasDemotedEarly = ({ to }: Change): boolean =>
    to.some((id, i) => isDemoted(id) && !isDemoted(to[i + 1] ?? id));
  const places = arrangement.places
    .map(withKeptOrder)
    .filter((place) => reordersAll || isChange(place) || hasDemotedEarly(place));
  const free = places.map(({ partition, to }) => ({ partition, to: to.filter((id) => !isDemoted(id)) }));
  const fixed: Replicas[] = [];
  // `free` and `all` are both in the order of the listing, so one pass matches them.
  let next = 0;
  for (const partition of all) {
    if (free[next]?.partition === partition) next++;
    else fixed.push(partition.replicas);
  }
  orderFollowers(
    free.map(({ to }) => to),
    fixed,
  );
  for (const { partition, to } of free) to.push(...partition.replicas.filter(isDemoted));
  return free.filter(isChange);
}

function needsElection({ replicas, state }: Partition): boolean {
  return state !== null && state.leader !== replicas[0];
}

/**
 * Whether the racks differ in their number of brokers. Only then can balanced copies conflict with the widest
 * spread over racks.
 */
function hasUnevenRacks({ targets, racks }: Brokers): boolean {
  const members = [...Map.groupBy(targets, (id) => racks.get(id)).values()];
  return members.some(({ length }) => length !== members[0]!.length);
}
