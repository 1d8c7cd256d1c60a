import { drawBehind } from './faults/behind.ts';
import { kindsOf, LASTING, type FaultAction } from './faults/families.ts';
import { drawActions, type Draw, type DrawBasis, type DrawnFaults } from './faults/family.ts';
import { drawMemberDisks } from './faults/member-disks.ts';
import { drawMembers } from './faults/members.ts';
import { drawRenames } from './faults/renames.ts';
import { drawRestore } from './faults/restore.ts';
import { drawTopologies, isDisplaced } from './faults/topologies.ts';
import { FAULTS_END_MS, KEYS, RENAMED, SHARDS, type Scenario, type SimSettings } from './scenario.ts';
import { drawOperations, drawRecords } from './workload/draw.ts';
import { SimRandom } from './world/random.ts';

const LEAST_FAULTS = 4;
/**
 * A small limit on pending proposals. It is enough for all clients at once, but not for a burst of writes.
 */
const FEW_PROPOSALS = 24;
/** The part of runs in which resources are renamed. */
const RENAME_PART = 0.1;
/** The fraction of runs that have workers, among those whose brokers meet only the common faults. */
const WORKERS_PART = 0.3;
const REPLICATION_FACTORS = [2, 2, 3] as const;
/** The end of the faults in a run with a lasting fault. */
const LASTING_END_MS = 60_000;
/**
 * The optional pools of faults. The fraction `part` of the seeds gets one kind from each. Each pool has its
 * own random stream, so it changes no other draw.
 */
const OPTIONAL_POOLS = [
  { pool: 'rare', stream: 'one more', part: 0.6 },
  { pool: 'modes', stream: 'modes', part: 0.15 },
  { pool: 'departures', stream: 'departures', part: 0.2 },
  { pool: 'pauses', stream: 'pauses', part: 0.1 },
] as const;

/** All input of a run. With the same code, the same plan gives the same steps. */
export interface SimPlan extends Scenario {
  readonly actions: readonly FaultAction[];
}

export interface DrawOptions {
  readonly brokers: boolean;
  /** Kinds of fault to use instead of those that the seed would draw. */
  readonly only?: readonly string[];
}

/** Turns a seed into a plan: first the kinds of fault, then how often each comes, then when and what. */
export function drawPlan(seed: number, options: DrawOptions): SimPlan {
  const { only } = options;
  const random = new SimRandom(seed, 'plan');
  const count = random.pick([3, 3, 3, 4, 5, 5]);
  const members = Array.from({ length: count }, (_, i) => `n${i + 1}`);
  const settings = drawSettings(seed, random, members);
  const basis = { members, brokers: [], electionTimeoutMs: settings.electionTimeoutMs };
  const pool = kindsOf('members');
  const kinds = random.shuffle(Object.keys(pool));
  const drawn = kinds.slice(0, LEAST_FAULTS + random.below(kinds.length - LEAST_FAULTS + 1)).sort();
  const faults = only === undefined ? drawn : only.filter((kind) => kind in pool);
  const quorum = Math.floor(count / 2) + 1;
  const least = faults.includes('flipBit') ? 1 : 0;
  const core = random.shuffle(members).slice(0, quorum + random.below(count - quorum + 1 - least));
  const actions = faults.flatMap((kind) => drawActions(random, pool[kind] as Draw<FaultAction>, basis));
  const victim = members.find((id) => !core.includes(id));
  const operations = drawOperations(random, members);
  const lasting = drawTopologies(seed, basis, only);
  const behind = drawBehind(seed, basis, only);
  const group = drawMembers({ seed, core }, basis, {
    mayLoseDisks: options.brokers,
    mayChange: lasting.faults.length === 0,
    only,
  });
  const disks = drawMemberDisks(seed, basis, options.brokers ? (only ?? []) : []);
  const restore = drawRestore(seed, basis, options.brokers ? (only ?? []) : []);
  const brokers = options.brokers ? drawBrokers(seed, basis, only) : NO_BROKERS;
  return {
    seed,
    members,
    newcomer: group.newcomer,
    brokers: brokers.brokers,
    maxShards: brokers.maxShards,
    replicationFactor: brokers.replicationFactor,
    settings,
    faults: [
      ...faults,
      ...brokers.faults,
      ...lasting.faults,
      ...behind.faults,
      ...disks.faults,
      ...restore.faults,
      ...group.faults,
    ],
    actions: [
      ...[
        ...actions.map((action) => aim(action, victim)),
        ...brokers.actions,
        ...behind.actions,
        ...group.actions,
      ].filter((action) => !isDisplaced(action, lasting.actions) && !isSecondLoss(action, group.faults)),
      ...lasting.actions,
      ...disks.actions,
      ...restore.actions,
    ].sort((a, b) => a.atMs - b.atMs),
    operations,
    records: brokers.records,
    faultsEndMs: brokers.faults.some((kind) => LASTING.includes(kind)) ? LASTING_END_MS : FAULTS_END_MS,
    core: core.sort(),
    // After a change of members or a restore, all members are healed, because the core alone may not be a
    // quorum of the voters.
    outsiders:
      group.faults.length + restore.faults.length > 0
        ? 'healed'
        : random.pick(['healed', 'killed', 'cut', 'deaf']),
  };
}

