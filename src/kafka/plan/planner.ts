import { layout, leadersForLoad, type ComputedLayout, type Pin } from '../../../placement/layout/index.ts';
import {
  DEFAULT_POLICY,
  resourceKey,
  shardKey,
  splitShard,
  withMeasures,
  type Assignment,
  type Broker,
  type Measures,
  type Resource,
  type PlacementSnapshot,
  type ZonePolicy,
} from '../../../placement/model/index.ts';
import type { Brokers } from '../brokers.ts';
import { type RackPolicy, type Replicas } from '../model.ts';

/** A partition in the form in which it is given to the planner. */
export interface Row extends Measures {
  /** Rows with the same group and factor form one resource, which the planner balances on its own. */
  readonly group: string;
  readonly factor: number;
  /** The replicas, with the leader first. A new partition has none. */
  readonly replicas: Replicas;
  /** The replicas that are in sync. Default: all. */
  readonly inSync?: Replicas;
  readonly pin?: Pin;
}

/** What a plan may spend on copies that no drain or repair needs. */
export interface Spending {
  /**
   * How far a broker may be above its share of bytes before it exchanges replicas, in percent. Default: no
   * limit.
   */
  readonly sizeTolerance?: number | undefined;
  /**
   * The most copies that the plan may make. Required copies count towards the budget, but are made even
   * beyond it.
   */
  readonly copyBudget?: number | undefined;
  readonly copyBudgetBytes?: number | undefined;
}

/** Where the planner puts the rows. */
export interface Placed extends Pick<
  ComputedLayout,
  'minimumLeaderMoves' | 'copiesLowerBound' | 'gain' | 'deferred'
> {
  /** The replicas of each row, with the leader first. */
  readonly replicas: readonly Replicas[];
  /** The brokers that end above `sizeTolerance`. */
  readonly tooFull: readonly number[];
}

/**
 * Runs the planner on the rows. Every broker that is not a target is shown to it as draining, so the planner
 * starts from the preferred leader even if that broker is down.
 */
export function place(
  rows: readonly Row[],
  brokers: Brokers,
  policy: RackPolicy,
  spending: Spending = {},
): Placed {
  const { snapshot, pins, indexOf } = buildInput(rows, brokers, policy);
  const made = layout({ ...snapshot, policy: { ...snapshot.policy, ...policyOf(spending) } }, undefined, {
    pins,
    evenZones: true,
    // No later layout improves a plan. Its brokers have no caps, so the search ends after a few flows anyway.
    mostSteps: Infinity,
  });
  const replicas = rows.map((row) => row.replicas);
  for (const aim of made.aims) replicas[indexOf(aim.shard)] = aim.replicas.map(Number);
  return {
    replicas,
    minimumLeaderMoves: made.minimumLeaderMoves,
    copiesLowerBound: made.copiesLowerBound,
    ...(made.gain && { gain: made.gain }),
    ...(made.deferred && { deferred: made.deferred }),
    tooFull: made.conflicts.flatMap((each) =>
      'rule' in each && each.rule === 'size' ? [Number(each.broker)] : [],
    ),
  };
}

/** Returns the keys of the planner's policy for the options that are set. */
export function policyOf({
  sizeTolerance,
  copyBudget,
  copyBudgetBytes,
}: Spending): Partial<Record<keyof Spending, number>> {
  return {
    ...(sizeTolerance !== undefined && { sizeTolerance }),
    ...(copyBudget !== undefined && { copyBudget }),
    ...(copyBudgetBytes !== undefined && { copyBudgetBytes }),
  };
}

/**
 * Chooses leaders so that the load is balanced, and returns the leader of each row.
 * @param present Each row's leader before the plan. Returning a row to that leader costs no leader change.
 */
