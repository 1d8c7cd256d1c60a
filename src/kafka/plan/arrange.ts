import { withMeasures } from '../../../placement/model/index.ts';
import type { Brokers } from '../brokers.ts';
import { ascending, isSameOrder, without, type Partition, type RackPolicy, type Replicas } from '../model.ts';
import type { Change } from './change.ts';
import { DEFAULT_LOAD_TOLERANCE, measuresOf, type Measured } from './load.ts';
import { place, placeByLoad, type Placed, type Row, type Spending } from './planner.ts';
import type { Scope, ScopeOptions } from './scope.ts';

/** The most rounds that `balanceMixed` may take. It is a guard against an endless loop. */
const MOST_ROUNDS = 10;
/** The planner's group for the partitions of all topics that do not change. No real topic has this name. */
const OTHER_TOPICS = '*';
const FIXED = { leader: true, copies: true };

/**
 * Where the movable partitions should end, and the lower bounds that the planner has proven for getting
 * there.
 */
export interface Arrangement extends Pick<Placed, 'deferred' | 'tooFull'> {
  /**
   * The target of each movable partition, in the order of the scope. The preferred leader is first, and the
   * followers are not ordered yet.
   */
  readonly places: readonly Change[];
  /** Lower bounds: no plan that reaches the same balance needs fewer leader changes, or fewer copies. */
  readonly leastLeaderChanges: number;
  readonly leastCopies: number;
  /** How many more partitions change their preferred leader than balanced counts alone would need. */
  readonly leaderChangesForLoad: number;
  /**
   * The balance that the required copies alone would reach. It is `null` if the plan has no optional copies,
   * or the planner did not see all partitions.
   */
  readonly neededOnly: NeededOnly | null;
}

/**
 * The balance of copies after only the required moves. Leaders are left out, since reordering replicas
 * balances them without a copy. `topicCopySpread` is `null` unless every partition was movable.
 */
export interface NeededOnly {
  readonly topicCopySpread: number | null;
  readonly copySpread: number;
  readonly fullestBytes: number | null;
}

/** The inputs that all calls of the planner for one plan share. */
interface Setting {
  readonly brokers: Brokers;
  readonly policy: RackPolicy;
  readonly spending: Spending;
  /** The partitions that stay as they are. */
  readonly fixed: readonly Row[];
}

/** Asks the planner where the movable partitions should be. */
export function arrange(
  all: readonly Partition[],
  { movable }: Scope,
  {
    brokers,
    policy,
    spending,
    only,
    ...measured
  }: Omit<Setting, 'fixed'> & Measured & Pick<ScopeOptions, 'only'>,
): Arrangement {
  const partitions = [...movable.keys()];
  const others = movable.size === all.length ? [] : all.filter((partition) => !movable.has(partition));
  const fixed = fixedRows(others, brokers, new Set(partitions.map(({ topic }) => topic)), measured);
  const setting = { brokers, policy, spending, fixed };
  const demotes = brokers.demoted.size > 0;
  const start = [...movable].map(([partition, factor]) =>
    withMeasures(
      demotes ? toDemotionRow(partition, brokers, only === 'leaders') : toRow(partition, factor),
      measuresOf(partition, measured),
    ),
  );
  const ways = { all: balanceEverything, leaders: balanceLeaders, remove: replaceRemoved };
  const placed = ways[demotes ? 'leaders' : (only ?? 'all')](start, setting);
  const { loads, loadTolerance = DEFAULT_LOAD_TOLERANCE } = measured;
  const replicas =
    loads === undefined
      ? placed.replicas
      : balanceLoad(start, placed.replicas, { ...setting, loadTolerance });
  const leaderChanges = (to: readonly Replicas[]): number =>
    partitions.filter((partition, i) => to[i]![0] !== partition.replicas[0]).length;
  const needed = placed.gain?.without;
  return {
    places: partitions.map((partition, i) => ({
      partition,
      to: demotes
        ? ledBy(replicas[i]![0]!, partition.replicas)
        : keepingInSync(partition, replicas[i]!, brokers),
    })),
    leastLeaderChanges: placed.minimumLeaderMoves ?? 0,
    leastCopies: placed.copiesLowerBound,
    leaderChangesForLoad: Math.max(0, leaderChanges(replicas) - leaderChanges(placed.replicas)),
    ...(placed.deferred && { deferred: placed.deferred }),
    tooFull: placed.tooFull,
    neededOnly:
      needed === undefined || fixed.length < others.length
        ? null
        : {
            topicCopySpread: others.length > 0 ? null : needed.maxCopySpreadPerResource,
            copySpread: needed.copySpreadTotal,
            fullestBytes: measured.sizes === undefined ? null : needed.fullestBytes,
          },
  };
}