/**
 * Whether an action is a bit flip in a run that loses a disk or a voter already. A flipped bit ends a node
 * for good, so no quorum might be left.
 */
function isSecondLoss(action: FaultAction, losses: readonly string[]): boolean {
  return action.type === 'flipBit' && losses.length > 0;
}

/** Aims all bit flips at the same member, so that a quorum always has good data. */
function aim(action: FaultAction, victim: string | undefined): FaultAction {
  return action.type === 'flipBit' && victim !== undefined ? { ...action, target: victim } : action;
}

function drawSettings(seed: number, random: SimRandom, members: readonly string[]): SimSettings {
  const electionTimeoutMs = random.pick([300, 500, 1_000, 1_000]);
  const snapshotEveryEntries = random.pick([20, 60, 200, 50_000]);
  const drift = random.pick([0, 0.001, 0.01]);
  return {
    electionTimeoutMs,
    heartbeatMs: electionTimeoutMs / 10,
    limits: {
      snapshotEveryEntries,
      // The small sizes split the state, which has a few thousand bytes, into several chunks.
      snapshotChunkBytes: new SimRandom(seed, 'chunks').pick([300, 1_000, 256 * 1024]),
      trailingEntries: random.below(Math.min(snapshotEveryEntries, 50)),
      maxAppendEntries: random.pick([1, 3, 4_096]),
      maxInflightMessages: random.pick([1, 4, 64]),
      maxWriteEntries: random.pick([1, 5, 8_192]),
      maxApplyEntries: random.pick([1, 5, 512]),
      maxPendingProposals: random.pick([FEW_PROPOSALS, 16_384]),
    },
    delayMinMs: 0.1,
    delayMaxMs: random.pick([0.5, 2, 10]),
    syncMaxMs: random.pick([0.3, 2, 10]),
    driftPart: perMember(members, () => random.between(-drift, drift)),
    wallOffsetMs: perMember(members, () => Math.round(random.between(-4 * 3_600_000, 4 * 3_600_000))),
  };
}

function perMember(members: readonly string[], draw: () => number): Record<string, number> {
  return Object.fromEntries(members.map((id) => [id, draw()]));
}

type BrokerPart = DrawnFaults<FaultAction> &
  Pick<Scenario, 'brokers' | 'maxShards' | 'replicationFactor' | 'records'>;

const NO_BROKERS: BrokerPart = {
  brokers: [],
  maxShards: null,
  replicationFactor: 0,
  faults: [],
  actions: [],
  records: [],
};

/**
 * Draws the brokers of a plan, their faults and their clients. They have their own random stream, so the rest
 * of the plan does not depend on them.
 */
function drawBrokers(seed: number, basis: DrawBasis, only?: readonly string[]): BrokerPart {
  const random = new SimRandom(seed, 'brokers');
  const brokers = Array.from({ length: 3 + random.below(2) }, (_, i) => `b${i + 1}`);
  const common = kindsOf('brokers');
  const all = OPTIONAL_POOLS.reduce((kinds, { pool }) => ({ ...kinds, ...kindsOf(pool) }), common);
  const kinds = random.shuffle(Object.keys(common));
  const drawn = kinds.slice(0, 1 + random.below(kinds.length)).sort();
  const faults = only?.filter((kind) => Object.hasOwn(all, kind)) ?? [...drawn, ...drawOptionalKinds(seed)];
  const actions = faults.flatMap((kind) => {
    const from = only === undefined && !(kind in common) ? new SimRandom(seed, kind) : random;
    const made = drawActions(from, all[kind] as Draw<FaultAction>, { ...basis, brokers });
    return LASTING.includes(kind) ? made.slice(0, 1) : made;
  });
  const replicationFactor = random.pick(REPLICATION_FACTORS);
  // The extra key is the probe's resource.
  const copies = (KEYS.length + 1) * SHARDS * replicationFactor;
  const room = random.pick([null, 2, 6]);
  const maxShards = room === null ? null : Math.ceil(copies / brokers.length) + room;
  const isCommon = faults.every((kind) => kind in common);
  const hasWorkers =
    only?.includes('workers') ?? (isCommon && new SimRandom(seed, 'workers').chance(WORKERS_PART));
  if (hasWorkers) faults.push('workers');
  const part = { brokers, maxShards, replicationFactor, faults, actions, records: drawRecords(random, KEYS) };
  const renames = new SimRandom(seed, 'rename');
  return (only?.includes('rename') ?? renames.chance(RENAME_PART)) ? withRenames(part, renames) : part;
}

function drawOptionalKinds(seed: number): string[] {
  return OPTIONAL_POOLS.flatMap(({ pool, stream, part }) => {
    const random = new SimRandom(seed, stream);
    return random.chance(part) ? [random.pick(Object.keys(kindsOf(pool)))] : [];
  });
}

/**
 * Adds renames to a plan. All records then go to the resources that are renamed, and the caps are lifted,
 * because they leave no room for those resources.
 */
function withRenames(part: BrokerPart, random: SimRandom): BrokerPart {
  const actions = [...part.actions, ...drawRenames(random)];
  return {
    ...part,
    maxShards: null,
    faults: [...part.faults, 'rename'],
    actions,
    records: drawRecords(random, RENAMED),
  };
}
