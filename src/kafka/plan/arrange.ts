import { withMeasures } from '../../../placement/model/index.ts';
import type { Brokers } from '../brokers.ts';
import {
  ascending,
  groupBy,
  isSameOrder,
  without,
  type Partition,
  type RackPolicy,
  type Replicas,
} from '../model.ts';
import type { Change } from './change.ts';
import { DEFAULT_LOAD_TOLERANCE, measuresOf, type Measured } from './load.ts';
import { place, placeByLoad, type Placed, type Row } from './planner.ts';
import type { Scope, ScopeOptions } from './scope.ts';

/** A second layout of a small cluster can find a little more. This only bounds the loop. */
const MOST_ROUNDS = 10;
/** The group of all topics that do not change. No topic has this name. */
const OTHER_TOPICS = '*';
const FIXED = { leader: true, copies: true };

/** Where the movable partitions should be, and what the planner has proven about the way there. */
export interface Arrangement {
  /** One for each movable partition, in their order. The preferred leader is first, and the followers are in no order yet. */
  readonly places: readonly Change[];
  /** No plan that is as level needs fewer. */
  readonly leastLeaderChanges: number;
  readonly leastCopies: number;
}

/** What every question to the planner has in common. */
interface Setting {
  readonly brokers: Brokers;
  readonly policy: RackPolicy;
  /** The partitions that stay as they are. */
  readonly fixed: readonly Row[];
}

/** Asks the planner where the movable partitions should be. */
export function arrange(
  all: readonly Partition[],
  { movable }: Scope,
  { brokers, policy, only, ...measured }: Omit<Setting, 'fixed'> & Measured & Pick<ScopeOptions, 'only'>,
): Arrangement {
  const partitions = [...movable.keys()];
  const others = movable.size === all.length ? [] : all.filter((partition) => !movable.has(partition));
  const fixed = fixedRows(others, brokers, new Set(partitions.map(({ topic }) => topic)), measured);
  const setting = { brokers, policy, fixed };
  const demotes = brokers.demoted.size > 0;
  const start = [...movable].map(([partition, factor]) =>
    withMeasures(
      demotes ? demotedRowOf(partition, brokers, only === 'leaders') : rowOf(partition, factor),
      measuresOf(partition, measured),
    ),
  );
  const ways = { all: levelUntilStable, leaders: levelLeaders, remove: replaceRemoved };
  const placed = ways[demotes ? 'leaders' : (only ?? 'all')](start, setting);
  const { loads, loadTolerance = DEFAULT_LOAD_TOLERANCE } = measured;
  const replicas =
    loads === undefined ? placed.replicas : levelLoad(start, placed.replicas, { ...setting, loadTolerance });
  return {
    places: partitions.map((partition, i) => ({
      partition,
      to: demotes ? ledBy(replicas[i]![0]!, partition.replicas) : replicas[i]!,
    })),
    leastLeaderChanges: placed.minimumLeaderMoves ?? 0,
    leastCopies: placed.copiesLowerBound,
  };
}

/**
 * Returns partitions as load on the targets, which the planner counts but does not move. A row needs a leader, so those
 * whose preferred leader is down or removed are left out.
 * @param levelled the topics of which other partitions may move
 */
export function fixedRows(
  partitions: readonly Partition[],
  { targets }: Brokers,
  levelled: ReadonlySet<string> = new Set(),
  measured: Measured = {},
): Row[] {
  const isTarget = new Set(targets);
  return partitions.flatMap((partition) => {
    const { topic, replicas: all } = partition;
    const replicas = all.filter((id) => isTarget.has(id));
    const group = levelled.has(topic) ? topic : OTHER_TOPICS;
    return isTarget.has(all[0]!)
      ? [
          {
            group,
            factor: replicas.length,
            replicas,
            pin: FIXED,
            ...measuresOf(partition, { loads: measured.loads }),
          },
        ]
      : [];
  });
}

/** A reassignment waits for every replica that stays, so any of them may lead. A lower factor drops those that lag. */
function rowOf({ topic, replicas, state }: Partition, factor: number): Row {
  if (state === null || factor >= replicas.length) return { group: topic, factor, replicas };
  const inSync = replicas.filter((id, i) => i === 0 || state.isr.includes(id));
  return { group: topic, factor, replicas, inSync };
}