/**
 * Converts partitions that must stay to pinned rows, which the planner counts but does not move. A row needs
 * a leader, so a partition whose preferred leader is not a target is left out.
 * @param balanced The topics that also have movable partitions.
 */
export function fixedRows(
  partitions: readonly Partition[],
  { targets }: Brokers,
  balanced: ReadonlySet<string> = new Set(),
  measured: Measured = {},
): Row[] {
  const isTarget = new Set(targets);
  return partitions.flatMap((partition) => {
    const { topic, replicas: all } = partition;
    const replicas = all.filter((id) => isTarget.has(id));
    const group = balanced.has(topic) ? topic : OTHER_TOPICS;
    return isTarget.has(all[0]!)
      ? [
          {
            group,
            factor: replicas.length,
            replicas,
            pin: FIXED,
            ...measuresOf(partition, measured),
          },
        ]
      : [];
  });
}

/**
 * Converts a movable partition to a row for the planner. A reassignment waits for every replica that stays,
 * so all count as in sync. Only a lower factor marks the lagging replicas, so that those are dropped.
 */
function toRow({ topic, replicas, state }: Partition, factor: number): Row {
  if (state === null || factor >= replicas.length) return { group: topic, factor, replicas };
  const inSync = replicas.filter((id, i) => i === 0 || state.isr.includes(id));
  return { group: topic, factor, replicas, inSync };
}

/**
 * When the factor is lowered, swaps each lagging replica that the planner kept for an in-sync replica that it
 * dropped. Safety counts more here than balance or racks.
 */
function keepingInSync({ replicas, state }: Partition, to: Replicas, { removed }: Brokers): Replicas {
  if (state === null || to.length >= replicas.length) return to;
  const dropped = state.isr.filter((id) => !to.includes(id) && !removed.has(id));
  return to.map((id) => (replicas.includes(id) && !state.isr.includes(id) ? (dropped.shift() ?? id) : id));
}

/**
 * Converts a partition to a row for `--demote`, with only the replicas that can lead at once. A demoted
 * leader stays first, so that the planner favours none of the others.
 */
function toDemotionRow(
  { topic, replicas, state }: Partition,
  { demoted }: Brokers,
  balancesAll: boolean,
): Row {
  const able = replicas.filter((id, i) => (demoted.has(id) ? i === 0 : (state?.isr.includes(id) ?? true)));
  const stays = !balancesAll && able[0] === replicas[0] && !demoted.has(replicas[0]!);
  return { group: topic, factor: 1, replicas: able, ...(stays && { pin: FIXED }) };
}

function balanceEverything(rows: readonly Row[], setting: Setting): Placed {
  const mixed = mixedTopics([...rows, ...setting.fixed]);
  if (mixed.size === 0) return balanceRows(rows, setting);
  const { copyBudget, copyBudgetBytes, sizeTolerance } = setting.spending;
  if (copyBudget === undefined && copyBudgetBytes === undefined)
    return balanceMixed(rows, mixed, setting, sizeTolerance === undefined ? MOST_ROUNDS : 1);
  // Pinning a leader may force a copy that the budget would not count. So with a budget, copies are placed
  // first and leaders afterwards.
  const { gain: _ofParts, ...copied } = balanceRows(rows, setting);
  const { replicas } = balanceLeaders(withReplicas(rows, copied), setting);
  return { ...copied, replicas, minimumLeaderMoves: null, copiesLowerBound: 0 };
}

function balanceRows(rows: readonly Row[], { brokers, policy, spending, fixed }: Setting): Placed {
  return place([...rows, ...fixed], brokers, policy, spending);
}

/** Chooses each leader that is not pinned among the replicas that its partition has. */
function balanceLeaders(rows: readonly Row[], { brokers, policy, fixed }: Setting): Placed {
  const pin = { leader: false, copies: true };
  // With a factor of 1, each topic is a single resource, and the planner weighs only its leaders.
  const leaders = [
    ...rows.map((row) => ({ pin, ...row, factor: 1 })),
    ...fixed.map((row) => ({ ...row, factor: 1, replicas: row.replicas.slice(0, 1) })),
  ];
  const placed = place(leaders, brokers, policy);
  const replicas = rows.map((row, i) => ledBy(placed.replicas[i]![0]!, row.replicas));
  return { ...placed, replicas, copiesLowerBound: 0 };
}