export function placeByLoad(
  rows: readonly Row[],
  brokers: Brokers,
  { loadTolerance, present }: { readonly loadTolerance: number; readonly present: readonly number[] },
): number[] {
  const { snapshot, pins, indexOf } = buildInput(rows, brokers, 'broker');
  const assignments = snapshot.assignments.map((row): Assignment => {
    const { shard, leader, replicas } = row;
    const today = String(present[indexOf(shard)] ?? leader);
    return replicas.includes(today)
      ? { ...row, leader: today, aim: { leader, replicas, reason: 'balance' } }
      : row;
  });
  const changed = leadersForLoad(
    { ...snapshot, assignments, policy: { ...snapshot.policy, loadTolerance } },
    { pins },
  );
  const leaders = rows.map(({ replicas }) => replicas[0]!);
  for (const [shard, leader] of changed) leaders[indexOf(shard)] = Number(leader);
  return leaders;
}

/**
 * Converts rows to the planner's input. The returned `indexOf` gives the index of the row that a shard stands
 * for.
 */
function buildInput(
  rows: readonly Row[],
  brokers: Brokers,
  policy: RackPolicy,
): { snapshot: PlacementSnapshot; pins: Map<string, Pin>; indexOf: (shard: string) => number } {
  const resources: Resource[] = [];
  const assignments: Assignment[] = [];
  const pins = new Map<string, Pin>();
  const membersOf = new Map<string, readonly number[]>();
  const ids = new Set(brokers.targets);
  const groups = [...Map.groupBy(rows.keys(), (i) => rows[i]!.group).values()];
  for (const members of groups.flatMap((own) => [...Map.groupBy(own, (i) => rows[i]!.factor).values()])) {
    const { group, factor } = rows[members[0]!]!;
    const resource = resourceOf(`${group}/${factor}`, members.length, factor);
    resources.push(resource);
    membersOf.set(resourceKey(resource), members);
    members.forEach((i, number) => {
      const { replicas, inSync = replicas, pin } = rows[i]!;
      const shard = shardKey(resource, number);
      for (const id of replicas) ids.add(id);
      if (replicas.length > 0) assignments.push(withMeasures(toAssignment(shard, replicas, inSync), rows[i]));
      if (pin !== undefined) pins.set(shard, pin);
    });
  }
  const snapshot: PlacementSnapshot = {
    nowMs: 0,
    brokers: [...ids].map((id) => ({
      ...toBroker(id, brokers.racks.get(id) ?? null, !brokers.targets.includes(id)),
      ...cordonOf(id, brokers),
    })),
    resources,
    assignments,
    policy: { ...DEFAULT_POLICY, zonePolicy: zonePolicyOf(policy, brokers) },
    firstRegisteredAtMs: null,
    layout: null,
    events: [],
  };
  const indexOf = (shard: string): number => {
    const { resource, number } = splitShard(shard);
    return membersOf.get(resource)![number]!;
  };
  return { snapshot, pins, indexOf };
}

/**
 * Returns the planner's zone policy for a rack policy. On two racks `zone` becomes `majority`, which gives
 * the even spread and can also be written to a cluster file.
 */
export function zonePolicyOf(policy: RackPolicy, { targets, racks }: Brokers): ZonePolicy {
  return policy === 'zone' && new Set(targets.map((id) => racks.get(id))).size === 2 ? 'majority' : policy;
}

export function resourceOf(name: string, shards: number, replicationFactor: number): Resource {
  return { kind: 'stream', name, shards, replicationFactor, durable: true, zonePolicy: null, labels: {} };
}

export function toBroker(id: number, zone: string | null, drain: boolean): Broker {
  return {
    id: String(id),
    zone,
    lifecycle: drain ? 'draining' : 'live',
    drain,
    maxShards: null,
    weight: 1,
    incarnation: 0,
    registeredAtMs: 0,
    downSinceMs: null,
  };
}

/** Cordons a closed broker, so that it keeps its replicas and gets no new ones. */
export function cordonOf(id: number, { closed }: Brokers): Pick<Broker, 'cordon'> {
  const reason = closed.get(id);
  return reason === undefined ? {} : { cordon: { untilMs: Number.MAX_SAFE_INTEGER, reason } };
}

function toAssignment(shard: string, replicas: Replicas, inSync: Replicas): Assignment {
  const ids = replicas.map(String);
  return {
    shard,
    leader: ids[0]!,
    replicas: ids,
    inSync: inSync === replicas ? ids : inSync.map(String),
    generation: 1,
    epoch: 1,
    state: 'active',
    failedMoves: 0,
    move: null,
  };
}