/** Offers only the replicas that can lead at once. A demoted leader stays in front, so that none of them is the favourite. */
function demotedRowOf({ topic, replicas, state }: Partition, { demoted }: Brokers, levelsAll: boolean): Row {
  const able = replicas.filter((id, i) => (demoted.has(id) ? i === 0 : (state?.isr.includes(id) ?? true)));
  const stays = !levelsAll && able[0] === replicas[0] && !demoted.has(replicas[0]!);
  return { group: topic, factor: 1, replicas: able, ...(stays && { pin: FIXED }) };
}

/** Lays the rows out until nothing moves, so that planning again from the result finds nothing. */
function levelUntilStable(start: readonly Row[], setting: Setting): Placed {
  const step = hasMixedFactors([...start, ...setting.fixed]) ? levelMixed : levelAll;
  const first = step(start, setting);
  const isSame = (a: Replicas, b: Replicas): boolean =>
    a === b || (a[0] === b[0] && isSameOrder(ascending(a), ascending(b)));
  let rows = start;
  let placed = first;
  for (let round = 1; round < MOST_ROUNDS && !placed.isPerfect; round++) {
    const { replicas } = placed;
    if (rows.every((row, i) => isSame(row.replicas, replicas[i]!))) break;
    rows = rows.map(({ inSync: _lagging, ...row }, i) => ({ ...row, replicas: replicas[i]! }));
    placed = step(rows, setting);
  }
  return { ...first, replicas: placed.replicas };
}

function levelAll(rows: readonly Row[], { brokers, policy, fixed }: Setting): Placed {
  return place([...rows, ...fixed], brokers, policy);
}

/** Chooses each leader that is not pinned among the replicas that its partition has. */
function levelLeaders(rows: readonly Row[], { brokers, policy, fixed }: Setting): Placed {
  const pin = { leader: false, copies: true };
  // With a factor of 1 a topic is one resource, and nothing but its leaders is weighed.
  const leaders = [
    ...rows.map((row) => ({ pin, ...row, factor: 1 })),
    ...fixed.map((row) => ({ ...row, factor: 1, replicas: row.replicas.slice(0, 1) })),
  ];
  const placed = place(leaders, brokers, policy);
  const replicas = rows.map((row, i) => ledBy(placed.replicas[i]![0]!, row.replicas));
  return { ...placed, replicas, copiesLowerBound: 0 };
}

/**
 * A resource has one factor, so a topic with several is several resources. Its leaders must be level as a whole, so
 * they are chosen first, and pinned while the copies are.
 */
function levelMixed(rows: readonly Row[], setting: Setting): Placed {
  const { brokers, policy, fixed } = setting;
  const lowest = new Map<string, number>();
  for (const { group, factor } of rows) lowest.set(group, Math.min(factor, lowest.get(group) ?? factor));
  const whole = [...rows, ...fixed].map((row) => ({ ...row, factor: lowest.get(row.group) ?? row.factor }));
  const { replicas: led, minimumLeaderMoves } = place(whole, brokers, policy);
  const pinned = rows.map((row, i): Row => {
    const leader = led[i]![0]!;
    const inSync = ledBy(leader, row.inSync ?? row.replicas);
    return { ...row, replicas: ledBy(leader, row.replicas), inSync, pin: { leader: true, copies: false } };
  });
  return { ...levelAll(pinned, setting), minimumLeaderMoves, copiesLowerBound: 0, isPerfect: false };
}

/** Gives each copy of a removed broker a new place, and then chooses a successor for each of its leaderships. */
function replaceRemoved(rows: readonly Row[], setting: Setting): Placed {
  const removed = [...setting.brokers.removed];
  const short = rows.map((row): Row => {
    const kept = without(row.replicas, removed);
    return {
      ...row,
      replicas: kept.length > 0 ? kept : row.replicas,
      pin: { leader: kept.length > 0, copies: true },
    };
  });
  const { replicas: sets } = levelAll(short, setting);
  // A removed leader stays in front, so that the planner has no favourite among the others.
  const whole = rows.map((row, i): Row => {
    const leader = row.replicas[0]!;
    return { ...row, replicas: ledBy(leader, sets[i]!), ...(!removed.includes(leader) && { pin: FIXED }) };
  });
  const placed = levelLeaders(whole, setting);
  return { ...placed, replicas: placed.replicas.map((replicas) => without(replicas, removed)) };
}

/** Exchanges preferred leaders until their load is level. A topic is one resource, whatever its factors. */
function levelLoad(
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

function hasMixedFactors(rows: readonly Row[]): boolean {
  return [...groupBy(rows, ({ group }) => group)].some(
    ([group, own]) => group !== OTHER_TOPICS && own.some(({ factor }) => factor !== own[0]!.factor),
  );
}