/**
 * Balances topics whose partitions differ in their replication factor. The planner sees such a topic as one
 * resource for each factor, but its leaders must be balanced over the whole topic. So the leaders are chosen
 * first, and pinned while the copies are placed. Both steps repeat until nothing moves, so that a second plan
 * from the result is empty.
 */
function balanceMixed(
  rows: readonly Row[],
  mixed: ReadonlySet<string>,
  setting: Setting,
  rounds: number,
): Placed {
  const { brokers, policy, fixed } = setting;
  const lowest = new Map<string, number>();
  for (const { group, factor } of rows) lowest.set(group, Math.min(factor, lowest.get(group) ?? factor));
  const whole = [...rows, ...fixed].map((row) => ({ ...row, factor: lowest.get(row.group) ?? row.factor }));
  const { replicas: led, minimumLeaderMoves } = place(whole, brokers, policy);
  const pinned = rows.map((row, i): Row => {
    if (!mixed.has(row.group)) return row;
    const leader = led[i]![0]!;
    const inSync = ledBy(leader, row.inSync ?? row.replicas);
    return { ...row, replicas: ledBy(leader, row.replicas), inSync, pin: { leader: true, copies: false } };
  });
  const placed = balanceRows(pinned, setting);
  const isSame = (a: Replicas, b: Replicas): boolean =>
    a[0] === b[0] && isSameOrder(ascending(a), ascending(b));
  const isStable = rounds === 1 || rows.every((row, i) => isSame(row.replicas, placed.replicas[i]!));
  const { replicas, tooFull } = isStable
    ? placed
    : balanceMixed(withReplicas(rows, placed), mixed, setting, rounds - 1);
  return { replicas, tooFull, minimumLeaderMoves, copiesLowerBound: 0 };
}

function withReplicas(rows: readonly Row[], { replicas }: Pick<Placed, 'replicas'>): Row[] {
  return rows.map(({ inSync: _lagging, ...row }, i) => ({ ...row, replicas: replicas[i]! }));
}

/**
 * Implements `--only remove`: replaces each replica on a removed or dead broker, and then chooses new leaders for the
 * partitions that those brokers led.
 */
function replaceRemoved(rows: readonly Row[], setting: Setting): Placed {
  const removed = [...setting.brokers.removed, ...setting.brokers.down];
  const short = rows.map((row): Row => {
    const kept = without(row.replicas, removed);
    return {
      ...row,
      replicas: kept.length > 0 ? kept : row.replicas,
      pin: { leader: kept.length > 0, copies: true },
    };
  });
  const { replicas: sets } = balanceRows(short, setting);
  // A removed leader stays first in its row, so that the planner favours none of the other replicas.
  const whole = rows.map((row, i): Row => {
    const leader = row.replicas[0]!;
    return { ...row, replicas: ledBy(leader, sets[i]!), ...(!removed.includes(leader) && { pin: FIXED }) };
  });
  const placed = balanceLeaders(whole, setting);
  return { ...placed, replicas: placed.replicas.map((replicas) => without(replicas, removed)) };
}

/**
 * Exchanges preferred leaders until the brokers' loads are balanced. Each topic counts as one resource, even
 * if its partitions differ in their factor.
 */
function balanceLoad(
  start: readonly Row[],
  arranged: readonly Replicas[],
  { brokers, fixed, loadTolerance }: Setting & { readonly loadTolerance: number },
): Replicas[] {
  const rows = [
    ...start.map(({ inSync: _lagging, ...row }, i) => ({ ...row, factor: 1, replicas: arranged[i]! })),
    ...fixed.map((row) => ({ ...row, factor: 1 })),
  ];
  const leaders = placeByLoad(rows, brokers, {
    loadTolerance,
    present: start.map(({ replicas }) => replicas[0]!),
  });
  return arranged.map((replicas, i) => ledBy(leaders[i]!, replicas));
}

function ledBy(leader: number, replicas: Replicas): Replicas {
  return replicas[0] === leader ? replicas : [leader, ...without(replicas, [leader])];
}

/** The topics whose partitions differ in their number of replicas. */
function mixedTopics(rows: readonly Row[]): Set<string> {
  const factors = new Map<string, number>();
  const mixed = new Set<string>();
  for (const { group, factor } of rows) {
    if (!factors.has(group)) factors.set(group, factor);
    else if (factors.get(group) !== factor && group !== OTHER_TOPICS) mixed.add(group);
  }
  return mixed;
}
